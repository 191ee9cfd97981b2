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

const style = "agenda.css"

// Spaces finds the spaces that an account may see.
type Spaces interface {
	// Space returns the account's view of one; its own has its login name.
	Space(ctx context.Context, account ident.AccountID, name string) (*space.FS, error)
}

// Pages are the pages. All fields are needed.
type Pages struct {
	Spaces    Spaces
	Organizer *organizer.Organizer
}

// Routes lists what people who are logged in may open, and send.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET /calendar":    p.handler((*request).weekPage),
		"GET /contacts":    p.handler((*request).contactsPage),
		"GET /import":      p.handler((*request).importPage),
		"POST /import":     p.handler((*request).bringIn),
		"GET /import/{id}": p.handler((*request).resultPage),
	}
}

// request is one request to these pages, with the files of whoever asks.
type request struct {
	*Pages
	*page.Request
	files *space.FS
}

func (p *Pages) handler(fn func(*request) error) page.Handler {
	return func(q *page.Request) error {
		files, err := p.Spaces.Space(q.R.Context(), q.Who.Account, q.Who.Name)
		if err != nil {
			return err
		}
		return fn(&request{p, q, files})
	}
}

// collections returns the calendars or address books. The organizer would make the first one:
// whoever only looks finds no new folder among their files.
func (q *request) collections(kind organizer.Kind) ([]organizer.Collection, error) {
	if _, err := q.files.Stat(q.R.Context(), "/"+string(kind)); errors.Is(err, space.ErrNotFound) {
		return nil, nil
	}
	return q.Organizer.Collections(q.R.Context(), q.files, kind)
}

// called is the title of a collection; that which everybody has at first is one word in all languages.
func (q *request) called(title string) string {
	if title == organizer.Personal {
		return q.Say("agenda.personal")
	}
	return title
}

// fileURL is the page of a file, with its older versions.
func (q *request) fileURL(at string) string {
	u := url.URL{Path: path.Join("/files", q.Who.Name, at)}
	return u.EscapedPath()
}
