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

// ShareLinkConfig holds the dependencies of share links. If Links is nil, share links are disabled.
type ShareLinkConfig struct {
	Links *sharelink.Manager
	// Shaper limits the bandwidth that all visitors share.
	Shaper *shaper.Shaper
}

// mountShareLinks registers the pages on which users create share links, and the pages that those
// links open. The latter are served without a session, even if a user is logged in.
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

// shareLinkBaseURLs returns the base URLs for share links. Where possible, they lead to any box of
// the circle rather than only to this one, so that a link keeps working if this house is lost.
func (q *request) shareLinkBaseURLs() linksui.BaseURLs {
	d := linksui.BaseURLs{ThisHouse: q.localBaseURL()}
	if name := q.workingPublicDomain(); name != "" {
		d.Public = "https://" + name
	}
	label, local := strings.CutSuffix(q.BoxHostName(), ".local")
	if !local || !slices.Contains(localname.LabelsFor(q.cfg.Circle.Roster()).BoxLabels(q.cfg.BoxID), label) {
		return d // no .local names are served here
	}
	d.AnyHouse = "http://" + page.SharedHostName
	if _, port, err := net.SplitHostPort(q.R.Host); err == nil && q.R.TLS == nil {
		d.AnyHouse += ":" + port
	}
	if at := q.IPBaseURL(q.R); q.R.TLS == nil && at != "" && !strings.HasPrefix(at, "http://127.") {
		d.ThisHouse = at // for phones that cannot resolve .local names
	}
	return d
}

// visitorBandwidthText describes for a keeper how much of the monthly traffic quota the visitors of
// sites and share links have used. Once the quota is used up, usage is empty and limitNotice says
// when visitors are served again.
func (q *request) visitorBandwidthText() (usage, limitNotice string) {
	if q.cfg.ShareLinks.Shaper == nil {
		return "", ""
	}
	m := q.cfg.ShareLinks.Shaper.MonthlyUsage()
	if m.IsExhausted() {
		return "", q.Translate("line.rests", "limit", q.Translator.FormatBytes(m.LimitBytes), "until", q.Translator.FormatRelativeTime(m.ResumesAt, q.Now()))
	}
	text := q.Translate("line.share", "limit", q.Translator.FormatBytes(m.LimitBytes))
	if m.SentBytes > 0 {
		text += " " + q.Translate("line.used", "sent", q.Translator.FormatBytes(m.SentBytes))
	}
	return text, ""
}
