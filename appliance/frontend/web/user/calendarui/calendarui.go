// Package calendarui is the pages of a person's calendar and contacts: the week, the address book,
// and bringing in what another service exported. They only show; apps change what is there.
package calendarui

import (
	"context"
	"embed"
	"errors"
	"net/url"
	"path"

	"redhen/appliance/feature/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
)

// Templates are the pages.
//
//go:embed templates
var Templates embed.FS

const stylesheet = "agenda.css"

// SpaceOpener finds the spaces that an account may see.
type SpaceOpener interface {
	// Space returns the account's view of one; its own has its login name.
	Space(ctx context.Context, account ident.AccountID, name string) (*space.FS, error)
}

// Pages are the pages. All fields are needed.
type Pages struct {
	Spaces    SpaceOpener
	Organizer *organizer.Organizer
}

// Routes lists what people who are logged in may open, and send.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET /calendar":    p.wrapHandler((*organizerRequest).handleWeekPage),
		"GET /contacts":    p.wrapHandler((*organizerRequest).handleContactsPage),
		"GET /import":      p.wrapHandler((*organizerRequest).handleImportPage),
		"POST /import":     p.wrapHandler((*organizerRequest).handleImport),
		"GET /import/{id}": p.wrapHandler((*organizerRequest).handleImportResultPage),
	}
}

// organizerRequest is one request to these pages, with the files of whoever asks.
type organizerRequest struct {
	*Pages
	*page.Request
	userFiles *space.FS
}

func (p *Pages) wrapHandler(fn func(*organizerRequest) error) page.Handler {
	return func(q *page.Request) error {
		files, err := p.Spaces.Space(q.R.Context(), q.User.Account, q.User.LoginName)
		if err != nil {
			return err
		}
		return fn(&organizerRequest{p, q, files})
	}
}

// listCollections returns the calendars or address books. The organizer would make the first one:
// whoever only looks finds no new folder among their files.
func (q *organizerRequest) listCollections(kind organizer.CollectionKind) ([]organizer.Collection, error) {
	if _, err := q.userFiles.Stat(q.R.Context(), "/"+string(kind)); errors.Is(err, space.ErrNotFound) {
		return nil, nil
	}
	return q.Organizer.Collections(q.R.Context(), q.userFiles, kind)
}

// displayTitle is the title of a collection; that which everybody has at first is one word in all languages.
func (q *organizerRequest) displayTitle(title string) string {
	if title == organizer.DefaultCollectionName {
		return q.Translate("agenda.personal")
	}
	return title
}

// filePageURL is the page of a file, with its older versions.
func (q *organizerRequest) filePageURL(filePath string) string {
	u := url.URL{Path: path.Join("/files", q.User.LoginName, filePath)}
	return u.EscapedPath()
}
