// Package albumsui serves the pages of albums and shared folders: the list of a user's albums, a
// single album, its members, and the Share sheet for photos, files and albums. Each album is stored
// in its own space (a tree of files).
//
// Package web authenticates the requests. Package photosui serves the page of a single photo in an
// album, and package filesui serves an album's directory listing.
package albumsui

import (
	"embed"
	"errors"
	"strings"
	"sync"
	"time"

	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/photos/photosui"
	"redhen/appliance/feature/sharing/linksui"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/recent"
)

// Templates holds the templates and assets of this package.
//
//go:embed templates fragments static
var Templates embed.FS

// Pages serves the album pages. It is safe for concurrent use.
type Pages struct {
	// ShareLinkPages creates the share links that the sharing page (the Share sheet) offers. If it
	// is nil, that page offers no links.
	ShareLinkPages *linksui.Pages

	albums     album.Albums
	photoPages *photosui.Pages

	coverCache            *recent.Cache[albumCover]
	reactionCountCache    *recent.Cache[map[string]album.ReactionCounts]
	offGridCountCache     *recent.Cache[offGridCounts]
	importedAlbumCache    *recent.Cache[map[string][]string]
	copyJobs              copyJobList
	importedAlbumCreateMu sync.Mutex // keeps a form that is submitted twice from creating an imported album twice
}

// cacheMaxAge is how long cached data about an album stays fresh. The limit matters on a box that
// has no replica of the album, because such a box is not notified of changes.
const cacheMaxAge = time.Second

// New returns the album pages, which build on the photo pages g. The Albums and Reactions fields of
// g must be set. The times that monotonicNow returns must have a monotonic clock reading.
func New(g *photosui.Pages, monotonicNow func() time.Time) *Pages {
	return &Pages{
		albums: *g.Albums, photoPages: g,
		coverCache:         recent.NewCache[albumCover](monotonicNow, 2*cacheMaxAge, 4),
		reactionCountCache: recent.NewCache[map[string]album.ReactionCounts](monotonicNow, cacheMaxAge, 4),
		offGridCountCache:  recent.NewCache[offGridCounts](monotonicNow, cacheMaxAge, 4),
		importedAlbumCache: recent.NewCache[map[string][]string](monotonicNow, time.Minute, 10),
	}
}

// Routes returns the handlers and templates of the pages.
func (p *Pages) Routes() page.Routes {
	return page.Routes{Templates: Templates, Cards: page.Cards{page.CardsKeeper: p.orphanCards}, Parts: page.Parts{page.SlotHomeShared: p.homeParts}, Authenticated: map[string]page.Handler{
		"GET /albums":          p.wrapHandler((*pageRequest).handleAlbumList),
		"GET /live/albums":     p.wrapHandler((*pageRequest).handleLiveAlbumList),
		"POST /albums/back":    p.wrapHandler(page.WithForm((*pageRequest).handleRestoreAlbum)),
		"GET /albums/show":     p.wrapHandler((*pageRequest).handleNewAlbum),
		"POST /albums/show":    p.wrapHandler((*pageRequest).handleNewAlbum),
		"POST /albums/keep":    p.wrapHandler((*pageRequest).handleCopyToOwnFiles),
		"GET /albums/yours":    p.wrapHandler((*pageRequest).handleAddedPhotosPage),
		"POST /albums/yours":   p.wrapHandler(page.WithForm((*pageRequest).handleWithdraw)),
		"GET /albums/restore":  p.wrapHandler((*pageRequest).handleDeletedSharesPage),
		"POST /albums/restore": p.wrapHandler(page.WithForm((*pageRequest).handleRestoreOwnFiles)),
		"GET /albums/brought":  p.wrapHandler((*pageRequest).handleImportedAlbumsPage),
		"POST /albums/brought": p.wrapHandler(page.WithForm((*pageRequest).handleCreateImportedAlbums)),

		"GET " + album.BroughtBackPath:  p.wrapHandler((*pageRequest).handleBroughtBackPage),
		"POST " + album.BroughtBackPath: p.wrapHandler(page.WithForm((*pageRequest).handleShareBroughtBack)),

		"GET /share":                 p.wrapHandler((*pageRequest).handleShare),
		"POST /share":                p.wrapHandler((*pageRequest).handleShare),
		"GET /share/album":           p.wrapHandler((*pageRequest).handleAddToAlbumPage),
		"POST /share/album":          p.wrapHandler((*pageRequest).handleAddToAlbumPage),
		"GET /photos/select":         p.wrapHandler((*pageRequest).handleSelectPage),
		"GET /albums/{space}/select": p.wrapHandler((*pageRequest).handleSelectPage),

		"GET /albums/{space}":         p.withAlbum((*albumRequest).handleAlbumGrid),
		"GET /live/albums/{space}":    p.wrapHandler((*pageRequest).handleLiveAlbumGrid),
		"GET /albums/{space}/mine":    p.withAlbum((*albumRequest).handlePhotoPickerPage),
		"POST /albums/{space}/mine":   p.withAlbum((*albumRequest).handleAddOwnPhotos),
		"GET /albums/{space}/people":  p.withAlbum((*albumRequest).handleMembersPage),
		"POST /albums/{space}/people": p.withAlbum(page.WithForm((*albumRequest).handleAlbumSettings)),

		"GET /albums/{space}/move":       p.withAlbum((*albumRequest).handleMove),
		"POST /albums/{space}/move":      p.withAlbum((*albumRequest).handleMove),
		"POST /albums/{space}/move/undo": p.withAlbum((*albumRequest).handleUndoMove),

		"GET /albums/{space}/thumbnail/{node}": p.withAlbum((*albumRequest).handleThumbnail),

		"GET /albums/{space}/edit":     p.forManagers(page.WithForm((*albumRequest).renderEditForm)),
		"POST /albums/{space}/edit":    p.forManagers(page.WithForm((*albumRequest).handleEdit)),
		"GET /albums/{space}/cover":    p.forManagers((*albumRequest).handleCoverPage),
		"POST /albums/{space}/cover":   p.forManagers(page.WithForm((*albumRequest).handleSetCover)),
		"GET /albums/{space}/leave":    p.withAlbum(confirm("leave", "album.leave.menu")),
		"GET /albums/{space}/delete":   p.forManagers(confirm("delete", "album.delete")),
		"GET /albums/{space}/unshare":  p.forManagers(confirm("unshare", "album.unshare")),
		"POST /albums/{space}/unshare": p.forManagers((*albumRequest).handleStopSharing),
		"GET /albums/{space}/deleted":  p.withAlbum((*albumRequest).handleDeletedCopiesPage),
		"POST /albums/{space}/deleted": p.withAlbum(page.WithForm((*albumRequest).handleKeepCopies)),

		"POST /albums/{space}/add": p.withAlbum(func(a *albumRequest) error {
			return p.photoPages.FilePages.ReceiveFormUpload(a.Request, a.uploadTarget())
		}),
		"POST /albums/{space}/add/{path...}": p.withAlbum(func(a *albumRequest) error { return p.photoPages.FilePages.BeginUpload(a.Request, a.uploadTarget()) }),
		"POST /albums/{space}/added":         p.withAlbum(func(a *albumRequest) error { return p.photoPages.FilePages.FinishUploads(a.Request, a.uploadTarget()) }),
	}, Keeper: map[string]page.Handler{
		"GET /albums/left":  p.wrapHandler((*pageRequest).handleOrphansPage),
		"POST /albums/left": p.wrapHandler(page.WithForm((*pageRequest).handleResolveOrphan)),
	}}
}

