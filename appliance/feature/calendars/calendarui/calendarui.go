// Package calendarui serves a user's calendar and contacts: the month and week views, the list
// of contacts, the forms that add and edit events and contacts, the settings and sharing of each
// collection (a calendar or an address book), and import and export.
package calendarui

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"net/url"
	"path"
	"slices"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
)

// Templates holds the templates and assets of this package.
//
//go:embed templates fragments static
var Templates embed.FS

const stylesheet = "agenda.css"

// SpaceOpener opens the spaces (trees of files) that an account may see.
type SpaceOpener interface {
	// Space returns the account's view of the named space. A user's personal space is named after
	// their login.
	Space(ctx context.Context, account ident.AccountID, name string) (*space.FS, error)
}

// Pages serves the calendar, contacts and import pages.
type Pages struct {
	SpaceOpener SpaceOpener
	Organizer   *organizer.Organizer
	// LinkManager may be nil, which turns off subscription links.
	LinkManager *sharelink.Manager
	// WorkingPublicDomain returns the public domain of the circle, or "" while it has none that
	// works. It is required if LinkManager is set.
	WorkingPublicDomain func() string
}

// Routes returns the handlers and templates of the pages.
func (p *Pages) Routes() page.Routes {
	return page.Routes{Templates: Templates, Authenticated: map[string]page.Handler{
		"GET /calendar":          p.wrapHandler((*organizerRequest).handleCalendarPage),
		"GET /calendar/new":      p.wrapHandler((*organizerRequest).handleNewEventPage),
		"POST /calendar/new":     p.wrapHandler(page.WithForm((*organizerRequest).handleCreateEvent)),
		"GET /calendar/event":    p.wrapHandler((*organizerRequest).handleEventPage),
		"POST /calendar/event":   p.wrapHandler(page.WithForm((*organizerRequest).handleSaveEvent)),
		"POST /calendar/delete":  p.wrapHandler(page.WithForm((*organizerRequest).handleDeleteEvent)),
		"POST /calendar/restore": p.wrapHandler(page.WithForm((*organizerRequest).handleRestoreEvent)),
		"POST /calendar/undo":    p.wrapHandler(page.WithForm((*organizerRequest).handleUndoEventChange)),
		"GET /contacts":          p.wrapHandler((*organizerRequest).handleContactsPage),
		"GET /contacts/new":      p.wrapHandler((*organizerRequest).handleNewContactPage),
		"POST /contacts/new":     p.wrapHandler(withContactForm((*organizerRequest).handleCreateContact)),
		"GET /contacts/edit":     p.wrapHandler((*organizerRequest).handleContactPage),
		"POST /contacts/edit":    p.wrapHandler(withContactForm((*organizerRequest).handleSaveContact)),
		"POST /contacts/delete":  p.wrapHandler(page.WithForm((*organizerRequest).handleDeleteContact)),
		"POST /contacts/restore": p.wrapHandler(page.WithForm((*organizerRequest).handleRestoreContact)),
		"GET /import":            p.wrapHandler((*organizerRequest).handleImportPage),
		"POST /import/undo":      p.wrapHandler((*organizerRequest).handleUndoImport),
		"POST /import":           p.wrapHandler((*organizerRequest).handleImport),
		"GET /import/{id}":       p.wrapHandler((*organizerRequest).handleImportResultPage),

		"GET /contacts/import":       p.wrapHandler((*organizerRequest).handleImportPage),
		"POST /contacts/import/undo": p.wrapHandler((*organizerRequest).handleUndoImport),
		"POST /contacts/import":      p.wrapHandler((*organizerRequest).handleImport),
		"GET /contacts/import/{id}":  p.wrapHandler((*organizerRequest).handleImportResultPage),

		"GET /calendar/create":    p.sectionHandler(calendarSection, (*organizerRequest).handleNewCollectionPage),
		"POST /calendar/create":   p.sectionForm(calendarSection, (*organizerRequest).handleCreateCollection),
		"POST /calendar/undelete": p.sectionForm(calendarSection, (*organizerRequest).handleRestoreCollection),
		"GET /calendar/settings":  p.collectionHandler(calendarSection, (*collectionRequest).handleSettingsPage),
		"POST /calendar/settings": p.collectionHandler(calendarSection, page.WithForm((*collectionRequest).handleSettingsChange)),
		"GET /calendar/export":    p.collectionHandler(calendarSection, (*collectionRequest).handleExport),

		"GET /contacts/create":    p.sectionHandler(contactsSection, (*organizerRequest).handleNewCollectionPage),
		"POST /contacts/create":   p.sectionForm(contactsSection, (*organizerRequest).handleCreateCollection),
		"POST /contacts/undelete": p.sectionForm(contactsSection, (*organizerRequest).handleRestoreCollection),
		"GET /contacts/settings":  p.collectionHandler(contactsSection, (*collectionRequest).handleSettingsPage),
		"POST /contacts/settings": p.collectionHandler(contactsSection, page.WithForm((*collectionRequest).handleSettingsChange)),
		"GET /contacts/export":    p.collectionHandler(contactsSection, (*collectionRequest).handleExport),
	}}
}

