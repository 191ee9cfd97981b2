package web

import (
	"net"
	"net/http"
	"slices"
	"strings"

	"redhen/appliance/feature/sharelink"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/sitehost/shaper"
	"redhen/appliance/frontend/web/user/guestui"
	"redhen/appliance/frontend/web/user/linksui"
	"redhen/provision/p2p/localname"
)

// Outside is what links stand on; without Links there are none.
type Outside struct {
	Links *sharelink.Links
	// Line is the share of all visitors.
	Line *shaper.Line
}

// mountLinks serves the pages on which people make links, and those that links open. Visitors have no session, whoever is logged in.
func (s *Server) mountLinks() {
	o := s.cfg.Outside
	if o.Links == nil || s.cfg.Albums == nil {
		return
	}
	s.mount((&linksui.Pages{
		Links: o.Links, Albums: *s.cfg.Albums, OldBoxes: s.files.OldBoxes,
		Doors: func(q *page.Request) linksui.Doors { return (&request{s, q}).linkDoors() },
	}).Routes())
	for pattern, fn := range guestui.New(o.Links, s.cfg.Photos, o.Line).Routes() {
		s.patterns = append(s.patterns, pattern)
		s.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) { s.site.Request(w, r).Run(fn) })
	}
}

// linkDoors are of the circle, where they can be, and not of this house: it may be the one that burns.
func (q *request) linkDoors() linksui.Doors {
	d := linksui.Doors{Here: q.near()}
	if name := q.worldName(); name != "" {
		d.World = "https://" + name
	}
	label, local := strings.CutSuffix(q.OwnName(), ".local")
	if !local || !slices.Contains(localname.Of(q.cfg.Circle.Roster()).Box(q.cfg.Box), label) {
		return d // nobody answers to names here
	}
	d.Houses = "http://" + page.CommonName
	if _, port, err := net.SplitHostPort(q.R.Host); err == nil && q.R.TLS == nil {
		d.Houses += ":" + port
	}
	if at := q.AddressURL(q.R); q.R.TLS == nil && at != "" && !strings.HasPrefix(at, "http://127.") {
		d.Here = at // for phones that know no such names
	}
	return d
}

// visitorsGot tells a keeper what visitors had of the line; rests is empty until that is all.
func (q *request) visitorsGot() (share, rests string) {
	if q.cfg.Outside.Line == nil {
		return "", ""
	}
	m := q.cfg.Outside.Line.Month()
	if m.Spent() {
		return "", q.Say("line.rests", "limit", q.Words.Bytes(m.Limit), "until", q.Words.When(m.Until, q.Now()))
	}
	said := q.Say("line.share", "limit", q.Words.Bytes(m.Limit))
	if m.Sent > 0 {
		said += " " + q.Say("line.used", "sent", q.Words.Bytes(m.Sent))
	}
	return said, ""
}
