// Package albumsui is the pages of albums and shared folders: all of a person's, one of them, its
// people, and showing something to somebody. Package web has checked who asks. One photo of an
// album is a page of package gallery, and its list one of package files.
package albumsui

import (
	"embed"
	"errors"
	"sync"
	"time"

	"redhen/appliance/feature/album"
	"redhen/appliance/feature/sharedspace"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/recent"
	"redhen/appliance/frontend/web/user/photosui"
)

// Templates are the pages.
//
//go:embed templates
var Templates embed.FS

// Pages are the pages. They are safe for concurrent use.
type Pages struct {
	albums     album.Albums
	photoPages *photosui.Pages

	coverCache         *recent.Cache[albumCover]
	reactionCountCache *recent.Cache[map[string]album.ReactionCounts]
	nonPhotoCountCache *recent.Cache[int]
	importedAlbumCache *recent.Cache[map[string][]string]
	copyJobs           copyJobList
	createMu           sync.Mutex // is held while an album of an import is made: a form may come twice
}

// cacheMaxAge is how long a reading of an album is believed at a box that hears of no changes.
const cacheMaxAge = time.Second

// New returns the pages beside a gallery that has Albums and Talk; ran has a monotonic reading.
func New(g *photosui.Pages, monotonicNow func() time.Time) *Pages {
	return &Pages{
		albums: *g.Albums, photoPages: g,
		coverCache:         recent.NewCache[albumCover](monotonicNow, 2*cacheMaxAge, 4),
		reactionCountCache: recent.NewCache[map[string]album.ReactionCounts](monotonicNow, cacheMaxAge, 4),
		nonPhotoCountCache: recent.NewCache[int](monotonicNow, cacheMaxAge, 4),
		importedAlbumCache: recent.NewCache[map[string][]string](monotonicNow, time.Minute, 10),
	}
}

// Routes lists what people who are logged in may open, and send.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET /albums":          p.wrapHandler((*pageRequest).handleAlbumList),
		"GET /live/albums":     p.wrapHandler((*pageRequest).handleLiveAlbumList),
		"POST /albums/back":    p.wrapHandler((*pageRequest).handleRestoreAlbum),
		"GET /albums/show":     p.wrapHandler((*pageRequest).handleShare),
		"POST /albums/show":    p.wrapHandler((*pageRequest).handleShare),
		"POST /albums/keep":    p.wrapHandler((*pageRequest).handleCopyToOwnFiles),
		"GET /albums/brought":  p.wrapHandler((*pageRequest).handleImportedAlbumsPage),
		"POST /albums/brought": p.wrapHandler((*pageRequest).handleCreateImportedAlbums),
		"GET /albums/left":     p.wrapHandler((*pageRequest).handleOrphansPage),
		"POST /albums/left":    p.wrapHandler((*pageRequest).handleResolveOrphan),

		"GET /albums/{space}":         p.withAlbum((*albumRequest).handleAlbumGrid),
		"GET /live/albums/{space}":    p.wrapHandler((*pageRequest).handleLiveAlbumGrid),
		"GET /albums/{space}/mine":    p.withAlbum((*albumRequest).handlePhotoPickerPage),
		"POST /albums/{space}/mine":   p.withAlbum((*albumRequest).handleAddOwnPhotos),
		"GET /albums/{space}/people":  p.withAlbum((*albumRequest).handleMembersPage),
		"POST /albums/{space}/people": p.withAlbum((*albumRequest).handleAlbumSettings),

		"POST /albums/{space}/add":           p.withAlbum(func(a *albumRequest) error { return p.photoPages.Files.ReceiveFormUpload(a.Request, a.uploadTarget()) }),
		"POST /albums/{space}/add/{path...}": p.withAlbum(func(a *albumRequest) error { return p.photoPages.Files.BeginUpload(a.Request, a.uploadTarget()) }),
		"POST /albums/{space}/added":         p.withAlbum(func(a *albumRequest) error { return p.photoPages.Files.FinishUploads(a.Request, a.uploadTarget()) }),
	}
}

// pageRequest is one request to these pages.
type pageRequest struct {
	*Pages
	*page.Request
}

func (p *Pages) wrapHandler(fn func(*pageRequest) error) page.Handler {
	return func(q *page.Request) error { return fn(&pageRequest{p, q}) }
}

// albumRequest is a request about one album.
type albumRequest struct {
	*pageRequest
	album.Album
	fs *space.FS
}

func (q *pageRequest) openAlbum(name string) (*albumRequest, error) {
	a, err := q.albums.FindByName(q.User.Account, name)
	if err != nil {
		return nil, err
	}
	fs, err := q.albums.UserFS(q.User.Account, name)
	return &albumRequest{q, a, fs}, err
}

func (p *Pages) withAlbum(fn func(*albumRequest) error) page.Handler {
	return p.wrapHandler(func(q *pageRequest) error {
		a, err := q.openAlbum(q.R.PathValue("space"))
		if errors.Is(err, space.ErrNotFound) {
			return q.renderAlbumNotFound()
		}
		if err != nil {
			return err
		}
		return fn(a)
	})
}

// renderAlbumNotFound says the same for an album that never was and for one that is not the person's to see.
func (q *pageRequest) renderAlbumNotFound() error {
	q.W.WriteHeader(space.ExplainError(space.ErrNotFound).Status)
	return q.Render("message", page.Page{Title: q.Translate("album.gone"), ActiveTab: "home", Body: page.Message{
		Title: q.Translate("album.gone"), Text: q.Translate("album.gone.text"), Link: "/albums", LinkText: q.Translate("albums.all")}})
}

func (a *albumRequest) albumPath() string { return "/albums/" + a.Name }

// openPersonalSpace returns the person's own files.
func (q *pageRequest) openPersonalSpace() (*space.FS, error) {
	return q.photoPages.Spaces.Space(q.R.Context(), q.User.Account, q.User.LoginName)
}

// describeBlocker says why albums cannot be made or changed: err is that of a try, or of album.Albums.Ready.
// It is empty for any other error.
func (q *pageRequest) describeBlocker(err error) string {
	switch {
	case errors.Is(err, sharedspace.ErrPartitioned):
		return q.Translate("albums.apart")
	case errors.Is(err, space.ErrBoxOutdated):
		if boxes, _ := q.photoPages.Files.DescribeOutdatedBoxes(q.Request); len(boxes) > 0 {
			return q.Translate("albums.old", "n", len(boxes), "boxes", q.Translator.JoinList(boxes))
		}
		return q.Translate("albums.old.soon")
	case errors.Is(err, space.ErrLimitExceeded):
		return q.Translate("albums.many")
	}
	return ""
}

// redirectWithResult leads on with a note, or back with what was in the way.
func (q *pageRequest) redirectWithResult(err error, back, next string, n page.Flash) error {
	if reason := q.describeBlocker(err); reason != "" {
		q.RedirectFlash(back, page.Flash{IsError: true, Text: reason})
		return nil
	}
	if err == nil {
		q.RedirectFlash(next, n)
	}
	return err
}