// organizerRequest is one request to these pages, together with the current user's own files.
type organizerRequest struct {
	*Pages
	*page.Request
	userFiles *space.FS
	query     url.Values
	// hasSeveralCalendars makes the month and week views name the calendar of each event.
	hasSeveralCalendars bool
}

func (p *Pages) wrapHandler(fn func(*organizerRequest) error) page.Handler {
	return func(q *page.Request) error {
		files, err := p.SpaceOpener.Space(q.R.Context(), q.UserSession.Account, q.UserSession.LoginName)
		if err != nil {
			return err
		}
		or := &organizerRequest{Pages: p, Request: q, userFiles: files, query: q.R.URL.Query()}
		switch err := fn(or); {
		case errors.Is(err, errViewOnly):
			or.RedirectFlash(or.returnURL(), page.Flash{Text: or.Translate("event.view-only"), IsError: true})
		case errors.Is(err, errBookViewOnly):
			or.RedirectFlash("/contacts", page.Flash{Text: or.Translate("contact.view-only"), IsError: true})
		default:
			return err
		}
		return nil
	}
}

func (p *Pages) sectionHandler(s section, fn func(*organizerRequest, section) error) page.Handler {
	return p.wrapHandler(func(or *organizerRequest) error { return fn(or, s) })
}

// sectionForm is like sectionHandler for a function that handles a form.
func (p *Pages) sectionForm(s section, fn func(*organizerRequest, section, *page.Form) error) page.Handler {
	return p.wrapHandler(page.WithForm(func(or *organizerRequest, f *page.Form) error { return fn(or, s, f) }))
}

// listCollections returns the user's calendars or address books, and those shared with the user. It
// creates no default collection, because viewing a page must not add a folder to the user's files.
func (or *organizerRequest) listCollections(kind organizer.CollectionKind) ([]organizer.Collection, error) {
	return or.Organizer.ListCollections(or.R.Context(), or.userFiles, kind)
}

// findCollection returns the named entry of listCollections, or [space.ErrNotFound].
func (or *organizerRequest) findCollection(kind organizer.CollectionKind, name string) (organizer.Collection, error) {
	all, err := or.listCollections(kind)
	if i := slices.IndexFunc(all, func(c organizer.Collection) bool { return c.Name == name }); i >= 0 {
		return all[i], nil
	}
	return organizer.Collection{}, cmp.Or(err, space.ErrNotFound)
}

// displayTitle returns the title to show for a calendar or address book. The default calendar and
// address book have the same stored title in all languages, so that title is translated here.
func (or *organizerRequest) displayTitle(title string) string {
	if title == organizer.DefaultCollectionName {
		return or.Translate("agenda.personal")
	}
	return title
}

// filePageURL returns the URL of a file's page, which also lists its older versions. It returns ""
// for an empty path, which stands for a file of another user.
func (or *organizerRequest) filePageURL(filePath string) string {
	if filePath == "" {
		return ""
	}
	u := url.URL{Path: path.Join("/files", or.UserSession.LoginName, filePath)}
	return u.EscapedPath()
}
