package nextcloud

import (
	"context"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/apps/nextcloud/mounts"
	"redhen/appliance/feature/apps/nextcloud/search"
	"redhen/appliance/feature/apps/nextcloud/syncguard"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/dav/davxml"
)

// serveSearch serves a SEARCH request. The phone apps send these for their photo gallery, among
// other things.
func (q *request) serveSearch() error {
	body, err := davxml.ReadBody(q.r)
	if err != nil {
		return err
	}
	s, err := search.Parse(body)
	if err != nil {
		return err
	}
	root, dir, err := q.splitUserPath(filesRoot, path.Join(davRoot, strings.TrimPrefix(s.ScopeHref, davRoot)))
	if err != nil {
		return err
	}
	if unescaped, err := url.PathUnescape(dir); err == nil && unescaped != dir && !q.pathExists(dir) { // apps send the folder path unescaped, but RFC 5323 escapes it
		dir = unescaped
	}
	if dir, err = q.enterMount(dir); err != nil {
		return err
	}
	return q.runSearch(s, root, dir)
}

// pathExists reports whether a file or folder exists at the path p among the user's own files and
// albums.
func (q *request) pathExists(p string) bool {
	in, p, err := q.resolveMount(p)
	if err == nil {
		_, err = in.Files.Stat(q.r.Context(), p)
	}
	return err == nil
}

// serveFavourites serves the REPORT request with which the iPhone app lists favourites.
func (q *request) serveFavourites(root, dir string) error {
	body, err := davxml.ReadBody(q.r)
	if err != nil {
		return err
	}
	if body.Child(davxml.NamespaceOwnCloud, "filter-rules").Child(davxml.NamespaceOwnCloud, "favorite") == nil {
		return &davxml.StatusError{Status: http.StatusForbidden, PreconditionXML: "<d:supported-report/>"}
	}
	return q.runSearch(search.FavouritesQuery(davxml.ParsePropRequest(body)), root, dir)
}

// runSearch runs the search s below the folder dir of the space that the request targets, and
// writes the response. root is the URL prefix for the results. A search from the user's root folder
// includes the albums.
func (q *request) runSearch(s *search.Query, root, dir string) error {
	if err := q.admitListing(syncguard.RegularListing); err != nil {
		return err
	}
	query := func(ctx context.Context, m mounts.Mount) ([]space.Info, error) { return s.SearchMount(ctx, m, dir) }
	var boundsAfter func([]space.Info) mounts.SearchBounds
	if q.shouldListAlbums(dir) && !s.Shallow {
		boundsAfter = s.BoundsAfter
	}
	found, err := q.queryMounts(query, boundsAfter)
	if err != nil {
		return err
	}
	if found = s.Paginate(found); wantsSizes(s.RequestedProps) {
		mounts.FillFolderSizes(q.r.Context(), found)
	}
	return q.writeMultistatus(root, s.RequestedProps, found)
}

// albumSearchTimeout limits how long a search waits for albums.
const albumSearchTimeout = 5 * time.Second

// queryMounts runs query on the space that the request targets and, unless boundsAfter is nil, on the
// albums of the user. boundsAfter gets the first results, and says which further ones matter. queryMounts
// returns the combined results, without those of albums that fail or time out.
func (q *request) queryMounts(query func(context.Context, mounts.Mount) ([]space.Info, error),
	boundsAfter func([]space.Info) mounts.SearchBounds,
) ([]mounts.Entry, error) {
	all := []mounts.Mount{q.targetMount}
	found, err := query(q.r.Context(), q.targetMount)
	if err == nil && boundsAfter != nil {
		var albums []mounts.Mount
		albums, err = q.mountTree.AlbumsToSearch(q.r.Context(), boundsAfter(found))
		all = append(all, albums...)
	}
	if err != nil {
		return nil, err
	}
	lists := slices.Concat([][]space.Info{found}, make([][]space.Info, len(all)-1))
	mounts.ForEachAlbum(q.r.Context(), albumSearchTimeout, all[1:], func(ctx context.Context, i int) {
		lists[i+1], _ = query(ctx, all[i+1]) // a failing album must not fail the search
	})
	var entries []mounts.Entry
	for i, list := range lists {
		for _, info := range list {
			entries = append(entries, all[i].NewEntry(info))
		}
	}
	return entries, nil
}
