// Package sitesui serves the pages on which users manage the circle's websites. The pages list the
// sites, create a site, and edit a site's draft, pages, audience and editors. Keepers also use them
// to disable a site on their box and to reassign sites that have no editor left. This package does
// not serve the sites themselves to visitors.
//
// All forms are idempotent: a form that is submitted twice takes effect once and shows the same
// result both times.
package sitesui

import (
	"context"
	"embed"
	"errors"
	"net/http"
	"slices"

	"redhen/appliance/circle"
	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/feature/files/filesui"
	"redhen/appliance/feature/sitehost/access"
	"redhen/appliance/feature/sitehost/hostnames"
	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/feature/websites/draft"
	"redhen/appliance/feature/websites/markdown"
	"redhen/appliance/feature/websites/render"
	"redhen/appliance/files/photolib"
	"redhen/appliance/files/space"
	"redhen/appliance/files/thumbnail"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/page/section"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Templates holds the templates and assets of the site management pages.
//
//go:embed templates fragments static
var Templates embed.FS

const stylesheetName = "sites.css"

// OrphansPath is the URL path at which keepers decide who takes over a site that has no editor
// left.
const OrphansPath = "/sites/left"

// Config holds the services that the box provides to these pages. All fields are required.
type Config struct {
	Sites           *site.Sites
	HostnameManager *hostnames.Manager
	Thumbnailer     *thumbnail.Generator
	PhotoLibrary    *photolib.Library
	DraftPreparer   *draft.Preparer // may be nil
	SiteRenderer    *render.Renderer
}

// FrontendDeps holds the dependencies that the rest of the web frontend provides. All fields are
// required.
type FrontendDeps struct {
	SiteAccessGate *access.Gate
	FilePages      *filesui.Pages
	SpaceOpener    filesui.SpaceOpener
	BoxSettings    *circle.Circle
	// WorkingDomain returns the public domain of the circle, or "" while it has none that works.
	WorkingDomain func() string
}

// Pages serves the site management pages. It is safe for concurrent use.
type Pages struct {
	Config
	FrontendDeps
	imageSem       chan struct{} // a semaphore with one token for each photo in memory
	markdownEditor *markdown.Editor
	// markdownEditorSem lets editor work on one page at a time. Clients that are not logged in share
	// anonymousMarkdownEditorSem instead, so that they cannot delay anyone else.
	markdownEditorSem, anonymousMarkdownEditorSem chan struct{}
}

// New returns the site management pages.
func New(cfg Config, deps FrontendDeps) *Pages {
	return &Pages{cfg, deps, make(chan struct{}, maxConcurrentImages), markdown.NewEditor(), make(chan struct{}, 1), make(chan struct{}, 1)}
}

// Routes returns the handlers and templates of the pages. Saving a page needs no login, so that a
// user whose session expired while typing gets the text back.
func (p *Pages) Routes() page.Routes {
	public := map[string]page.Handler{"POST /site/{site}/edit": p.handler((*request).handleSave)}
	return page.Routes{Templates: Templates, Cards: page.Cards{page.CardsKeeper: p.orphanCards}, Parts: page.Parts{page.SlotHomeLinks: p.homeParts, section.SlotLimits: p.boxSections}, Settings: p.settings, Sidebar: p.sidebarEntries, RemovalNotice: p.AccountClosureNotice, LoginOptional: public, Authenticated: map[string]page.Handler{
		"GET /sites":               p.handler((*request).handleList),
		"GET /live/sites":          p.handler((*request).handleLiveList),
		"POST /sites/back":         p.handler(page.WithForm((*request).handleRestoreSite)),
		"GET /sites/new":           p.handler((*request).handleCreatePage),
		"POST /sites/new":          p.handler(page.WithForm((*request).handleCreate)),
		"GET /sites/new/{starter}": p.handler((*request).handleStarterImage),
		"POST /sites/drop":         p.handler((*request).handleCreateFromUpload),

		"GET /site/{site}":        p.handler((*request).handleSite),
		"POST /site/{site}":       p.siteHandler(page.WithForm((*siteRequest).handleOverviewAction)),
		"POST /site/{site}/begin": p.siteHandler(page.WithForm((*siteRequest).handleInitializeSite)),
		"POST /site/{site}/drop":  p.siteHandler((*siteRequest).handleUploadVersion),
		"GET /site/{site}/pages":  p.siteHandler((*siteRequest).handleFileList),
		"POST /site/{site}/pages": p.siteHandler(page.WithForm((*siteRequest).handleRemoveFile)),
		"POST /site/{site}/back":  p.siteHandler(page.WithForm((*siteRequest).handleRestoreFile)),
		"GET /site/{site}/edit":   p.siteHandler((*siteRequest).handleEditPage),
		"GET /site/{site}/who":    p.siteHandler((*siteRequest).handleAudiencePage),
		"POST /site/{site}/who":   p.siteHandler(page.WithForm((*siteRequest).handleSetAudience)),
		"POST /site/{site}/link":  p.siteHandler(page.WithForm((*siteRequest).handleRotateSecretLink)),
		"GET /site/{site}/more":   p.siteHandler((*siteRequest).handleSettingsPage),
		"POST /site/{site}/more":  p.siteHandler(page.WithForm((*siteRequest).handleSettingsAction)),

		"POST /site/{site}/preview":        p.siteHandler((*siteRequest).handlePreview),
		"GET /site/{site}/asset/{path...}": p.siteHandler((*siteRequest).handlePreviewAsset),
		"POST /site/{site}/picture":        p.siteHandler((*siteRequest).handleUploadImage),
		"GET /site/{site}/photos":          p.siteHandler((*siteRequest).handlePhotoPicker),
		"POST /site/{site}/photos":         p.siteHandler(page.WithForm((*siteRequest).handleAddPhoto)),

		"GET /site/{site}/entries":  p.siteHandler((*siteRequest).handleAppEntriesPage),
		"POST /site/{site}/entries": p.siteHandler(page.WithForm((*siteRequest).handleRemoveAppEntries)),
	}, Keeper: map[string]page.Handler{
		"GET /sites/left":  p.handler((*request).handleOrphansPage),
		"POST /sites/left": p.handler(page.WithForm((*request).handleResolveOrphan)),
	}, BoxKeeper: map[string]page.Handler{
		"GET /box/sites":  section.RedirectTo(boxSitesPath),
		"POST /box/sites": page.WithCommitTimeout(p.handler(page.WithForm((*request).handleSetSiteDisabled))),
	}}
}

// request is one request to a site management page.
type request struct {
	*Pages
	*page.Request
}

func (p *Pages) handler(fn func(*request) error) page.Handler {
	return func(q *page.Request) error { return fn(&request{p, q}) }
}

// siteRequest is a request by an editor that concerns one of that editor's sites.
type siteRequest struct {
	*request
	site           site.Site
	spaceFS        *space.FS
	draftPublisher draft.Publisher
}

// openSiteAsEditor opens the named site for the requesting user. It returns [space.ErrNotFound]
// unless the user is an editor of the site.
func (q *request) openSiteAsEditor(name string) (*siteRequest, error) {
	s, err := q.Sites.ByName(name)
	if err != nil {
		return nil, err
	}
	if !s.HasEditor(q.UserSession.Account) {
		return nil, space.ErrNotFound
	}
	fs, err := q.Sites.EditorView(q.UserSession.Account, s.Name)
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

// renderSiteNotFound gives the same response for a site that never existed and for a site that the
// user does not edit. The editors of a deleted site are offered a button that restores it instead.
func (q *request) renderSiteNotFound() error {
	if sp, err := q.Sites.LookupSpace(q.UserSession.Account, q.R.PathValue("site"), circlestate.PermissionManage); err == nil && sp.DeletedAt != 0 {
		q.RedirectFlash("/sites", q.siteDeletedFlash(sp.Name, sp.Title))
		return nil
	}
	q.W.WriteHeader(http.StatusNotFound)
	return q.Render("message", page.Page{Title: q.Translate("sites.gone"), ActiveTab: "more", Body: page.Message{
		Title: q.Translate("sites.gone"), Text: q.Translate("sites.gone.text"), Link: "/sites", LinkText: q.Translate("sites.all")}})
}

// siteHeader is the template data that all pages of one site share.
type siteHeader struct{ Name, Title, URL, UnavailableReason string }

func (s *siteRequest) newSiteHeader() siteHeader {
	return siteHeader{s.site.Name, s.site.Title, s.overviewURL(), s.unavailableReason(s.Sites.CheckCanCommit())}
}

func (s *siteRequest) overviewURL() string { return newSiteLink(s.site).URL }

// renderSitePage renders a page about the site. The heading is empty for the overview page.
func (s *siteRequest) renderSitePage(name, heading string, f *page.Form, body any) error {
	title := s.site.Title
	if heading != "" {
		title = heading + ": " + title
	}
	return s.Render(name, page.Page{Title: title, ActiveTab: "more", Form: f, Body: body, ExtraStylesheet: stylesheetName})
}

// userNames returns the display names of users by account ID.
func (q *request) userNames() map[ident.AccountID]string {
	users, _ := q.Sites.Users() // on error, lists are shown without names
	return users.DisplayNames
}

// lookupUser returns the ID and display name of the user that a form value names. It returns
// [space.ErrNotFound] if that user is not in the circle.
func (q *request) lookupUser(value string) (ident.AccountID, string, error) {
	users, err := q.Sites.Users()
	id := ident.AccountID(value)
	if err == nil && !slices.Contains(users.ActiveIDs, id) {
		err = space.ErrNotFound
	}
	return id, users.DisplayNames[id], err
}

// unavailableReason explains why the circle cannot commit changes to sites at the moment, if err
// reports a partition or an outdated box. It returns "" for any other error.
func (q *request) unavailableReason(err error) string {
	switch {
	case errors.Is(err, sharedspace.ErrPartitioned):
		return q.WithTakeoverAdvice(q.TranslateWithLinks("sites.apart"))
	case errors.Is(err, space.ErrBoxOutdated):
		if boxes, _ := q.FilePages.DescribeOutdatedBoxes(q.Request); len(boxes) > 0 {
			return q.Translate("sites.old", "n", len(boxes), "boxes", q.Translator.JoinList(boxes))
		}
		return q.Translate("albums.old.soon")
	}
	return ""
}

// errorText returns a message for the user that explains any error.
func (q *request) errorText(err error) string {
	if reason := q.unavailableReason(err); reason != "" {
		return reason
	}
	return q.ErrorMessage(err)
}

// redirectWithResult redirects to next with the message n if err is nil. Otherwise it redirects to
// back with an error message.
func (q *request) redirectWithResult(err error, back, next string, n page.Flash) error {
	switch {
	case err == nil:
		q.RedirectFlash(next, n)
	case q.unavailableReason(err) != "": // a short message suffices, because the page at back explains why sites cannot be changed
		q.RedirectFlash(back, page.Flash{IsError: true, Text: q.Translate("sites.waits")})
	case errors.Is(q.R.Context().Err(), context.Canceled):
		return err
	default:
		q.RedirectFlash(back, page.Flash{IsError: true, Text: q.ErrorMessage(err)})
	}
	return nil
}
