package nextcloud

import (
	"bytes"
	"context"
	"encoding/xml"
	"io"
	"net/http"
	"net/url"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/davxml"
	"redhen/appliance/frontend/nextcloud/mounts"
)

// initTree gives the request the person's files and albums. It is in their own space until it enters another.
func (q *request) initTree() {
	user := q.user
	q.mount = mounts.Mount{Space: user.Space, Files: user.Files, ReadState: user.ReadState, Owner: user.Login, OwnerName: user.FullName}
	q.tree = mounts.New(q.mount, user.Albums)
}

// resolveMount returns the space in which a path lies, and the clean path inside it.
func (q *request) resolveMount(p string) (mounts.Mount, string, error) {
	p, err := space.Clean(p)
	if err != nil {
		return mounts.Mount{}, "", err
	}
	return q.tree.Resolve(q.r.Context(), p)
}

// enterMount makes it a request of the space in which a path lies, and returns the path inside it. It is called once.
func (q *request) enterMount(p string) (inside string, _ error) {
	in, inside, err := q.resolveMount(p)
	if err != nil {
		return "", err
	}
	if q.mount = in; in.IsAlbum() && q.guard != nil {
		q.guard.EnterAlbum(in.Space, in.ReadState)
	}
	return inside, nil
}

// parseDestination returns the path of the person's files that the header of that name has, and the root in front of it.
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

func favouritePropName() xml.Name { return davxml.Name(davxml.NamespaceOwnCloud, "favorite") }

// heartsTimeout is how long a list waits for the hearts of albums.
const heartsTimeout = time.Second

// markFavourites shows the person's hearts in the list of an album.
func (q *request) markFavourites(list []mounts.Entry) {
	if q.mount.Hearts == nil {
		return
	}
	ctx, cancel := context.WithTimeout(q.r.Context(), heartsTimeout)
	defer cancel()
	hearts, _ := q.mount.Hearts.HeartedFiles(ctx) // the list matters more
	for i, e := range list {
		list[i].Info = mounts.WithFavourite(e.Info, hearts)
	}
}

// handleFavouritePatch answers a PROPPATCH in an album that is about the star alone, and leaves all others as they are.
func (q *request) handleFavouritePatch(p string) (handled bool, _ error) {
	if q.mount.Hearts == nil {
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
	value := prop.FirstChild().Text()
	if err := q.mount.Hearts.SetHeart(q.r.Context(), p, change.Is(davxml.NamespaceDAV, "set") && (value == "1" || value == "true")); err != nil {
		return false, err
	}
	a := davxml.BeginMultistatus(q.w, davxml.PropRequest{}, favouritePropName())
	a.WritePropStatuses(q.path, davxml.PropStatus{Code: http.StatusOK, Names: []xml.Name{favouritePropName()}})
	a.End()
	return true, nil
}
