// Package sitesui is the circle's own pages about its websites: all of them, a new one, one of them with its
// draft, its pages, its audience and its makers, and what keepers are asked. What visitors get is not here.
//
// A form that is sent twice does once what it asks for, and says the same both times.
package sitesui

import (
	"context"
	"embed"
	"errors"
	"net/http"
	"slices"

	"redhen/appliance/feature/sharedspace"
	"redhen/appliance/feature/site"
	"redhen/appliance/feature/site/draft"
	"redhen/appliance/feature/site/hostnames"
	"redhen/appliance/feature/thumbnail"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/sitehost/access"
	"redhen/appliance/frontend/web/user/filesui"
	"redhen/appliance/frontend/web/user/linksui"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Templates are the pages.
//
//go:embed templates
var Templates embed.FS

const stylesheet = "sites.css"

// OrphansPath is where keepers say who takes over a site.
const OrphansPath = "/sites/left"

// Config is what the box gives the pages. All of it is needed.
type Config struct {
	Sites       *site.Sites
	Hosts       *hostnames.Manager
	Thumbnailer *thumbnail.Generator
}

// FrontendDeps is what the other pages give them. All of it is needed.
type FrontendDeps struct {
	Gate        *access.Gate
	Files       *filesui.Pages
	Spaces      filesui.SpaceOpener
	BoxSettings BoxSettingsUpdater
	// BaseURLs are the starts of addresses at which others reach the circle.
	BaseURLs func(*page.Request) linksui.BaseURLs
}

// BoxSettingsUpdater notes what the keeper of this box decides; *testEnv.Circle does.
type BoxSettingsUpdater interface {
	UpdateBoxSettings(ctx context.Context, by ident.AccountID, change func(*circlestate.BoxSettings)) error
}

// Pages are the pages. They are safe for concurrent use.
type Pages struct {
	Config
	FrontendDeps
	imageSem chan struct{} // has one for each photo in memory
}

// New returns the pages.
func New(cfg Config, deps FrontendDeps) *Pages {
	return &Pages{cfg, deps, make(chan struct{}, maxConcurrentImages)}
}

// Routes lists what people who are logged in may open, and send.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET /sites":               p.handler((*request).handleList),
		"GET /live/sites":          p.handler((*request).handleLiveList),
		"POST /sites/back":         p.handler((*request).handleRestoreSite),
		"GET /sites/new":           p.handler((*request).handleCreatePage),
		"POST /sites/new":          p.handler((*request).handleCreate),
		"GET /sites/new/{starter}": p.handler((*request).handleStarterImage),
		"POST /sites/drop":         p.handler((*request).handleCreateFromUpload),
		"GET /sites/left":          p.handler((*request).handleOrphansPage),
		"POST /sites/left":         p.handler((*request).handleResolveOrphan),
		"GET /box/sites":           p.handler((*request).handleBoxSitesPage),
		"POST /box/sites":          page.WithCommitTimeout(p.handler((*request).handleToggleSite)),

		"GET /site/{site}":        p.handler((*request).handleSite),
		"POST /site/{site}":       p.siteHandler((*siteRequest).handleOverviewAction),
		"POST /site/{site}/begin": p.siteHandler((*siteRequest).handleInitializeSite),
		"POST /site/{site}/drop":  p.siteHandler((*siteRequest).handleUploadVersion),
		"GET /site/{site}/pages":  p.siteHandler((*siteRequest).handleFileList),
		"POST /site/{site}/pages": p.siteHandler((*siteRequest).handleRemoveFile),
		"POST /site/{site}/back":  p.siteHandler((*siteRequest).handleRestoreFile),
		"GET /site/{site}/edit":   p.siteHandler((*siteRequest).handleEditPage),
		"GET /site/{site}/who":    p.siteHandler((*siteRequest).handleAudiencePage),
		"POST /site/{site}/who":   p.siteHandler((*siteRequest).handleSetAudience),
		"POST /site/{site}/link":  p.siteHandler((*siteRequest).handleRotateLink),
		"GET /site/{site}/more":   p.siteHandler((*siteRequest).handleSettingsPage),
		"POST /site/{site}/more":  p.siteHandler((*siteRequest).handleSettingsAction),

		"GET /site/{site}/entries":  p.siteHandler((*siteRequest).handleEntriesPage),
		"POST /site/{site}/entries": p.siteHandler((*siteRequest).handleRemoveEntries),
	}
}

// PublicRoutes lists what anybody may send: whose session has ended while they typed gets their text back.
func (p *Pages) PublicRoutes() map[string]page.Handler {
	return map[string]page.Handler{"POST /site/{site}/edit": p.handler((*request).handleSave)}
}

// request is one request to these pages.
type request struct {
	*Pages
	*page.Request
}

