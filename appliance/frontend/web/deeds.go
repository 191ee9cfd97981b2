package web

import (
	"net/url"
	"slices"

	"redhen/appliance/frontend/web/admin/alertui"
	"redhen/appliance/frontend/web/admin/evictionui"
	"redhen/appliance/frontend/web/admin/mergeui"
	"redhen/appliance/frontend/web/admin/recoveryui"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
)

// deed is something that a person has to do, a note of its own on their first page, with one button.
type deed struct {
	// Key is the same as long as it is the same matter, whatever the language and the day.
	Key                      string
	Head, Text, Path, Button string
	// says is the kind of fault that it tells better, with a button; empty: none.
	says status.Code
	// of are the spaces of which it tells that; none: it tells all.
	of []string
}

// matters is all that whoever looks is told, on pages and in their app: what they have to do,
// and the faults that are not said by that.
func (q *request) matters(r status.Report) ([]deed, []status.Fault) {
	deeds := q.deeds(r)
	return deeds, slices.DeleteFunc(r.ToldTo(q.Who.Name, q.IsKeeper()), func(f status.Fault) bool {
		return slices.ContainsFunc(deeds, func(d deed) bool { return d.tells(f) })
	})
}

func (d deed) tells(f status.Fault) bool {
	return d.says == f.Code && (d.of == nil || !slices.ContainsFunc(f.Spaces, func(name string) bool { return !slices.Contains(d.of, name) }))
}

// deeds lists what whoever looks has to do.
func (q *request) deeds(r status.Report) (list []deed) {
	if list = q.partingDeeds(); q.isOut() {
		return list
	}
	if q.IsKeeper() {
		list = slices.Concat(list, q.atTheDoor(), q.orphans(), q.sitesLeft(), q.unconfirmed(r))
	}
	if q.cfg.Marriage != nil {
		for _, c := range (&mergeui.Pages{Registry: q.cfg.Marriage}).Calls(q.Request) {
			list = append(list, deed{Key: c.Key, Head: c.Head, Text: c.Text, Path: c.Path, Button: c.Button})
		}
	}
	for _, c := range evictionui.Calls(q.Request, r) {
		list = append(list, deed{Key: c.Key, Head: c.Head, Text: c.Text, Path: c.Path, Button: c.Button, says: c.Says, of: c.Spaces})
	}
	for _, p := range r.Petitions {
		if asks(p, q.Who.Account) {
			list = append(list, q.secondWord(p))
		}
	}
	for _, n := range (&recoveryui.Pages{Losses: q.cfg.Circle}).TheftNotices(q.Request) {
		list = append(list, deed{Key: n.Key, Head: i18n.Capital(n.Head), Text: n.Text, Path: n.Path, Button: n.Button})
	}
	if d, ok := q.mailTrouble(); ok {
		list = append(list, d)
	}
	list = append(list, q.keeperDeeds()...)
	if d, ok := q.burnt(r); ok {
		list = append(list, d)
	}
	return list
}

// mailTrouble tells of mail that cannot be sent, or of a mailbox whose password is known outside.
func (q *request) mailTrouble() (d deed, ok bool) {
	if q.cfg.Alarm != nil {
		d.Head, d.Text, ok = alertui.Trouble(q.Request, q.cfg.Alarm)
	}
	d.Key, d.Path, d.Button = "mail", alertui.Path, q.Say("tell.mend")
	return d, ok
}

// atTheDoor are the boxes that ask to join, or to come home.
func (q *request) atTheDoor() (list []deed) {
	look := q.Say("home.waiting.link")
	for _, p := range q.cfg.Desk.Pending() {
		a := p.Application
		list = append(list, deed{Key: "joins " + string(p.Box), Path: "/invite/box", Button: look,
			Head: q.Say("home.waiting"), Text: q.Say("home.waiting.text", "box", a.BoxName, "house", a.HouseName, "keeper", a.KeeperName)})
	}
	for _, b := range q.cfg.Returns.Returns() {
		if b.TooOld {
			continue // nothing to answer yet; the report tells of it
		}
		list = append(list, deed{Key: "returns " + string(b.Box), Path: "/circle/home", Button: look, says: status.CodeReturned,
			Head: q.Say("returns.head", "box", b.Name), Text: q.Say("returns.text", "box", b.Name, "house", b.House)})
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
	needs := q.Say("deed.needs", "n", p.Needs)
	if q.wordless() {
		needs = q.Say("signs.not-you", "n", p.Needs)
	}
	text := q.Say(said, "by", q.Words.List(p.By), "since", q.When(p.Since)) + " " + needs
	return deed{Key: head + " " + string(p.ID), Head: i18n.Capital(q.Say(head, "place", place)), Text: text,
		Path: "/circle/gone?box=" + url.QueryEscape(string(p.ID)), Button: q.Say("deed.answer"), says: status.CodePetition}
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
			d = deed{Key: "silent " + string(b.ID), Head: q.Say("deed.silent", "place", place), Text: q.Say("deed.silent.text")}
		case !ok && (b.Status == roster.StatusGone || b.Status == roster.StatusStolen):
			ok = true
			d = deed{Key: "burnt " + string(b.ID), Head: q.Say("deed.burnt.plain", "place", place), Text: q.Say("deed.burnt.text")}
			if own, _ := r.Space(q.Who.Name); len(own.Houses) > 0 { // a house that answers has all of them
				d.Head = q.Say("deed.burnt", "place", place)
			}
		}
	}
	d.Head, d.Path, d.Button = i18n.Capital(d.Head), "/circle/new", q.Say("deed.new")
	return d, ok
}
