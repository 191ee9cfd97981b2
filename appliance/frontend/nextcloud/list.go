package nextcloud

import (
	"context"
	"encoding/xml"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/davxml"
	"redhen/appliance/frontend/nextcloud/mounts"
	"redhen/appliance/frontend/nextcloud/syncguard"
)

// servePropfind answers a PROPFIND.
func (q *request) servePropfind(root, p string) error {
	asked, withChildren, err := q.parsePropfind()
	if err != nil {
		return err
	}
	if q.guard != nil && withChildren && q.isAlbumParent(p) {
		q.tree.AttachAlbums(q.guard)
	}
	if err := q.admitListing(q.listingKind(asked, withChildren)); err != nil {
		return err
	}
	list, err := q.listEntries(p, mounts.ListOptions{WithChildren: withChildren, WithSizes: wantsSizes(asked)})
	if err != nil {
		return err
	}
	if slices.Contains(asked.Names, favouritePropName()) {
		q.markFavourites(list)
	}
	return q.writeMultistatus(root, asked, list)
}

// isAlbumParent reports whether a path of the request's space is the folder in which the albums stand. For rclone they do not:
// it is told to make a folder equal to another, and would empty them for everybody. By their names it reaches them.
func (q *request) isAlbumParent(p string) bool {
	return p == "/" && !q.mount.IsAlbum() && !strings.HasPrefix(q.r.UserAgent(), "rclone/")
}

func (q *request) listEntries(p string, opts mounts.ListOptions) ([]mounts.Entry, error) {
	if q.isAlbumParent(p) {
		return q.tree.ListRoot(q.r.Context(), opts, q.cfg.Now())
	}
	return q.mount.List(q.r.Context(), p, opts)
}

func wantsSizes(asked davxml.PropRequest) bool {
	return slices.Contains(asked.Names, davxml.Name(davxml.NamespaceOwnCloud, "size"))
}

// listingKind says what the app does with a list.
func (q *request) listingKind(asked davxml.PropRequest, withChildren bool) syncguard.ListingKind {
	switch {
	case !syncguard.IsDesktopApp(q.r):
		return syncguard.RegularListing
	case !withChildren:
		return syncguard.ChangePoll
	case slices.Contains(asked.Names, davxml.Name(davxml.NamespaceOwnCloud, "data-fingerprint")):
		return syncguard.SyncRunStart
	}
	return syncguard.RegularListing
}

// usageTimeout bounds the counting of the room for one list.
const usageTimeout = 3 * time.Second

// writeMultistatus answers with the properties of files.
func (q *request) writeMultistatus(root string, asked davxml.PropRequest, list []mounts.Entry) error {
	ctx, cancel := context.WithTimeout(q.r.Context(), usageTimeout)
	defer cancel()
	l := propResolver{request: q, usage: sync.OnceValues(func() (space.Usage, error) { return q.mount.Files.Usage(ctx) })}
	a := davxml.BeginMultistatus(q.w, asked)
	defaults := defaultProps()
	for _, e := range list {
		a.WriteResponse(entryHref(root+e.TreePath(), e.IsDir), defaults, func(n xml.Name) (string, bool) { return l.propValue(e, n) })
	}
	a.End()
	return nil
}

// entryHref ends the path of a folder with one slash.
func entryHref(p string, dir bool) string {
	if dir {
		return strings.TrimSuffix(p, "/") + "/"
	}
	return p
}

func formatInt(n int64) string { return strconv.FormatInt(n, 10) }
