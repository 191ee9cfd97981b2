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
	albums  album.Albums
	gallery *photosui.Pages

	covers  *recent.Reader[cover]
	tallies *recent.Reader[map[string]album.Tally]
	others  *recent.Reader[int]
	brought *recent.Reader[map[string][]string]
	errands errands
	making  sync.Mutex // is held while an album of an import is made: a form may come twice
}

// rightFor is how long a reading of an album is believed at a box that hears of no changes.
const rightFor = time.Second

// New returns the pages beside a gallery that has Albums and Talk; ran has a monotonic reading.
func New(g *photosui.Pages, ran func() time.Time) *Pages {
	return &Pages{
		albums: *g.Albums, gallery: g,
		covers:  recent.New[cover](ran, 2*rightFor, 4),
		tallies: recent.New[map[string]album.Tally](ran, rightFor, 4),
		others:  recent.New[int](ran, rightFor, 4),
		brought: recent.New[map[string][]string](ran, time.Minute, 10),
	}
}

// Routes lists what people who are logged in may open, and send.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET /albums":          p.handler((*request).shelf),
		"GET /live/albums":     p.handler((*request).liveShelf),
		"POST /albums/back":    p.handler((*request).bringBack),
		"GET /albums/show":     p.handler((*request).show),
		"POST /albums/show":    p.handler((*request).show),
		"POST /albums/keep":    p.handler((*request).keep),
		"GET /albums/brought":  p.handler((*request).broughtPage),
		"POST /albums/brought": p.handler((*request).makeBrought),
		"GET /albums/left":     p.handler((*request).orphanPage),
		"POST /albums/left":    p.handler((*request).answerOrphan),

		"GET /albums/{space}":         p.within((*inside).grid),
		"GET /live/albums/{space}":    p.handler((*request).liveGrid),
		"GET /albums/{space}/mine":    p.within((*inside).minePage),
		"POST /albums/{space}/mine":   p.within((*inside).addMine),
		"GET /albums/{space}/people":  p.within((*inside).peoplePage),
		"POST /albums/{space}/people": p.within((*inside).change),

		"POST /albums/{space}/add":           p.within(func(a *inside) error { return p.gallery.Files.Receive(a.Request, a.inbox()) }),
		"POST /albums/{space}/add/{path...}": p.within(func(a *inside) error { return p.gallery.Files.Begin(a.Request, a.inbox()) }),
		"POST /albums/{space}/added":         p.within(func(a *inside) error { return p.gallery.Files.Report(a.Request, a.inbox()) }),
	}
}

// request is one request to these pages.
type request struct {
	*Pages
	*page.Request
}

func (p *Pages) handler(fn func(*request) error) page.Handler {
	return func(q *page.Request) error { return fn(&request{p, q}) }
}

// inside is a request about one album.
type inside struct {
	*request
	album.Album
	fs *space.FS
}

func (q *request) enter(name string) (*inside, error) {
	a, err := q.albums.Named(q.Who.Account, name)
	if err != nil {
		return nil, err
	}
	fs, err := q.albums.View(q.Who.Account, name)
	return &inside{q, a, fs}, err
}

func (p *Pages) within(fn func(*inside) error) page.Handler {
	return p.handler(func(q *request) error {
		a, err := q.enter(q.R.PathValue("space"))
		if errors.Is(err, space.ErrNotFound) {
			return q.notThere()
		}
		if err != nil {
			return err
		}
		return fn(a)
	})
}

// notThere says the same for an album that never was and for one that is not the person's to see.
func (q *request) notThere() error {
	q.W.WriteHeader(space.Explain(space.ErrNotFound).Status)
	return q.Show("message", page.Page{Title: q.Say("album.gone"), Tab: "home", Body: page.Message{
		Title: q.Say("album.gone"), Text: q.Say("album.gone.text"), Link: "/albums", LinkText: q.Say("albums.all")}})
}

func (a *inside) home() string { return "/albums/" + a.Name }

// own returns the person's own files.
func (q *request) own() (*space.FS, error) {
	return q.gallery.Spaces.Space(q.R.Context(), q.Who.Account, q.Who.Name)
}

// hindrance says why albums cannot be made or changed: err is that of a try, or of album.Albums.Ready.
// It is empty for any other error.
func (q *request) hindrance(err error) string {
	switch {
	case errors.Is(err, sharedspace.ErrApart):
		return q.Say("albums.apart")
	case errors.Is(err, space.ErrOldBox):
		if boxes, _ := q.gallery.Files.OldBoxes(q.Request); len(boxes) > 0 {
			return q.Say("albums.old", "n", len(boxes), "boxes", q.Words.List(boxes))
		}
		return q.Say("albums.old.soon")
	case errors.Is(err, space.ErrTooMany):
		return q.Say("albums.many")
	}
	return ""
}

// done leads on with a note, or back with what was in the way.
func (q *request) done(err error, back, next string, n page.Note) error {
	if why := q.hindrance(err); why != "" {
		q.Tell(back, page.Note{Bad: true, Text: why})
		return nil
	}
	if err == nil {
		q.Tell(next, n)
	}
	return err
}
