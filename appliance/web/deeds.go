package web

import (
	"net/url"
	"slices"

	"redhen/appliance/status"
	"redhen/appliance/words"
	"redhen/provision/ident"
	"redhen/provision/roster"
)

// deed is something that a person has to do, a note of its own on their first page, with one button.
type deed struct{ Head, Text, Path, Button string }

// deeds lists what whoever looks has to do.
func (q *request) deeds(r status.Report) (list []deed) {
	if q.IsKeeper() {
		for _, p := range q.cfg.Desk.Pending() {
			a := p.Application
			list = append(list, deed{q.Say("home.waiting"), q.Say("home.waiting.text", "box", a.BoxName, "house", a.HouseName, "keeper", a.KeeperName), "/invite/box", q.Say("home.waiting.link")})
		}
		for _, b := range q.cfg.Returns.Returns() {
			if b.TooOld {
				continue // nothing to answer yet; the report tells of it
			}
			list = append(list, deed{q.Say("returns.head", "box", b.Name), q.Say("returns.text", "box", b.Name, "house", b.House), "/circle/home", q.Say("home.waiting.link")})
		}
	}
	for _, p := range r.Petitions {
		if asks(p, q.Who.Account) {
			list = append(list, q.secondWord(p))
		}
	}
	if d, ok := q.burnt(r); ok {
		list = append(list, d)
	}
	return list
}

func asks(p status.Petition, who ident.AccountID) bool {
	return slices.ContainsFunc(p.Asked, func(a status.Person) bool { return a.ID == who })
}

// secondWord asks a keeper whether a box is gone, as others said.
func (q *request) secondWord(p status.Petition) deed {
	place := q.Words.Place(p.Box, p.House)
	head, said := "deed.gone", "deed.gone.said"
	if p.Stolen {
		head, said = "deed.stolen", "deed.stolen.said"
	}
	text := q.Say(said, "by", q.Words.List(p.By), "since", q.When(p.Since)) + " " + q.Say("deed.needs", "n", p.Needs)
	return deed{words.Capital(q.Say(head, "place", place)), text, "/circle/gone?box=" + url.QueryEscape(string(p.ID)), q.Say("deed.answer")}
}

// burnt tells somebody who kept a box, of which nothing is heard any more, how to get a new one.
func (q *request) burnt(r status.Report) (d deed, ok bool) {
	circle := q.Circle.Roster()
	for _, b := range circle.Boxes() {
		if b.Keeper != q.Who.Account {
			continue
		}
		house, _ := circle.House(b.House)
		place := q.Words.Place(b.Name, house.Name)
		switch {
		case b.Status == roster.StatusActive && !r.Silent(b.ID):
			return d, false // there is one that runs
		case b.Status == roster.StatusActive:
			ok = true
			d = deed{q.Say("deed.silent", "place", place), q.Say("deed.silent.text"), "/circle/new", q.Say("deed.new")}
		case !ok && (b.Status == roster.StatusGone || b.Status == roster.StatusStolen):
			ok = true
			d = deed{q.Say("deed.burnt", "place", place), q.Say("deed.burnt.text"), "/circle/new", q.Say("deed.new")}
		}
	}
	d.Head = words.Capital(d.Head)
	return d, ok
}
