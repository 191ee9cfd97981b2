// Package sharedui serves the Shared tab: an overview of a user's activity, albums, shared folders,
// calendars, address books, links and photo requests, the lists of all activity and of all shared
// folders, and the settings of the daily email. Package web authenticates the requests.
package sharedui

import (
	"embed"

	"redhen/appliance/feature/files/filesui"
	"redhen/appliance/feature/photos/photosui"
	"redhen/appliance/feature/sharing/activity"
	"redhen/appliance/feature/sharing/activity/dailymail"
	"redhen/appliance/feature/sharing/albumsui"
	"redhen/appliance/feature/sharing/linksui"
	"redhen/appliance/frontend/page"
)

//go:embed templates fragments static
var templates embed.FS

// The numbers of items that the overview shows of each kind.
const (
	maxOverviewNewestEntries   = 4
	maxOverviewActivityEntries = 5 // the newest entries and older unread ones together
	maxOverviewAlbums          = 8
	maxOverviewFolders         = 20
	maxOverviewLinks           = 5
)

// Pages serves the pages of the Shared tab. It is safe for concurrent use.
type Pages struct {
	Activity   *activity.Service
	AlbumPages *albumsui.Pages
	PhotoPages *photosui.Pages
	// LinkPages and DailyMail are nil on a box that has lost its key.
	LinkPages *linksui.Pages
	DailyMail *dailymail.Mailer
	// ListCollections returns the calendars and address books that the current user shares or has
	// received. It may be nil.
	ListCollections func(*page.Request) []CollectionRow
}

// CollectionRow describes a shared calendar or address book in the user's language.
type CollectionRow struct {
	Title, SharingText, URL string
	Icon                    string // a name that the template "icon-nav" knows
}

// Routes returns the handlers and templates of the pages.
func (p *Pages) Routes() page.Routes {
	handlers := map[string]page.Handler{
		"GET /shared":                      p.handleOverview,
		"GET /shared/activity":             p.handleActivity,
		"GET " + filesui.SharedFoldersPath: p.handleFolders,
	}
	routes := page.Routes{Templates: templates, HasUnread: p.hasUnread, Authenticated: handlers}
	if p.DailyMail != nil {
		handlers["GET "+emailPath] = p.handleEmailPage
		handlers["POST "+emailPath] = page.WithCommitTimeout(page.WithForm(p.handleEmailChange))
		routes.Settings = p.emailSettings
		routes.Parts = page.Parts{page.SlotNotifications: p.emailParts}
	}
	return routes
}

// hasUnread reports whether the current user has unread activity. It never waits for a space.
func (p *Pages) hasUnread(q *page.Request) bool { return p.Activity.HasUnread(q.UserSession.Account) }

// overviewBody is the template data of the Shared tab's first page.
type overviewBody struct {
	Activity    activityList
	Albums      albumsui.Overview
	Links       linksui.Overview
	Collections []CollectionRow
	Libraries   []photosui.SourceRow
	Partners    []string // the users with whom the user shares their library
}

// IsEmpty reports whether the user has nothing to list.
func (b overviewBody) IsEmpty() bool {
	return len(b.Albums.Albums)+len(b.Albums.Folders)+len(b.Links.Links)+len(b.Links.PhotoRequests)+len(b.Collections)+len(b.Libraries)+len(b.Partners) == 0
}

func (p *Pages) handleOverview(q *page.Request) (err error) {
	var b overviewBody
	if p.ListCollections != nil {
		b.Collections = p.ListCollections(q)
	}
	if b.Albums, err = p.AlbumPages.Overview(q, maxOverviewAlbums, maxOverviewFolders); err != nil {
		return err
	}
	if b.Libraries, err = p.PhotoPages.SharedLibraries(q); err != nil {
		return err
	}
	if b.Partners, err = p.PhotoPages.PartnerNames(q); err != nil {
		return err
	}
	if p.LinkPages != nil {
		if b.Links, err = p.LinkPages.Overview(q, maxOverviewLinks); err != nil {
			return err
		}
	}
	if b.Activity, err = p.listActivityAndMarkRead(q, maxOverviewActivityEntries, previewEntries); err != nil {
		return err
	}
	return q.Render("shared", page.Page{Title: q.Translate("sharedtab.title"), ActiveTab: "shared", Body: b, IsWide: true, ExtraStylesheet: "shared.css"})
}

func (p *Pages) handleFolders(q *page.Request) error {
	body, err := p.AlbumPages.FolderPage(q)
	if err != nil {
		return err
	}
	return q.Render("shared-folders", page.Page{Title: q.Translate("sharedtab.folders"), ActiveTab: "shared", Body: body, ExtraStylesheet: "shared.css"})
}
