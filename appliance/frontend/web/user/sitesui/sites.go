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

const style = "sites.css"

// LeftPath is where keepers say who takes over a site.
const LeftPath = "/sites/left"

// Config is what the box gives the pages. All of it is needed.
type Config struct {
	Sites    *site.Sites
	Hosts    *hostnames.Hosts
	Previews *thumbnail.Maker
}

// Beside is what the other pages give them. All of it is needed.
type Beside struct {
	Gate   *access.Gate
	Files  *filesui.Pages
	Spaces filesui.Spaces
	Keeper Keeper
	// Doors are the starts of addresses at which others reach the circle.
	Doors func(*page.Request) linksui.Doors
}

// Keeper notes what the keeper of this box decides; *circle.Circle does.
type Keeper interface {
	Wish(ctx context.Context, by ident.AccountID, change func(*circlestate.BoxSettings)) error
}

// Pages are the pages. They are safe for concurrent use.
type Pages struct {
	Config
	Beside
	photos chan struct{} // has one for each photo in memory
}

// New returns the pages.
func New(cfg Config, beside Beside) *Pages {
	return &Pages{cfg, beside, make(chan struct{}, picturesAtOnce)}
}

// Routes lists what people who are logged in may open, and send.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET /sites":               p.handler((*request).list),
		"GET /live/sites":          p.handler((*request).liveList),
		"POST /sites/back":         p.handler((*request).bringBack),
		"GET /sites/new":           p.handler((*request).newPage),
		"POST /sites/new":          p.handler((*request).make),
		"GET /sites/new/{starter}": p.handler((*request).starterPicture),
		"POST /sites/drop":         p.handler((*request).makeOfDrop),
		"GET /sites/left":          p.handler((*request).leftPage),
		"POST /sites/left":         p.handler((*request).handOver),
		"GET /box/sites":           p.handler((*request).boxPage),
		"POST /box/sites":          page.Deciding(p.handler((*request).switchSite)),

		"GET /site/{site}":        p.handler((*request).open),
		"POST /site/{site}":       p.within((*inside).step),
		"POST /site/{site}/begin": p.within((*inside).begin),
		"POST /site/{site}/drop":  p.within((*inside).newVersion),
		"GET /site/{site}/pages":  p.within((*inside).pagesPage),
		"POST /site/{site}/pages": p.within((*inside).removeFile),
		"POST /site/{site}/back":  p.within((*inside).putBack),
		"GET /site/{site}/edit":   p.within((*inside).editPage),
		"GET /site/{site}/who":    p.within((*inside).whoPage),
		"POST /site/{site}/who":   p.within((*inside).showTo),
		"POST /site/{site}/link":  p.within((*inside).anotherLink),
		"GET /site/{site}/more":   p.within((*inside).morePage),
		"POST /site/{site}/more":  p.within((*inside).change),

		"GET /site/{site}/entries":  p.within((*inside).entriesPage),
		"POST /site/{site}/entries": p.within((*inside).removeEntries),
	}
}

// Open lists what anybody may send: whose session has ended while they typed gets their text back.
func (p *Pages) Open() map[string]page.Handler {
	return map[string]page.Handler{"POST /site/{site}/edit": p.handler((*request).save)}
}

// request is one request to these pages.
type request struct {
	*Pages
	*page.Request
}

func (p *Pages) handler(fn func(*request) error) page.Handler {
	return func(q *page.Request) error { return fn(&request{p, q}) }
}

// inside is a request of a maker about their site.
type inside struct {
	*request
	site  site.Site
	fs    *space.FS
	draft draft.Draft
}

// enter returns space.ErrNotFound for all but its makers.
func (q *request) enter(name string) (*inside, error) {
	s, err := q.Sites.Named(name)
	if err != nil {
		return nil, err
	}
	if !s.MadeBy(q.Who.Account) {
		return nil, space.ErrNotFound
	}
	fs, err := q.Sites.View(q.Who.Account, s.Name)
	return &inside{q, s, fs, draft.Of(fs)}, err
}

func (p *Pages) within(fn func(*inside) error) page.Handler {
	return p.handler(func(q *request) error {
		in, err := q.enter(q.R.PathValue("site"))
		if errors.Is(err, space.ErrNotFound) {
			return q.notThere()
		}
		if err != nil {
			return err
		}
		return fn(in)
	})
}

// notThere says the same for a site that never was and for one that is not the person's. Makers of one that has ended may bring it back.
func (q *request) notThere() error {
	if sp, err := q.Sites.Record(q.Who.Account, q.R.PathValue("site"), circlestate.Care); err == nil && sp.Ended != 0 {
		q.Tell("/sites", q.endedNote(sp.Name, sp.Title))
		return nil
	}
	q.W.WriteHeader(http.StatusNotFound)
	return q.Show("message", page.Page{Title: q.Say("sites.gone"), Tab: "files", Body: page.Message{
		Title: q.Say("sites.gone"), Text: q.Say("sites.gone.text"), Link: "/sites", LinkText: q.Say("sites.all")}})
}

// about is what all pages of one site have.
type about struct{ Name, Title, URL, Hindrance string }

func (q *inside) about() about {
	return about{q.site.Name, q.site.Title, q.home(), q.hindrance(q.Sites.Ready())}
}

func (q *inside) home() string { return filesui.LinkToSite(q.site).URL }

// show answers with a page of the site; an empty heading is for its first one.
func (q *inside) show(name, heading string, f *page.Form, body any) error {
	title := q.site.Title
	if heading != "" {
		title = heading + ": " + title
	}
	return q.Show(name, page.Page{Title: title, Tab: "files", Form: f, Body: body, Style: style})
}

// names are what friends call people.
func (q *request) names() map[ident.AccountID]string {
	people, _ := q.Sites.People() // a list without names is still a list
	return people.Names
}

// somebody returns the person of the circle whom a form names, and their name.
func (q *request) somebody(value string) (ident.AccountID, string, error) {
	people, err := q.Sites.People()
	id := ident.AccountID(value)
	if err == nil && !slices.Contains(people.Here, id) {
		err = space.ErrNotFound
	}
	return id, people.Names[id], err
}

// hindrance says why the circle decides nothing about sites just now; it is empty for any other error.
func (q *request) hindrance(err error) string {
	switch {
	case errors.Is(err, sharedspace.ErrApart):
		return q.Say("sites.apart")
	case errors.Is(err, space.ErrOldBox):
		if boxes, _ := q.Files.OldBoxes(q.Request); len(boxes) > 0 {
			return q.Say("sites.old", "n", len(boxes), "boxes", q.Words.List(boxes))
		}
		return q.Say("albums.old.soon")
	}
	return ""
}

// why says what was in the way, whatever it was.
func (q *request) why(err error) string {
	if why := q.hindrance(err); why != "" {
		return why
	}
	return q.Why(err)
}

// done leads on with a note, or back with what was in the way.
func (q *request) done(err error, back, next string, n page.Note) error {
	switch {
	case err == nil:
		q.Tell(next, n)
	case q.hindrance(err) != "": // the page says why
		q.Tell(back, page.Note{Bad: true, Text: q.Say("sites.waits")})
	case errors.Is(q.R.Context().Err(), context.Canceled):
		return err
	default:
		q.Tell(back, page.Note{Bad: true, Text: q.Why(err)})
	}
	return nil
}
