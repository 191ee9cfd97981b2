package web

import (
	"context"
	"crypto/rand"
	"strings"

	"redhen/appliance/frontend/page"
)

// rename gives this box and its house the names that its keeper typed.
func (q *request) rename() error {
	if !q.KeepsThis() {
		return q.NotYourBox()
	}
	f, err := q.Form()
	if err != nil {
		return err
	}
	to, ok := names(f)
	if !ok {
		return q.showBox(f)
	}
	old := q.OwnName()
	if err := q.cfg.Circle.Rename(q.R.Context(), q.Who.Account, to.House, to.Box); err != nil {
		return q.Blamed(f, err, q.showBox, "house", "box")
	}
	q.Settle(func(context.Context) bool { b := q.ThisBox(); return b.House == to.House && b.Box == to.Box })
	done := page.Note{Text: q.Say("names.done", "house", to.House, "box", to.Box)}
	if q.OwnName() != old {
		done.Lines = append(done.Lines, q.Say("names.address", "address", q.OwnURL(q.R)+"/"))
	}
	if !q.OwnHost(q.R.Host) || page.HostOf(q.R.Host) == old && q.OwnName() != old {
		return q.leadAfter(done)
	}
	q.Tell("/box", done)
	return nil
}

// leadAfter shows the way to somebody who is at an address that the box had until now, and
// answers at still. A browser knows them at that one alone, so that the link lets them in.
func (q *request) leadAfter(done page.Note) error {
	var to string
	if q.R.TLS != nil { // a house's name below that of the circle, which stays
		_, circle, _ := strings.Cut(q.R.Host, ".")
		to = "https://" + circle + "/"
	} else {
		code := rand.Text()
		q.arrivals.expect(code, arrival{login: q.Who.Name, from: q.From()})
		to = q.OwnURL(q.R) + "/arrive/" + code
	}
	return q.Show("message", page.Page{Title: q.Say("box.title"), Tab: "me", Body: page.Message{
		Title: done.Text, Text: strings.Join(done.Lines, " "), Link: to, LinkText: q.Say("names.link")}})
}
