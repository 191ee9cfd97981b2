package web

import (
	"slices"

	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/provision/p2p/localname"
)

// front is what a person sees first: of a fresh box, of redhen.local, of their circle.
func (q *request) front() error {
	switch {
	case !q.cfg.Circle.Claimed():
		return q.hello()
	case q.cfg.Circle.Left():
		q.Redirect("/box/retire")
		return nil
	case q.Who.Account == "" && q.cfg.Circle.Unreceived():
		q.Redirect("/receive")
		return nil
	case page.HostOf(q.R.Host) == page.CommonName:
		return q.Show("landing", page.Page{Title: q.Say("landing.title"), Body: landing{q.ThisBox(), q.Here(), q.nearby()}})
	case q.Who.Account == "":
		q.Redirect("/login")
		return nil
	}
	return q.homePage()
}

// landing is what redhen.local shows: this box, and the others of the house.
type landing struct {
	page.ThisBox
	Home string
	Near []nearBox
}

type nearBox struct{ Name, URL string }

// nearby lists the other boxes on this network by their own names.
func (q *request) nearby() (list []nearBox) {
	r := q.cfg.Circle.Roster()
	for _, id := range q.cfg.Near() {
		b, ok := r.Box(id)
		if labels := localname.Of(r).Box(id); ok && len(labels) > 0 {
			list = append(list, nearBox{b.Name, "http://" + labels[0] + ".local/"})
		}
	}
	return list
}

// homeBody is the first page of somebody who is logged in. Its two parts are kept up to date
// each by itself, so that the news never waits for the things.
type homeBody struct {
	News   news
	Things things
}

// news is the calm line, and what a person has to do.
type news struct {
	Calm  status.Calm
	Calls []deed
}

func (q *request) news() news {
	r, ok := q.report()
	if !ok {
		return news{Calm: status.Calm{Egg: status.DashedEgg, Text: q.Say("home.unknown")}}
	}
	calm := r.Mine(q.Words, q.Who.Name, q.IsKeeper())
	if q.isOut() {
		calm = status.Calm{Egg: status.DashedEgg, Text: r.Calm.Text}
	}
	deeds, told := q.matters(r)
	if slices.ContainsFunc(deeds, func(d deed) bool {
		return slices.Contains(d.of, q.Who.Name) && calm.LeadsTo(status.Fault{Code: d.says})
	}) {
		calm.Do = status.DoNothing // the note below it has the button
	}
	grave := r.Grave(slices.DeleteFunc(told, calm.LeadsTo))
	if len(grave) > 0 { // one note for all: the circle's page has each with its help
		d := deed{Key: "faults", Head: grave[0].What, Text: grave[0].Lost, Path: status.FaultsPath, Button: q.Say("home.do.help")}
		if len(grave) > 1 {
			d.Text += " " + q.Say("home.more", "n", len(grave)-1)
		}
		deeds = append(deeds, d)
	}
	return news{calm, deeds}
}

func (q *request) homePage() error {
	if r, ok := q.report(); ok && q.cfg.Copies != nil && !q.isOut() {
		q.going.Read(q.Request, r)
	}
	body := homeBody{q.news(), q.things(pageWaits)}
	return q.Show("home", page.Page{Title: q.Say("nav.home"), Tab: "home", Body: body, Live: true, Wide: true, Style: "home.css"})
}

func (q *request) liveHome() error {
	return q.KeepUpToDate(func() (string, <-chan struct{}, error) {
		html, err := q.Part("home", "live", q.news())
		return html, nil, err
	})
}

func (q *request) liveThings() error {
	return q.KeepUpToDate(func() (string, <-chan struct{}, error) {
		html, err := q.Part("home", "things", q.things(lookWaits))
		return html, nil, err
	})
}
