package albumsui

import (
	"context"
	"slices"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/sharing/activity"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
	"redhen/raftnode"
)

const (
	// maxListedAddedPhotos is the number of files that the page lists for each album.
	maxListedAddedPhotos = 200
	// addedPhotosTimeout limits how long the page waits for the albums.
	addedPhotosTimeout = 10 * time.Second
)

// addedPhotosAlbum is one album on the page of the user's photos in the albums of others.
type addedPhotosAlbum struct {
	ID, Heading, ViewersText string
	IsUnavailable            bool
	Files                    []addedFile
	FileCount                int
	KeepingText              string // says where the only copies go; empty if there are none
}

type addedFile struct {
	ID, Name, ThumbnailURL string
	IsOnlyCopy             bool
}

// handleAddedPhotosPage lists the user's photos that others have added to albums, and those that the
// user can no longer remove in their albums. Of an album that the user cannot open, it shows only the
// owner and who can see the photos.
func (pr *pageRequest) handleAddedPhotosPage() error {
	ctx, cancel := context.WithTimeout(pr.R.Context(), addedPhotosTimeout)
	defer cancel()
	own, err := pr.openPersonalSpace()
	if err != nil {
		return err
	}
	list, err := pr.albums.ListAddedPhotos(ctx, pr.UserSession.Account)
	if err != nil {
		return err
	}
	var body []addedPhotosAlbum
	for _, photos := range list {
		body = append(body, pr.describeAddedPhotos(ctx, own, photos))
	}
	return pr.Render("album-yours", page.Page{Title: pr.Translate("your-photos.title"), ActiveTab: "shared", Body: body, ExtraStylesheet: "albums.css"})
}

func (pr *pageRequest) describeAddedPhotos(ctx context.Context, own *space.FS, photos album.AddedPhotos) addedPhotosAlbum {
	grants, err := pr.albums.Audience().LoadSpace(ctx, photos.Album)
	if err != nil || photos.Err != nil {
		return addedPhotosAlbum{IsUnavailable: true}
	}
	library, err := pr.photoPages.FilePages.OpenOwnLibrary(pr.Request)
	if err != nil {
		return addedPhotosAlbum{IsUnavailable: true}
	}
	onlyCopies, err := library.OnlyCopiesAmong(ctx, photos)
	if err != nil {
		return addedPhotosAlbum{IsUnavailable: true}
	}
	a := addedPhotosAlbum{ID: photos.Album.String(), Heading: pr.addedPhotosHeading(photos), FileCount: len(photos.Files)}
	if len(onlyCopies) > 0 {
		a.KeepingText = pr.photoPages.FilePages.DescribeKeeping(ctx, pr.Request, library)
	}
	var readers audience.Readers
	for _, file := range photos.Files {
		readers = readers.Union(grants.Readers(file).Without(pr.UserSession.Account))
	}
	a.ViewersText = pr.Translate(stringIf(readers.Has(audience.Link), "your-photos.viewers.link", "your-photos.viewers"), "names", pr.joinNames(readers.Accounts()))
	if len(readers) == 0 {
		a.ViewersText = pr.Translate("your-photos.viewers.none")
	}
	if photos.IsDeleted {
		a.ViewersText = pr.Translate("your-photos.deleted")
	}
	for _, file := range photos.Files[:min(len(photos.Files), maxListedAddedPhotos)] {
		row := addedFile{ID: file.NodeID.String(), Name: file.Name}
		row.IsOnlyCopy = slices.ContainsFunc(onlyCopies, func(only space.Info) bool { return only.NodeID == file.NodeID })
		original, err := album.LocateOriginal(ctx, own, file)
		if err == nil && !original.IsWithheld() {
			row.Name = original.Name
			row.ThumbnailURL = escapePath("/print/" + pr.UserSession.LoginName + original.Path)
		}
		a.Files = append(a.Files, row)
	}
	return a
}

func (pr *pageRequest) addedPhotosHeading(photos album.AddedPhotos) string {
	switch {
	case len(photos.AddedBy) > 0:
		key := stringIf(photos.Title == "", "your-photos.album", "your-photos.album.titled")
		return pr.Translate(key, "names", pr.joinNames(photos.AddedBy), "title", photos.Title)
	case photos.Title != "":
		return pr.Translate("your-photos.own.titled", "title", photos.Title)
	}
	return pr.Translate("your-photos.own", "name", pr.joinNames([]ident.AccountID{photos.AlbumOwner}))
}

// handleWithdraw removes one of the user's photos from an album, or with the field "all" every one. It
// first saves an only copy to the user's library.
func (pr *pageRequest) handleWithdraw(f *page.Form) error {
	id, err := ident.ParseShardID(f.Get("album"))
	if err != nil {
		return space.ErrNotFound
	}
	library, err := pr.photoPages.FilePages.OpenOwnLibrary(pr.Request)
	if err != nil {
		return err
	}
	result, err := library.TakeBack(pr.R.Context(), id, func(file space.Info) bool {
		return f.Get("all") != "" || f.Get("pick") == file.NodeID.String()
	})
	if err != nil {
		return err
	}
	if len(result.LostNames) > 0 {
		text := pr.Translate("your-photos.lost", "names", space.JoinNames(result.LostNames))
		pr.RedirectFlash(activity.AddedPhotosURL, page.Flash{IsError: true, Text: text})
		return nil
	}
	return pr.RedirectWithMessage(activity.AddedPhotosURL, pr.Translate(stringIf(result.SavedCount > 0, "your-photos.saved", "your-photos.removed")))
}

// hasAddedPhotos reports whether the user may have photos to take back from albums. It can
// miss them if the user's own space does not answer at once.
func (pr *pageRequest) hasAddedPhotos() bool {
	ctx, cancel := context.WithTimeout(raftnode.WithFailFast(pr.R.Context()), optionalDataTimeout)
	defer cancel()
	own, err := pr.openPersonalSpace()
	if err != nil {
		return false
	}
	root, _ := own.Stat(ctx, "/")
	return pr.albums.MayHavePhotosToTakeBack(pr.UserSession.Account, root)
}
