package nextcloud

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"redhen/appliance/feature/apps/nextcloud/mounts"
	"redhen/appliance/feature/apps/nextcloud/syncguard"
	"redhen/appliance/files/budget"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/dav/davxml"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// photosRoot is the URL prefix of the apps' Albums screen, which lists …/LOGIN/albums/TITLE/. The apps
// take only file IDs from these listings, and then use the album's folder among the user's files.
const photosRoot = davRoot + "/photos"

const (
	// albumSummaryTimeout limits how long the list of albums waits for their counts and covers.
	albumSummaryTimeout = 5 * time.Second
	// maxCachedAlbumSummaries is the number of summaries that a box keeps in memory.
	maxCachedAlbumSummaries = 4096
)

// errAlbumsReadOnly is returned for every change that an app's Albums screen requests.
var errAlbumsReadOnly = errors.New("nextcloud: the Albums screen is read-only")

// servePhotos serves the Albums screen.
func (q *request) servePhotos() error {
	if q.r.Method != "PROPFIND" {
		return errAlbumsReadOnly
	}
	root, rest, err := q.splitUserPath(photosRoot, q.path)
	if err != nil {
		return err
	}
	asked, withChildren, err := q.parsePropfind()
	if err != nil {
		return err
	}
	albums, err := q.mountTree.NamedAlbums(q.r.Context())
	if err != nil {
		return err
	}
	albums = slices.DeleteFunc(albums, func(m mounts.Mount) bool { return m.IsSharedFolder })
	dir := root + "/" + rest + "/"
	if rest == "albums" {
		q.listAlbums(dir, asked, withChildren, albums)
		return nil
	}
	i := slices.IndexFunc(albums, func(m mounts.Mount) bool { return rest == "albums/"+m.AlbumTitle })
	if i < 0 {
		return space.ErrNotFound
	}
	return q.listAlbumPhotos(dir, asked, withChildren, albums[i])
}

// isCopyToAlbumsScreen reports whether an app's Albums screen asks to add a photo to an album.
func (q *request) isCopyToAlbumsScreen() bool {
	if q.r.Method != "COPY" {
		return false
	}
	to, err := url.Parse(q.r.Header.Get("Destination"))
	return err == nil && space.IsWithin(to.Path, photosRoot)
}

// listAlbums writes the list of albums. An album that does not respond is listed without a count.
func (q *request) listAlbums(dir string, asked davxml.PropRequest, withChildren bool, albums []mounts.Mount) {
	if !withChildren {
		albums = nil
	}
	summaries := make([]*albumSummary, len(albums))
	mounts.ForEachAlbum(q.r.Context(), albumSummaryTimeout, albums, func(ctx context.Context, i int) {
		summaries[i], _ = q.loadAlbumSummary(ctx, albums[i]) // an unavailable album blocks nothing but itself
	})
	w := davxml.BeginMultistatus(q.w, asked)
	writeAlbumsRow(w, dir, asked, func(n xml.Name) (string, bool) {
		return "<d:collection/>", n == davxml.Name(davxml.NamespaceDAV, "resourcetype")
	})
	for i, m := range albums {
		writeAlbumsRow(w, dir+m.AlbumTitle+"/", asked, summaries[i].props(m))
	}
	w.End()
}

// listAlbumPhotos writes the photos and videos in all folders of an album as one flat list. Each name
// begins with the file's ID, which makes it unique.
func (q *request) listAlbumPhotos(dir string, asked davxml.PropRequest, withChildren bool, album mounts.Mount) error {
	if _, err := q.enterMount("/" + album.FolderName()); err != nil {
		return err
	}
	if err := q.admitListing(syncguard.RegularListing); err != nil {
		return err
	}
	summary, photos, err := q.loadAlbum(album, withChildren)
	if err != nil {
		return err
	}
	q.markFavourites(photos)
	resolver := propResolver{request: q}
	w := davxml.BeginMultistatus(q.w, asked)
	writeAlbumsRow(w, dir, asked, summary.props(album))
	for _, e := range photos {
		href := dir + album.FileID(e.NodeID) + "-" + e.Name
		writeAlbumsRow(w, href, asked, func(n xml.Name) (string, bool) { return resolver.propValue(e, n) })
	}
	w.End()
	return nil
}

