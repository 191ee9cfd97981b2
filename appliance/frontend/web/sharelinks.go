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

// ShareLinkConfig is what links stand on; without Links there are none.
type ShareLinkConfig struct {
	Links *sharelink.Manager
	// Shaper is the share of all visitors.
	Shaper *shaper.Shaper
}

// mountShareLinks serves the pages on which people make links, and those that links open. Visitors have no session, whoever is logged in.
func (s *Server) mountShareLinks() {
	o := s.cfg.ShareLinks
	if o.Links == nil || s.cfg.Albums == nil {
		return
	}
	s.mountAuthenticated((&linksui.Pages{
		Links: o.Links, Albums: *s.cfg.Albums, OutdatedBoxes: s.filePages.DescribeOutdatedBoxes,
		BaseURLs: func(q *page.Request) linksui.BaseURLs { return (&request{s, q}).shareLinkBaseURLs() },
	}).Routes())
	for pattern, fn := range guestui.New(o.Links, s.cfg.Photos, o.Shaper).Routes() {
		s.routePatterns = append(s.routePatterns, pattern)
		s.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) { s.renderer.NewRequest(w, r).Serve(fn) })
	}
}

// shareLinkBaseURLs are of the circle, where they can be, and not of this house: it may be the one that burns.
func (q *request) shareLinkBaseURLs() linksui.BaseURLs {
	d := linksui.BaseURLs{ThisHouse: q.localBaseURL()}
	if name := q.workingPublicDomain(); name != "" {
		d.Public = "https://" + name
	}
	label, local := strings.CutSuffix(q.BoxHostName(), ".local")
	if !local || !slices.Contains(localname.LabelsFor(q.cfg.Circle.Roster()).BoxLabels(q.cfg.Box), label) {
		return d // nobody answers to names here
	}
	d.AnyHouse = "http://" + page.SharedHostName
	if _, port, err := net.SplitHostPort(q.R.Host); err == nil && q.R.TLS == nil {
		d.AnyHouse += ":" + port
	}
	if at := q.IPBaseURL(q.R); q.R.TLS == nil && at != "" && !strings.HasPrefix(at, "http://127.") {
		d.ThisHouse = at // for phones that know no such names
	}
	return d
}

// visitorBandwidthText tells a keeper what visitors had of the line; rests is empty until that is all.
func (q *request) visitorBandwidthText() (usage, limitNotice string) {
	if q.cfg.ShareLinks.Shaper == nil {
		return "", ""
	}
	m := q.cfg.ShareLinks.Shaper.MonthlyUsage()
	if m.IsExhausted() {
		return "", q.Translate("line.rests", "limit", q.Translator.FormatBytes(m.Limit), "until", q.Translator.FormatRelativeTime(m.ResumesAt, q.Now()))
	}
	text := q.Translate("line.share", "limit", q.Translator.FormatBytes(m.Limit))
	if m.Sent > 0 {
		text += " " + q.Translate("line.used", "sent", q.Translator.FormatBytes(m.Sent))
	}
	return text, ""
}
