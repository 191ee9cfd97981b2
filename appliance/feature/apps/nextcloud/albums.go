package nextcloud

import (
	"bytes"
	"context"
	"encoding/xml"
	"io"
	"net/http"
	"net/url"
	"time"

	"redhen/appliance/feature/apps/nextcloud/mounts"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/dav/davxml"
)

// initMountTree sets up the directory tree that the Nextcloud app sees, which combines the user's own
// files and albums. The request refers to the user's own space until enterMount selects an album.
func (q *request) initMountTree() {
	user := q.user
	q.targetMount = mounts.Mount{SpaceID: user.SpaceID, Files: user.Files, ReadState: user.ReadState, OwnerLogin: user.Login, OwnerName: user.FullName}
	q.mountTree = mounts.New(q.targetMount, user.AlbumSource)
}

// resolveMount returns the mount (the user's own space or an album) that contains p, and the
// cleaned path within that mount. p is relative to the root folder that the app sees.
func (q *request) resolveMount(p string) (mounts.Mount, string, error) {
	p, err := space.Clean(p)
	if err != nil {
		return mounts.Mount{}, "", err
	}
	return q.mountTree.Resolve(q.r.Context(), p)
}

// enterMount makes the mount (the user's own space or an album) that contains the path p the target
// of the request, and returns the path within that mount. It must be called at most once per
// request.
func (q *request) enterMount(p string) (inside string, _ error) {
	in, inside, err := q.resolveMount(p)
	if err != nil {
		return "", err
	}
	if q.targetMount = in; in.IsAlbum() && q.syncGuard != nil {
		q.syncGuard.EnterAlbum(in.SpaceID, in.ReadState)
	}
	return inside, nil
}

// parseDestination parses the Destination header. It returns the URL prefix of the user's files and
// the path below that prefix.
func (q *request) parseDestination() (root, p string, _ error) {
	to, err := url.Parse(q.r.Header.Get("Destination"))
	if err != nil {
		return "", "", statusError(http.StatusBadRequest)
	}
	if root, _, err = q.splitUserPath(filesRoot, to.Path); err != nil {
		root = legacyFilesRoot
	}
	if p, err = q.davMount(root).RelativePath(to.Path); err != nil {
		return "", "", &davxml.StatusError{Status: http.StatusBadRequest, Err: err}
	}
	return root, p, nil
}

// favouritePropName returns the name of the oc:favorite property.
func favouritePropName() xml.Name { return davxml.Name(davxml.NamespaceOwnCloud, "favorite") }

// albumFavouritesTimeout limits how long a directory listing waits to learn which files of an album
// the user has given a heart (a like).
const albumFavouritesTimeout = time.Second

// markFavourites marks the entries of an album listing as favourites if the user has given them a
// heart (a like).
func (q *request) markFavourites(list []mounts.Entry) {
	if q.targetMount.FavoriteStore == nil {
		return
	}
	ctx, cancel := context.WithTimeout(q.r.Context(), albumFavouritesTimeout)
	defer cancel()
	hearts, _ := q.targetMount.FavoriteStore.HeartedFiles(ctx) // on error, serve the listing without favourites
	for i, e := range list {
		list[i].Info = q.targetMount.WithFavourite(e.Info, hearts)
	}
}

// handleFavouritePatch handles a PROPPATCH in an album that changes only oc:favorite, by setting or
// removing the user's like ("heart") on the file at p. For any other PROPPATCH it reports false and
// leaves the request body readable.
func (q *request) handleFavouritePatch(p string) (handled bool, _ error) {
	if q.targetMount.FavoriteStore == nil {
		return false, nil
	}
	var consumed bytes.Buffer
	q.r.Body = io.NopCloser(io.TeeReader(q.r.Body, &consumed))
	body, err := davxml.ReadBody(q.r)
	if err != nil {
		return false, err
	}
	q.r.Body = io.NopCloser(&consumed)
	change := body.FirstChild()
	prop := change.Child(davxml.NamespaceDAV, "prop")
	if !prop.FirstChild().Is(davxml.NamespaceOwnCloud, "favorite") || len(prop.Children)+len(body.Children) > 2 {
		return false, nil
	}
	info, err := q.targetMount.Files.Stat(q.r.Context(), p)
	if err != nil || info.IsDir && !q.targetMount.StoresFavoriteFolders {
		return false, err
	}
	value := prop.FirstChild().Text()
	heart := change.Is(davxml.NamespaceDAV, "set") && (value == "1" || value == "true")
	if err := q.targetMount.FavoriteStore.SetHeart(q.r.Context(), p, heart); err != nil || !heart && q.targetMount.HasFavouriteProp(info) {
		return false, err // without an error, package dav goes on to clear the property
	}
	a := davxml.BeginMultistatus(q.w, davxml.PropRequest{}, favouritePropName())
	a.WritePropStatuses(q.path, davxml.PropStatus{Code: http.StatusOK, Names: []xml.Name{favouritePropName()}})
	a.End()
	return true, nil
}
