package albumsui

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/photos/photosui"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/catalog"
)

// maxFoundImportedPhotos is the number of photos above which one walk over all files is cheaper than
// the further pages of [space.FS.Find].
const maxFoundImportedPhotos = 2500

// scanImportedAlbums finds the albums to which a user's imported photos belonged at their source.
// The importer records the album titles in a file property of each photo. The result maps each
// title to the paths of its photos.
func scanImportedAlbums(ctx context.Context, fs *space.FS) (map[string][]string, error) {
	found := map[string][]string{}
	count := 0
	for info, err := range fs.Find(ctx, "/", catalog.FileQuery{RequiredProp: photometa.AlbumsProp}) {
		if err != nil {
			return nil, err
		}
		count++
		if count > maxFoundImportedPhotos {
			clear(found)
			return found, fs.WalkFiles(ctx, "/", func(info space.Info) { addToImportedAlbums(found, info) })
		}
		addToImportedAlbums(found, info)
	}
	return found, nil
}

func addToImportedAlbums(albums map[string][]string, info space.Info) {
	value := info.Props[photometa.AlbumsProp]
	if value == nil || !photometa.IsPhotoOrVideo(info.Name) || info.IsWithheld() {
		return
	}
	var titles []string
	_ = json.Unmarshal(value, &titles) // any other value names no album
	for _, title := range titles {
		if title = sharedspace.TruncateTitle(title); title != "" {
			albums[title] = append(albums[title], info.Path)
		}
	}
}

func (pr *pageRequest) cachedImportedAlbums(ctx context.Context) (map[string][]string, error) {
	own, err := pr.openPersonalSpace()
	if err != nil {
		return nil, err
	}
	return pr.importedAlbumCache.GetOrLoad(ctx, own, scanImportedAlbums)
}

// countUncreatedImportedAlbums counts the albums to which the user's imported photos belonged at
// their source, and for which existing contains no album of the same title.
func (pr *pageRequest) countUncreatedImportedAlbums(existing []album.Album) (n int) {
	ctx, cancel := context.WithTimeout(pr.R.Context(), optionalDataTimeout)
	defer cancel()
	found, _ := pr.cachedImportedAlbums(ctx) // after a timeout, the next request gets the result
	for title := range found {
		if !hasTitle(existing, title) {
			n++
		}
	}
	return n
}

func hasTitle(list []album.Album, title string) bool {
	return slices.ContainsFunc(list, func(a album.Album) bool { return a.Title == title })
}

type importedAlbumRow struct {
	Title, PhotoCountText string
	AlbumExists           bool
}

func (pr *pageRequest) handleImportedAlbumsPage() error {
	found, err := pr.cachedImportedAlbums(pr.R.Context())
	if err != nil {
		return err
	}
	existing, err := pr.albums.ListForUser(pr.UserSession.Account)
	if err != nil {
		return err
	}
	var rows []importedAlbumRow
	for _, title := range slices.SortedFunc(maps.Keys(found), collation.Compare) {
		rows = append(rows, importedAlbumRow{title, pr.Translate("album.count", "n", len(found[title])), hasTitle(existing, title)})
	}
	return pr.Render("album-brought", page.Page{Title: pr.Translate("albums.brought"), ActiveTab: "shared", Body: rows, ExtraStylesheet: "albums.css"})
}

// handleCreateImportedAlbums recreates the selected albums to which the user's imported photos
// belonged at their source. The albums are private until the user shares them.
func (pr *pageRequest) handleCreateImportedAlbums(_ *page.Form) error {
	const here = "/albums/brought"
	if err := pr.albums.CheckCanCommit(); err != nil {
		return pr.redirectWithResult(err, here, "", page.Flash{})
	}
	own, err := pr.openPersonalSpace()
	if err != nil {
		return err
	}
	found, err := pr.cachedImportedAlbums(pr.R.Context())
	if err != nil {
		return err
	}
	titles := slices.DeleteFunc(slices.Clone(pr.R.PostForm["title"]), func(title string) bool { return found[title] == nil })
	if len(titles) == 0 {
		pr.RedirectFlash(here, page.Flash{IsError: true, Text: pr.Translate("selection.none")})
		return nil
	}
	p, user := pr.Pages, pr.UserSession.Account
	work := func(ctx context.Context) (album.CopyResult, error) {
		var lost space.LostFiles
		for _, title := range titles {
			if err := lost.Skip(title, p.fillPrivateAlbum(ctx, own, user, title, found[title])); err != nil {
				return album.CopyResult{}, err
			}
		}
		return album.CopyResult{}, lost.Err()
	}
	return pr.runCopyJob(album.Album{Title: pr.Translate("albums.brought")}, work, "/albums", func(album.CopyResult) page.Flash {
		return page.Flash{Text: pr.Translate("albums.brought.done", "n", len(titles))}
	})
}

// fillPrivateAlbum copies photos into the user's private album with the given title, and creates
// that album if it does not exist.
func (p *Pages) fillPrivateAlbum(ctx context.Context, own *space.FS, user ident.AccountID, title string, paths []string) error {
	a, err := p.findOrCreatePrivateAlbum(ctx, user, title)
	if err != nil {
		return err
	}
	to, err := p.albums.UserFS(user, a.SpaceName)
	if err != nil {
		return err
	}
	o, err := p.photoPages.Library.LoadTimeline(ctx, own)
	if err != nil {
		return err
	}
	_, err = p.copyWithThumbnails(ctx, album.CopyFiles, to, "/", own, photosui.PathsWithCompanions(o, paths))
	return err
}

// findOrCreatePrivateAlbum returns the album with the given title in which the user is the only
// member. It creates the album if there is none.
func (p *Pages) findOrCreatePrivateAlbum(ctx context.Context, user ident.AccountID, title string) (album.Album, error) {
	p.importedAlbumCreateMu.Lock()
	defer p.importedAlbumCreateMu.Unlock()
	existing, err := p.albums.ListForUser(user)
	if err != nil {
		return album.Album{}, err
	}
	if i := slices.IndexFunc(existing, func(a album.Album) bool { return a.Title == title && len(a.Members) == 1 }); i >= 0 {
		return existing[i], nil
	}
	return p.albums.CreateAlbum(ctx, user, album.CreateOptions{Title: title})
}
