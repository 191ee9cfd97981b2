package filesui

import (
	"context"
	"errors"
	"io"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/albums/audiencetext"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/media/photometa"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/manifest"
)

// OpenOwnLibrary returns the current user's library. The box must have albums.
func (p *Pages) OpenOwnLibrary(q *page.Request) (*album.OwnLibrary, error) {
	own, err := p.cfg.SpaceOpener.Space(q.R.Context(), q.UserSession.Account, q.UserSession.LoginName)
	if err != nil {
		return nil, err
	}
	return p.cfg.Albums.OwnLibrary(own, p.cfg.PhotoLibrary), nil
}

// uploadsReachLibrary reports whether the user's photos that are uploaded into a, which may be nil,
// are also added to the user's library.
func uploadsReachLibrary(a *album.Album) bool {
	return a != nil && a.IsPhotoAlbum() && a.UserPermission >= circlestate.PermissionAdd
}

// DescribeAlbumUploads says who sees a photo in the user's library once the user has uploaded it into
// an album, or that the photo cannot be added to the library now. It returns "" if nobody else sees it,
// or if the user cannot upload.
func (p *Pages) DescribeAlbumUploads(q *page.Request, a album.Album) string {
	if !uploadsReachLibrary(&a) {
		return ""
	}
	ctx, cancel := context.WithTimeout(raftnode.WithFailFast(q.R.Context()), grantsTimeout)
	defer cancel()
	var folder album.UploadFolder
	library, err := p.OpenOwnLibrary(q)
	if err == nil {
		folder, err = library.ChooseFolder(ctx)
	}
	switch {
	case errors.Is(err, space.ErrUnreachable):
		return q.Translate("album.uploads.only")
	case err != nil:
		return q.Translate("album.uploads.unknown")
	case len(folder.Readers) == 0:
		return ""
	}
	return q.Translate("album.uploads.visible", "names", audiencetext.New(q, *p.cfg.Albums).All(folder.Readers))
}

// uploadRoute stores the content and creates the file of an upload. A [space.FS] is the direct route.
type uploadRoute interface {
	Stage(context.Context, io.Reader) (manifest.Content, error)
	OpenStaged(context.Context, manifest.Content) io.ReadCloser
	AddUnique(ctx context.Context, path string, c manifest.Content, modTime time.Time) (space.WriteResult, error)
}

// libraryRoute is the route of a photo that reaches an album by way of the user's library.
type libraryRoute struct {
	*album.OwnLibrary
	album *space.FS
}

// AddUnique implements uploadRoute.
func (r libraryRoute) AddUnique(ctx context.Context, path string, c manifest.Content, modTime time.Time) (space.WriteResult, error) {
	return r.AddToAlbum(ctx, r.album, path, c, modTime)
}

// chooseUploadRoute returns the route for an uploaded file that has the given name.
func (p pathRequest) chooseUploadRoute(name string) (uploadRoute, error) {
	// mutant: upload a photo only into the album
	if !uploadsReachLibrary(p.album) || !photometa.IsPhotoOrVideo(name) {
		return p.fs, nil
	}
	library, err := p.OpenOwnLibrary(p.Request)
	if err != nil {
		return p.fs, err
	}
	ctx, cancel := context.WithTimeout(raftnode.WithFailFast(p.R.Context()), grantsTimeout)
	defer cancel()
	if library.IsOffline(ctx) { // the album's page says so, and the photo counts as an only copy
		return p.fs, nil
	}
	return libraryRoute{library, p.fs}, nil
}