// loadAlbum returns the summary of an album and, if withPhotos is set, its photos.
func (q *request) loadAlbum(album mounts.Mount, withPhotos bool) (*albumSummary, []mounts.Entry, error) {
	ctx := q.r.Context()
	if !withPhotos {
		summary, err := q.loadAlbumSummary(ctx, album)
		return summary, nil, err
	}
	photos, err := budget.HoldCharged(ctx, func() ([]mounts.Entry, error) { return album.ListPhotos(ctx) })
	return summarizeAlbum(photos), photos, err
}

// writeAlbumsRow is like [davxml.MultistatusWriter.WriteResponse], but writes no status 200 for a
// resource that has none of the requested properties. The apps take every row with that status for an
// album.
func writeAlbumsRow(w *davxml.MultistatusWriter, href string, asked davxml.PropRequest, props davxml.PropLookup) {
	exists := func(n xml.Name) bool {
		_, ok := props(n)
		return ok
	}
	if len(asked.Names) > 0 && !slices.ContainsFunc(asked.Names, exists) {
		w.WritePropStatuses(href, davxml.PropStatus{Code: http.StatusNotFound, Names: asked.Names})
		return
	}
	w.WriteResponse(href, defaultProps(), props)
}

// albumSummary is what the list of albums shows of an album. It is never modified.
type albumSummary struct {
	photoCount     int
	coverID        string // file ID of the newest photo; empty if there is none
	oldest, newest time.Time
}

// albumSummaryKey identifies one state of an album, as one user sees it.
type albumSummaryKey struct {
	user   ident.AccountID
	album  ident.ShardID
	digest catalog.Digest
}

// loadAlbumSummary returns the summary of an album. It lists the album only if that has changed.
func (q *request) loadAlbumSummary(ctx context.Context, album mounts.Mount) (*albumSummary, error) {
	root, err := album.Files.Stat(ctx, "/")
	if err != nil {
		return nil, err
	}
	key := albumSummaryKey{q.user.ID, album.SpaceID, root.DirDigest}
	if summary, ok := q.albumSummaries.Get(key); ok {
		return summary, nil
	}
	read := album.Files.BeginRead(root)
	photos, err := album.ListPhotos(ctx)
	if err != nil {
		return nil, err
	}
	summary := summarizeAlbum(photos)
	if read.ConfirmedDigest(ctx) != (catalog.Digest{}) {
		q.albumSummaries.Put(key, summary, 1)
	}
	return summary, nil
}

// summarizeAlbum returns the summary of photos, which are sorted from newest to oldest.
func summarizeAlbum(photos []mounts.Entry) *albumSummary {
	if len(photos) == 0 {
		return &albumSummary{}
	}
	newest := photos[0]
	return &albumSummary{
		photoCount: len(photos),
		coverID:    newest.Mount.FileID(newest.NodeID),
		oldest:     photos[len(photos)-1].ModTime,
		newest:     newest.ModTime,
	}
}

// props returns the properties of an album. s is nil if the album did not respond. An unknown value is
// empty instead of missing, because the iPhone app skips an album that lacks a requested property.
func (s *albumSummary) props(album mounts.Mount) davxml.PropLookup {
	values := map[string]string{"nbItems": "", "last-photo": "-1", "dateRange": "", "location": "", "collaborators": ""}
	if s != nil {
		values["nbItems"] = formatInt(int64(s.photoCount))
	}
	if s != nil && s.photoCount > 0 {
		values["last-photo"] = s.coverID
		values["dateRange"] = fmt.Sprintf(`{"start":%d,"end":%d}`, s.oldest.Unix(), s.newest.Unix())
	}
	return func(n xml.Name) (string, bool) {
		switch n {
		case davxml.Name(davxml.NamespaceDAV, "resourcetype"):
			return "<d:collection/>", true
		case davxml.Name(davxml.NamespaceDAV, "displayname"):
			return davxml.EscapeText(album.AlbumTitle), true
		}
		value, ok := values[n.Local]
		return value, ok && n.Space == davxml.NamespaceNextcloud
	}
}