// pageRequest is one request to the album pages.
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

// openAlbum looks up the current user's album by the name of its space, and opens its files.
func (pr *pageRequest) openAlbum(name string) (*albumRequest, error) {
	a, err := pr.albums.FindByName(pr.UserSession.Account, name)
	if err != nil {
		return nil, err
	}
	fs, err := pr.albums.UserFS(pr.UserSession.Account, name)
	return &albumRequest{pr, a, fs}, err
}

// withAlbum returns a handler that calls fn for the album that the URL names.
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

// renderAlbumNotFound responds that the album is not available. The response is the same for an
// album that never existed and for one that the user may not see.
func (pr *pageRequest) renderAlbumNotFound() error {
	pr.W.WriteHeader(space.ExplainError(space.ErrNotFound).Status)
	if strings.HasSuffix(pr.R.URL.Path, "/people") { // the page may have been that of a folder
		return pr.Render("message", page.Page{Title: pr.Translate("folder.gone"), ActiveTab: "shared", Body: page.Message{
			Title: pr.Translate("folder.gone"), Text: pr.Translate("folder.gone.text"), Link: "/shared", LinkText: pr.Translate("sharedtab.title")}})
	}
	return pr.Render("message", page.Page{Title: pr.Translate("album.gone"), ActiveTab: "shared", Body: page.Message{
		Title: pr.Translate("album.gone"), Text: pr.Translate("album.gone.text"), Link: "/albums", LinkText: pr.Translate("albums.all")}})
}

func (a *albumRequest) albumPath() string { return "/albums/" + a.SpaceName }

// openPersonalSpace returns the current user's own files.
func (pr *pageRequest) openPersonalSpace() (*space.FS, error) {
	return pr.photoPages.SpaceOpener.Space(pr.R.Context(), pr.UserSession.Account, pr.UserSession.LoginName)
}

// describeUnavailability explains why albums cannot be created or changed at the moment: too few
// houses are reachable, a box needs an update, or a limit is reached. The error err comes from an
// attempted change or from [album.Albums.CheckCanCommit]. The result is empty for an error that has
// another cause.
func (pr *pageRequest) describeUnavailability(err error) string {
	switch {
	case errors.Is(err, sharedspace.ErrPartitioned):
		return pr.WithTakeoverAdvice(pr.TranslateWithLinks("albums.apart"))
	case errors.Is(err, space.ErrBoxOutdated):
		if boxes, _ := pr.photoPages.FilePages.DescribeOutdatedBoxes(pr.Request); len(boxes) > 0 {
			return pr.Translate("albums.old", "n", len(boxes), "boxes", pr.Translator.JoinList(boxes))
		}
		return pr.Translate("albums.old.soon")
	case errors.Is(err, space.ErrLimitExceeded):
		return pr.Translate("albums.many")
	}
	return ""
}

// redirectWithResult finishes a form submission. If err is nil, it redirects to next with the flash
// message n. If albums cannot be changed at the moment, it redirects to back with the reason. It
// returns any other error.
func (pr *pageRequest) redirectWithResult(err error, back, next string, n page.Flash) error {
	if reason := pr.describeUnavailability(err); reason != "" {
		pr.RedirectFlash(back, page.Flash{IsError: true, Text: reason})
		return nil
	}
	if err == nil {
		pr.RedirectFlash(next, n)
	}
	return err
}
