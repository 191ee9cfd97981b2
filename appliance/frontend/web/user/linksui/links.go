// Package linksui is the pages on which people make links, hand them on and end them, and ask for
// the photos of their guests. Package web has checked who asks.
package linksui

import (
	"cmp"
	"context"
	"embed"
	"encoding/hex"
	"errors"
	"html/template"
	"time"

	"redhen/appliance/feature/album"
	"redhen/appliance/feature/sharelink"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/user/guestui"
	"redhen/provision/qr"
	"redhen/provision/text/collation"
)

// Templates are the pages.
//
//go:embed templates
var Templates embed.FS

// Doors are the beginnings of addresses at which the circle answers; each is empty where there is none.
type Doors struct {
	// World works from everywhere, Houses on the Wi-Fi of any house, Here on that of this one.
	World, Houses, Here string
}

// Pages are the pages; all fields are needed. They are safe for concurrent use.
type Pages struct {
	Links  *sharelink.Links
	Albums album.Albums
	Doors  func(*page.Request) Doors
	// OldBoxes names those that must be updated first, each with whom to ask.
	OldBoxes func(*page.Request) ([]string, error)
}

// Routes lists what people who are logged in may open, and send.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET /links":            p.handler((*view).list),
		"GET /links/new":        p.handler((*view).newPage),
		"POST /links/new":       p.handler((*view).make),
		"GET /links/ask":        p.handler((*view).askPage),
		"POST /links/ask":       p.handler((*view).ask),
		"GET /links/{id}":       p.handler((*view).one),
		"POST /links/{id}":      p.handler((*view).change),
		"POST /links/{id}/end":  p.handler((*view).end),
		"GET /links/{id}/cards": p.handler((*view).cards),
	}
}

// view is one request.
type view struct {
	*Pages
	*page.Request
}

func (p *Pages) handler(fn func(*view) error) page.Handler {
	return func(q *page.Request) error {
		err := fn(&view{p, q})
		if errors.Is(err, sharelink.ErrEnded) {
			q.Tell("/links", page.Note{Text: q.Say("links.gone")})
			return nil
		}
		return err
	}
}

func (v *view) show(name, title string, f *page.Form, body any) error {
	return v.Show(name, page.Page{Title: title, Tab: "home", Form: f, Body: body, Style: "links.css"})
}

func urlOf(h sharelink.Hash) string { return "/links/" + hex.EncodeToString(h[:]) }

// hash is that of the address; zero for nonsense.
func (v *view) hash() (h sharelink.Hash) {
	if b, err := hex.DecodeString(v.R.PathValue("id")); err == nil && len(b) == len(h) {
		copy(h[:], b)
	}
	return h
}

// line is a link as people read it.
type line struct {
	Title, URL string
	Facts      []string
	Open       bool
	Ending     bool
}

// thingFor is how long all names of a page may take that have to come from other houses.
const thingFor = 3 * time.Second

func (v *view) line(ctx context.Context, k sharelink.Link) line {
	thing, err := v.Links.Thing(ctx, k)
	l := line{Title: collation.Shown(cmp.Or(thing.Name, k.Album, v.Say("links.something"))), URL: urlOf(k.Hash), Ending: k.Ending}
	until := v.Words.LongDate(time.UnixMilli(k.Until).In(v.Now().Location()))
	switch {
	case k.Ending:
		l.Facts = []string{v.Say("links.ending")}
		return l
	case v.Links.Over(k):
		l.Facts = []string{v.Say("links.over", "day", until)}
	case errors.Is(err, space.ErrNotFound):
		l.Facts = []string{v.Say("links.removed")}
	case k.Until == 0:
		l.Open, l.Facts = true, []string{v.Say("links.forever")}
	default:
		l.Open, l.Facts = true, []string{v.Say("links.until", "day", until)}
	}
	for _, fact := range []struct {
		is  bool
		key string
	}{{k.Send, "links.takes"}, {len(k.Password) > 0, "links.locked"}, {k.Places, "links.placed"}, {k.By != v.Who.Account, "links.by"}} {
		if fact.is {
			l.Facts = append(l.Facts, v.Say(fact.key, "name", k.MakerName))
		}
	}
	return l
}

type listBody struct {
	Lines []line
	Rests bool
	Doors Doors
}

func (v *view) list() error {
	all, err := v.Links.Of(v.Who.Account)
	if err != nil {
		return err
	}
	b := listBody{Doors: v.Doors(v.Request), Rests: len(all) > 0 && v.Links.Rests(v.R.Context())}
	ctx, end := context.WithTimeout(v.R.Context(), thingFor)
	defer end()
	for _, k := range all {
		b.Lines = append(b.Lines, v.line(ctx, k))
	}
	return v.show("links", v.Say("links.title"), nil, b)
}

// oneBody is a link with its address.
type oneBody struct {
	line
	Terms terms
	Album string // the page of its album
	Maker string
	// Address is empty where this box cannot tell it.
	Address string
	QR      template.HTML
	// Home: it opens on the Wi-Fi of the houses alone; Only names the house, if of one. Other is one more to try at House.
	Home         bool
	Only         string
	Other, House string
	Rests        bool
}

func (v *view) describe() (b oneBody, err error) {
	k, err := v.Links.Get(v.Who.Account, v.hash())
	if err != nil {
		return b, err
	}
	ctx, end := context.WithTimeout(v.R.Context(), thingFor)
	defer end()
	b = oneBody{line: v.line(ctx, k), Terms: v.termsOf(k), Maker: k.MakerName, House: v.ThisBox().House, Rests: v.Links.Rests(v.R.Context())}
	if k.Album != "" && k.Whole() {
		b.Album = "/albums/" + k.SpaceName
	}
	key, known := v.Links.Key(k)
	doors := v.Doors(v.Request)
	if !known || !b.Open {
		return b, nil
	}
	b.Address, b.Home = cmp.Or(doors.World, doors.Houses, doors.Here, v.Here())+guestui.Prefix+key, doors.World == ""
	switch {
	case !b.Home:
	case doors.Houses == "":
		b.Only = b.House
	case doors.Here != "":
		b.Other = doors.Here + guestui.Prefix + key
	}
	code, err := qr.Draw(b.Address)
	if err == nil {
		b.QR = template.HTML(code.SVG())
	}
	return b, err
}

func (v *view) one() error { return v.onePage(v.NewForm()) }

func (v *view) onePage(f *page.Form) error {
	b, err := v.describe()
	if err != nil {
		return err
	}
	b.Terms.Form = f
	return v.show("link", b.Title, f, b)
}

// cards is a sheet to print and cut into four.
func (v *view) cards() error {
	b, err := v.describe()
	if err != nil {
		return err
	}
	if b.Address == "" {
		v.Redirect(b.URL)
		return nil
	}
	return v.show("link-cards", v.Say("links.cards"), nil, b)
}

func (v *view) end() error {
	everywhere, err := v.Links.End(v.R.Context(), v.Who.Account, v.hash())
	if err != nil {
		return err
	}
	n := page.Note{Text: v.Say("links.ended"), Lines: []string{v.Say("links.ended.text")}}
	if !everywhere {
		n = page.Note{Bad: true, Text: v.Say("links.ended.here"), Lines: []string{v.Say("links.ended.here.text")}}
	}
	v.Tell("/links", n)
	return nil
}
