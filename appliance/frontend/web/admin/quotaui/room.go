// Package quotaui is the page on which a keeper says how much room each person has at their box.
package quotaui

import (
	"context"
	"embed"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

// Templates are the pages.
//
//go:embed templates
var Templates embed.FS

// Circle knows the people, and notes what the keeper of this box decides; *circle.Circle does it.
type Circle interface {
	Accounts() ([]circlestate.Account, error)
	BoxWishes() (circlestate.BoxSettings, error)
	Wish(ctx context.Context, by ident.AccountID, change func(*circlestate.BoxSettings)) error
}

// Reports say how the circle is; *status.Watch does.
type Reports interface {
	Report(ctx context.Context) (status.Report, error)
}

// Pages are the pages.
type Pages struct {
	Circle Circle
	Status Reports
}

const path = "/box/room"

// Routes lists what people who are logged in may open, and send.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET " + path:  func(q *page.Request) error { return p.show(q, q.NewForm()) },
		"POST " + path: page.Deciding(p.save),
	}
}

type body struct {
	page.ThisBox
	Waiting string // why nothing can be set yet
	People  []person
}

type person struct {
	Field, Name string
	Takes       string
	Room        string // in gigabytes, empty for no bound
}

func field(who ident.AccountID) string { return "room-" + string(who) }

func (p *Pages) show(q *page.Request, f *page.Form) error {
	if !q.KeepsThis() {
		return q.NotYourBox()
	}
	wishes, err := p.Circle.BoxWishes()
	if err != nil {
		return err
	}
	accounts, err := p.Circle.Accounts()
	if err != nil {
		return err
	}
	r, err := p.Status.Report(q.R.Context())
	if err != nil {
		return err
	}
	b, names := body{ThisBox: q.ThisBox(), Waiting: r.Room.Waiting(q.Words)}, page.People(accounts)
	for _, a := range accounts {
		if a.ID == q.Who.Account {
			continue
		}
		one := person{Field: field(a.ID), Name: names[a.ID], Takes: q.Words.Bytes(r.Room.People[a.ID].Takes)}
		if room, bounded := wishes.Room[a.ID]; bounded {
			one.Room = circle.Gigabytes(room)
		}
		b.People = append(b.People, one)
	}
	collation.Sort(b.People, func(p person) string { return p.Name })
	return q.Show("room", page.Page{Title: q.Say("room.title"), Tab: "me", Form: f, Body: b})
}

func (p *Pages) save(q *page.Request) error {
	if !q.KeepsThis() {
		return q.NotYourBox()
	}
	f, err := q.Form()
	if err != nil {
		return err
	}
	accounts, err := p.Circle.Accounts()
	if err != nil {
		return err
	}
	rooms := read(f, accounts, q.Who.Account)
	if r, err := p.Status.Report(q.R.Context()); err != nil || f.Failed() || r.Room.Waiting(q.Words) != "" {
		return p.show(q, f)
	}
	if err := p.Circle.Wish(q.R.Context(), q.Who.Account, func(s *circlestate.BoxSettings) { s.Room = rooms }); err != nil {
		return q.Blamed(f, err, func(f *page.Form) error { return p.show(q, f) })
	}
	q.Tell(path, page.Note{Text: q.Say("box.done")})
	return nil
}

// read returns the figures of a form, and notes there those that are none.
func read(f *page.Form, accounts []circlestate.Account, keeper ident.AccountID) map[ident.AccountID]int64 {
	rooms := map[ident.AccountID]int64{}
	for _, a := range accounts {
		typed := f.Get(field(a.ID))
		if typed == "" || a.ID == keeper {
			continue
		}
		room, ok := circle.ParseRoom(typed)
		if rooms[a.ID] = room; !ok {
			f.Wrong(field(a.ID), "need.given")
		}
	}
	return rooms
}
