package albumsui

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/files/filesui"
	"redhen/appliance/feature/photos/photosui"
	"redhen/appliance/files/photolib/timeline"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// othersSelection is a selection of photos of which some are other people's.
type othersSelection struct {
	fileSelection
	ownPaths []string
	others   []album.SourceFile
}

// parseOthersSelection returns nil unless the request selects photos of a partner, of a source in
// the timeline, of a folder that is shared in place with the user, or other people's photos in an album
// that the user does not manage.
func (pr *pageRequest) parseOthersSelection() (*othersSelection, error) {
	pr.AllowLongForm()
	form, err := pr.ParseForm()
	if err != nil || !pr.R.Form.Has("photos") || !pr.albums.CanAddOthersPhotos() {
		return nil, err
	}
	name, picks := cmp.Or(form.Get("space"), pr.UserSession.LoginName), slices.Clone(pr.R.Form["pick"])
	if name != pr.UserSession.LoginName {
		return pr.parseMemberSelection(name)
	}
	if len(picks) > photosui.MaxSelectedPhotos {
		return nil, space.LimitError("photo-limit", photosui.MaxSelectedPhotos)
	}
	for i, pick := range picks {
		if picks[i], err = space.Clean("/" + pick); err != nil {
			return nil, err
		}
	}
	if !slices.ContainsFunc(picks, func(pick string) bool { return timeline.SourceOf(pick) != "" }) {
		return nil, nil
	}
	s := &othersSelection{fileSelection: fileSelection{form: form, SpaceName: name, PickedPaths: picks, IsPhotoSelection: true}}
	s.ownPaths, s.others, err = pr.photoPages.LocateSelection(pr.Request, picks)
	return s, err
}

func (pr *pageRequest) parseMemberSelection(name string) (*othersSelection, error) {
	a, err := pr.albums.FindByName(pr.UserSession.Account, name)
	if err != nil || a.UserPermission == circlestate.PermissionManage {
		return nil, err
	}
	c, err := pr.parseSelection()
	if err != nil {
		return nil, err
	}
	files, err := album.StatAll(pr.R.Context(), c.fs, c.expandedPaths)
	if err != nil || a.Share == nil && pr.areOwnFiles(files) {
		return nil, err
	}
	s := &othersSelection{fileSelection: c}
	for _, path := range c.expandedPaths {
		s.others = append(s.others, album.SourceFile{FS: c.fs, Path: path})
	}
	return s, nil
}

// areOwnFiles reports whether the user has added all of the files. A folder may hold other people's.
func (pr *pageRequest) areOwnFiles(files []space.Info) bool {
	return !slices.ContainsFunc(files, func(file space.Info) bool { return file.IsDir || file.Author != pr.UserSession.Account })
}

// addOthersBody is the template data of the page that adds other people's photos to an album.
type addOthersBody struct {
	fileSelection
	Heading, IconKind, Caption string
	ThumbnailURLs              []string
	IdempotencyKey, BackURL    string
	OwnerNames                 string
	HasLeftOut                 bool
	TargetAlbums               []targetAlbum
}

// serveOthersSelection asks to which album to add the photos, and then adds them.
func (pr *pageRequest) serveOthersSelection(s *othersSelection) error {
	ctx, user := pr.R.Context(), pr.UserSession.Account
	owners, leftOut, err := pr.albums.OwnersOf(ctx, user, s.others)
	if err != nil {
		return err
	}
	if leftOut == len(s.others) && len(s.ownPaths) == 0 {
		return i18n.NewError("partner.theirs")
	}
	if pr.R.PostForm.Has("into") {
		return pr.addOthersPhotos(s, s.form.Get("into"))
	}
	if pr.R.PostForm.Has("title") {
		created, err := pr.albums.CreateAlbum(ctx, user, album.CreateOptions{Title: s.form.Get("title"), IdempotencyKey: s.form.Get("key")})
		if err == nil {
			return pr.addOthersPhotos(s, created.SpaceName)
		}
		if err := pr.recordAlbumError(s.form, err); err != nil {
			return err
		}
	}
	return pr.renderAddOthers(s, owners, leftOut > 0)
}

func (pr *pageRequest) renderAddOthers(s *othersSelection, owners []ident.AccountID, hasLeftOut bool) error {
	all, err := pr.albums.ListForUser(pr.UserSession.Account)
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(a album.Album) bool { return a.IsSharedFolder || a.UserPermission < circlestate.PermissionAdd })
	b := addOthersBody{
		fileSelection:  s.fileSelection,
		Heading:        pr.Translate("album.count", "n", len(s.PickedPaths)),
		IconKind:       "picture",
		IdempotencyKey: cmp.Or(s.form.Get("key"), rand.Text()),
		BackURL:        pr.backURL(s.fileSelection, "/photos"),
		OwnerNames:     pr.joinNames(owners),
		HasLeftOut:     hasLeftOut,
		TargetAlbums:   pr.newTargetAlbums(all),
	}
	for _, path := range s.PickedPaths[:min(len(s.PickedPaths), maxPreviewThumbnails)] {
		b.ThumbnailURLs = append(b.ThumbnailURLs, escapePath("/print/"+s.SpaceName+path))
	}
	for i, a := range all { // the tile of another person's album names only its owner
		b.TargetAlbums[i].SharingText = pr.photoPages.FilePages.DescribeAlbumSharing(pr.Request, a)
	}
	return pr.Render("album-add-others", page.Page{Title: pr.Translate("share.add"), ActiveTab: "photos", Form: s.form, Body: b, ExtraStylesheet: "share.css"})
}

func (pr *pageRequest) joinNames(people []ident.AccountID) string {
	users, _ := pr.albums.Users() // an error is unlikely, because the people were just read from the same store
	var names []string
	for _, id := range people {
		names = append(names, users.DisplayNames[id])
	}
	return pr.Translator.JoinList(names)
}

func (pr *pageRequest) addOthersPhotos(s *othersSelection, albumName string) error {
	a, err := pr.openAlbum(albumName)
	if err != nil {
		return err
	}
	if a.fs.ReadOnly() || a.IsSharedFolder {
		return space.ErrReadOnly
	}
	own, err := pr.openPersonalSpace()
	if err != nil {
		return err
	}
	p, user, to := pr.Pages, pr.UserSession.Account, a.fs
	work := func(ctx context.Context) (album.CopyResult, error) {
		var lost space.LostFiles
		ownResult, err := p.copyWithThumbnails(ctx, album.CopyFiles, to, "/", own, s.ownPaths)
		if err := lost.Skip("/", err); err != nil {
			return ownResult, err
		}
		result, err := p.albums.AddOthersPhotos(ctx, user, albumName, s.others, func(src album.SourceFile, dst string) {
			p.photoPages.Library.CopyThumbnail(ctx, src.FS, src.Path, to, dst)
		})
		result.CopiedCount += ownResult.CopiedCount
		if err := lost.Skip("/", err); err != nil {
			return result, err
		}
		return result, lost.Err()
	}
	return pr.runCopyJob(a.Album, work, filesui.NewAlbumLink(a.Album).URL, func(result album.CopyResult) page.Flash {
		return page.Flash{Text: pr.Translate(stringIf(result.CopiedCount == 0, "album.put.same", "album.put"), "title", a.Title)}
	})
}
