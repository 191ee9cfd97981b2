package sitesui

import (
	"crypto/sha256"
	"fmt"
	"html/template"
	"slices"
	"strings"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/provision/qr"
	"redhen/raftnode/fsm/circlestate"
)

// audience is one as forms call it, and the keys of its words: as a choice, what that means, and as a fact.
type audience struct{ value, head, text, now string }

// audiences are by their numbers.
func audiences() []audience {
	return []audience{
		circlestate.ForMembers:   {"makers", "sites.for.makers", "sites.for.makers.text", "sites.for.makers.now"},
		circlestate.ForCircle:    {"circle", "sites.for.circle", "sites.for.circle.text", "sites.for.circle.now"},
		circlestate.ForLinks:     {"link", "sites.for.link", "sites.for.link.text", "sites.for.link.now"},
		circlestate.ForEverybody: {"all", "sites.for.all", "sites.for.all.text", "sites.for.all.now"},
	}
}

// nameless is there while nobody outside the houses can reach the circle.
type nameless struct{ Keeper bool }

func (q *inside) nameless() *nameless {
	if q.Doors(q.Request).World != "" || len(q.Hosts.Of(q.site)) > 0 {
		return nil
	}
	return &nameless{q.IsKeeper()}
}

// address is one of a site, and where it opens.
type address struct {
	Where, URL string
	hint       string // where it opens, unless that is everywhere
}

// addresses returns those that a maker hands on, the best first: with the link's key while the site is for who has that.
func (q *inside) addresses() (list []address) {
	doors, house, key := q.Doors(q.Request), q.ThisBox().House, q.key()
	for _, a := range q.Gate.Addresses(q.R, q.site, doors.World, doors.Houses, doors.Here) {
		one := address{q.Say("door.house", "house", house), a.With(key), q.Say("sites.only", "house", house)}
		switch {
		case strings.HasPrefix(a.URL, "https:"):
			one.Where, one.hint = q.Say("door.world"), ""
		case doors.Houses != "" && strings.HasPrefix(a.URL, doors.Houses+"/"):
			one.Where, one.hint = q.Say("sites.door.houses"), q.Say("sites.houses")
		}
		list = append(list, one)
	}
	return list
}

// key is that of the site's link; empty when it has none, or is not for whoever has that.
func (q *inside) key() string {
	if q.site.Audience != circlestate.ForLinks {
		return ""
	}
	key, _ := q.Gate.Key(q.Who.Account, q.site) // then the page offers another
	return key
}

// qrOf draws an address. One that is too long for that gets no picture.
func qrOf(url string) template.HTML {
	code, err := qr.Draw(url)
	if err != nil {
		return ""
	}
	return template.HTML(code.SVG())
}

// whoBody asks who sees a site.
type whoBody struct {
	about
	Audiences    []choice
	Nameless     *nameless
	ByLink       bool
	Link, LinkID string
	Hint         string
	QR           template.HTML
}

type choice struct {
	Value, Head, Text string
	On                bool
}

func (q *inside) whoPage() error {
	b := whoBody{about: q.about(), Nameless: q.nameless(), ByLink: q.site.Audience == circlestate.ForLinks, LinkID: idOf(q.key())}
	for i, a := range audiences() {
		b.Audiences = append(b.Audiences, choice{a.value, q.Say(a.head), q.Say(a.text), circlestate.Audience(i) == q.site.Audience})
	}
	if q.key() != "" {
		best := q.addresses()[0]
		b.Link, b.Hint, b.QR = best.URL, best.hint, qrOf(best.URL)
	}
	return q.show("site-who", q.Say("show.who"), nil, b)
}

// idOf stands for a text in a form, and does not tell it.
func idOf(text string) string { return fmt.Sprintf("%.12x", sha256.Sum256([]byte(text))) }

// showTo says who sees the site.
func (q *inside) showTo() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	i := slices.IndexFunc(audiences(), func(a audience) bool { return a.value == f.Get("for") })
	if i < 0 {
		return space.ErrNotFound
	}
	ctx, here, next := q.R.Context(), q.home()+"/who", q.home()
	to, n := circlestate.Audience(i), page.Note{Text: q.Say(audiences()[i].now)}
	if err = q.Sites.Ready(); err == nil && to == circlestate.ForLinks {
		_, err = q.Gate.MakeKey(ctx, q.Who.Account, q.site)
		next = here
	}
	if err == nil {
		err = q.Sites.ShowTo(ctx, q.Who.Account, q.site.Name, to)
	}
	if to == circlestate.ForEverybody && to != q.site.Audience {
		n.UndoBy(here, q.Say("undo"), "for", audiences()[q.site.Audience].value)
	}
	return q.done(err, here, next, n)
}

// anotherLink ends the link that the page has shown, and makes a new one.
func (q *inside) anotherLink() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	ctx, here := q.R.Context(), q.home()+"/who"
	if err = q.Sites.Ready(); err == nil && f.Get("seen") == idOf(q.key()) {
		_, err = q.Gate.EndKey(ctx, q.Who.Account, q.site)
	}
	if err == nil {
		_, err = q.Gate.MakeKey(ctx, q.Who.Account, q.site)
	}
	return q.done(err, here, here, page.Note{Text: q.Say("sites.link.anew.done")})
}