func (p *Pages) handler(fn func(*request) error) page.Handler {
	return func(q *page.Request) error { return fn(&request{p, q}) }
}

// siteRequest is a request of a maker about their site.
type siteRequest struct {
	*request
	site  site.Site
	fs    *space.FS
	draft draft.Publisher
}

// openSiteAsEditor returns space.ErrNotFound for all but its makers.
func (q *request) openSiteAsEditor(name string) (*siteRequest, error) {
	s, err := q.Sites.ByName(name)
	if err != nil {
		return nil, err
	}
	if !s.HasEditor(q.User.Account) {
		return nil, space.ErrNotFound
	}
	fs, err := q.Sites.EditorView(q.User.Account, s.Name)
	return &siteRequest{q, s, fs, draft.NewPublisher(fs)}, err
}

func (p *Pages) siteHandler(fn func(*siteRequest) error) page.Handler {
	return p.handler(func(q *request) error {
		siteReq, err := q.openSiteAsEditor(q.R.PathValue("site"))
		if errors.Is(err, space.ErrNotFound) {
			return q.renderSiteNotFound()
		}
		if err != nil {
			return err
		}
		return fn(siteReq)
	})
}

// renderSiteNotFound says the same for a site that never was and for one that is not the person's. Makers of one that has ended may bring it back.
func (q *request) renderSiteNotFound() error {
	if sp, err := q.Sites.LookupSpace(q.User.Account, q.R.PathValue("site"), circlestate.PermissionManage); err == nil && sp.DeletedAt != 0 {
		q.RedirectFlash("/sites", q.siteDeletedFlash(sp.Name, sp.Title))
		return nil
	}
	q.W.WriteHeader(http.StatusNotFound)
	return q.Render("message", page.Page{Title: q.Translate("sites.gone"), ActiveTab: "files", Body: page.Message{
		Title: q.Translate("sites.gone"), Text: q.Translate("sites.gone.text"), Link: "/sites", LinkText: q.Translate("sites.all")}})
}

// siteHeader is what all pages of one site have.
type siteHeader struct{ Name, Title, URL, UnavailableReason string }

func (q *siteRequest) newSiteHeader() siteHeader {
	return siteHeader{q.site.Name, q.site.Title, q.overviewURL(), q.unavailableReason(q.Sites.CheckCanCommit())}
}

func (q *siteRequest) overviewURL() string { return filesui.NewSiteLink(q.site).URL }

// renderSitePage answers with a page of the site; an empty heading is for its first one.
func (q *siteRequest) renderSitePage(name, heading string, f *page.Form, body any) error {
	title := q.site.Title
	if heading != "" {
		title = heading + ": " + title
	}
	return q.Render(name, page.Page{Title: title, ActiveTab: "files", Form: f, Body: body, ExtraStylesheet: stylesheet})
}

// userNames are what friends call people.
func (q *request) userNames() map[ident.AccountID]string {
	users, _ := q.Sites.Users() // a list without names is still a list
	return users.DisplayNames
}

// lookupUser returns the person of the circle whom a form names, and their name.
func (q *request) lookupUser(value string) (ident.AccountID, string, error) {
	users, err := q.Sites.Users()
	id := ident.AccountID(value)
	if err == nil && !slices.Contains(users.ActiveIDs, id) {
		err = space.ErrNotFound
	}
	return id, users.DisplayNames[id], err
}

// unavailableReason says why the circle decides nothing about sites just now; it is empty for any other error.
func (q *request) unavailableReason(err error) string {
	switch {
	case errors.Is(err, sharedspace.ErrPartitioned):
		return q.Translate("sites.apart")
	case errors.Is(err, space.ErrBoxOutdated):
		if boxes, _ := q.Files.DescribeOutdatedBoxes(q.Request); len(boxes) > 0 {
			return q.Translate("sites.old", "n", len(boxes), "boxes", q.Translator.JoinList(boxes))
		}
		return q.Translate("albums.old.soon")
	}
	return ""
}

// errorText says what was in the way, whatever it was.
func (q *request) errorText(err error) string {
	if reason := q.unavailableReason(err); reason != "" {
		return reason
	}
	return q.ErrorMessage(err)
}

// redirectWithResult leads on with a note, or back with what was in the way.
func (q *request) redirectWithResult(err error, back, next string, n page.Flash) error {
	switch {
	case err == nil:
		q.RedirectFlash(next, n)
	case q.unavailableReason(err) != "": // the page says why
		q.RedirectFlash(back, page.Flash{IsError: true, Text: q.Translate("sites.waits")})
	case errors.Is(q.R.Context().Err(), context.Canceled):
		return err
	default:
		q.RedirectFlash(back, page.Flash{IsError: true, Text: q.ErrorMessage(err)})
	}
	return nil
}
