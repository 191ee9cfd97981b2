// Package photosui is the pages of people's photos: all of them by month, one on the whole screen,
// adding some, and duplicates. Package web has checked who asks.
//
// Any other page can show photos in the same rows. Its handler asks for a Glance, and its
// template has "photo-needs" once, and then some of:
//
//	{{template "photo-months" .Months}}   rows below the names of their months
//	{{template "photo-strip" .Week}}      one row that is moved sideways
//	{{template "photo-add"}}              the form "Add photos"; once, and beside no other upload
package photosui

import (
	"cmp"
	"embed"
	"net/url"

	"redhen/appliance/feature/album"
	"redhen/appliance/feature/photos"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/user/filesui"
)

// Templates are the pages.
//
//go:embed templates
var Templates embed.FS

// Pages are the pages; all fields but the last two are needed. They are safe for concurrent use.
type Pages struct {
	Library *photos.Library
	Spaces  filesui.Spaces
	// Files takes the uploads and packs the zips.
	Files *filesui.Pages
	// Albums and Talk are nil where people have their own photos alone.
	Albums *album.Albums
	Talk   *album.Talk
}

// Routes lists what people who are logged in may open, and send.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET /photos":            p.handler((*view).grid),
		"POST /photos/several":   p.handler((*view).several),
		"GET /photos/duplicates": p.handler((*view).duplicates),

		"GET /photo/{space}/{path...}":      p.handler((*view).photo),
		"POST /photo/{space}/{path...}":     p.handler((*view).change),
		"GET /live/photo/{space}/{path...}": p.handler((*view).liveTalk),
		"GET /print/{space}/{path...}":      p.handler((*view).print),
		"POST /print/{space}/{path...}":     p.handler((*view).offer),
		"GET /screen/{space}/{path...}":     p.handler((*view).screen),

		"POST /photos/add":           func(q *page.Request) error { return p.Files.Receive(q, inbox(q)) },
		"POST /photos/add/{path...}": func(q *page.Request) error { return p.Files.Begin(q, inbox(q)) },
		"POST /photos/added":         func(q *page.Request) error { return p.Files.Report(q, inbox(q)) },
		"POST /photos/drawn/{id}":    p.handler((*view).drawn),
	}
}

// view is one request, and the space that it is about as the person may see it.
type view struct {
	*Pages
	*page.Request
	space string
	path  string // clean
	fs    *space.FS
	album *album.Album // nil: the photos are the person's own
	query string       // what is searched for; links keep it
}

func (p *Pages) handler(fn func(*view) error) page.Handler {
	return func(q *page.Request) error {
		v, err := p.view(q, cmp.Or(q.R.PathValue("space"), q.R.URL.Query().Get("space"), q.Who.Name))
		if err != nil {
			return err
		}
		if v.path, err = space.Clean("/" + q.R.PathValue("path")); err != nil {
			return err
		}
		v.query = searched(q.R.URL.Query().Get("q"))
		return fn(v)
	}
}

func (p *Pages) view(q *page.Request, name string) (*view, error) {
	fs, err := p.Spaces.Space(q.R.Context(), q.Who.Account, name)
	if err != nil {
		return nil, err
	}
	a, err := p.Files.Album(q, name)
	return &view{Pages: p, Request: q, space: name, fs: fs, album: a}, err
}

// home is the address of the page that has all photos of the space.
func (v *view) home() string {
	if v.album != nil {
		return "/albums/" + v.space
	}
	return "/photos"
}

func (v *view) order() (*photos.Order, error) { return v.Library.Order(v.R.Context(), v.fs) }

// urlOf is the address of a clean path below a door, such as "/photo".
func (v *view) urlOf(door, path string) string {
	u := url.URL{Path: door + "/" + v.space + path}
	return u.EscapedPath()
}

// within returns an address that asks for pairs of name and value, and keeps the search.
func (v *view) within(address string, pairs ...string) string {
	if len(pairs) == 0 && v.query == "" {
		return address
	}
	asked := url.Values{}
	for i := 0; i+1 < len(pairs); i += 2 {
		asked.Set(pairs[i], pairs[i+1])
	}
	if v.query != "" {
		asked.Set("q", v.query)
	}
	return address + "?" + asked.Encode()
}
