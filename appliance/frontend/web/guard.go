package web

import (
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/user/connectui"
	"redhen/appliance/frontend/web/user/guestui"
)

// policy allows what the pages themselves bring, and nothing else.
const policy = "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; media-src 'self' blob:; " +
	"connect-src 'self'; manifest-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'"

// request is one request on its way to a page of this package.
type request struct {
	*Server
	*page.Request
}

type handler func(*request) error

// ServeHTTP refuses what no browser of ours sends, then serves.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	protect(w.Header())
	q := s.site.Request(w, r)
	switch {
	case !s.OwnHost(r.Host):
		q.Refuse(http.StatusMisdirectedRequest, "refuse.host")
	case connectui.FromApp(r): // which is no browser, and shows no cookie
		s.connect.ServeApp(q)
	case r.Method != http.MethodGet && r.Method != http.MethodHead && !sameOrigin(r) && !guestui.OwnForm(r):
		q.Refuse(http.StatusForbidden, "refuse.origin")
	case page.HostOf(r.Host) == page.CommonName && !page.AtCommonName(r.URL.Path) && s.cfg.Circle.Claimed() && s.site.OwnURL(r) != "":
		http.Redirect(w, r, s.site.OwnURL(r)+r.URL.RequestURI(), http.StatusSeeOther)
	default:
		s.mux.ServeHTTP(w, r)
	}
}

// protect has browsers keep a page to itself.
func protect(h http.Header) {
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
}

// Routes returns the patterns of all pages, sorted.
func (s *Server) Routes() []string { return slices.Sorted(slices.Values(s.patterns)) }

// open serves a page to anybody.
func (s *Server) open(pattern string, fn handler) {
	s.patterns = append(s.patterns, pattern)
	s.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		q := s.site.Request(w, r)
		s.known(q)
		q.Run(func(q *page.Request) error { return fn(&request{s, q}) })
	})
}

// known finds out who asks, and speaks as they like; false when nobody is logged in.
func (s *Server) known(q *page.Request) (ok bool) {
	if q.Who, ok = s.session(q); ok {
		q.Speak(s.cfg.Tongues.Of(q.R.Context(), q.Who.Account))
		s.seen(q)
	}
	return ok
}

// member serves a page to people who are logged in; others log in first.
func (s *Server) member(pattern string, fn handler) {
	s.members(pattern, func(q *page.Request) error { return fn(&request{s, q}) })
}

// members serves a page of another package to people who are logged in.
func (s *Server) members(pattern string, fn page.Handler) {
	s.patterns = append(s.patterns, pattern)
	s.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		q := s.site.Request(w, r)
		if !s.known(q) {
			q.LogIn()
			return
		}
		q.Run(fn)
	})
}

// OwnHost reports whether the pages answer at a host. It guards against DNS rebinding: a stranger's name that leads to our
// address would make our pages theirs.
func (s *Server) OwnHost(hostport string) bool {
	host := page.HostOf(hostport)
	if _, err := netip.ParseAddr(host); err == nil || host == page.CommonName || host == "localhost" {
		return true
	}
	return slices.ContainsFunc(s.cfg.Names(), func(own string) bool { return strings.EqualFold(own, host) })
}

// sameOrigin reports whether a form was sent from one of our own pages.
func sameOrigin(r *http.Request) bool {
	origin, err := url.Parse(r.Header.Get("Origin"))
	return err == nil && origin.Host != "" && strings.EqualFold(origin.Host, r.Host)
}

// nothingHere answers for addresses that lead nowhere.
func (q *request) nothingHere() error {
	q.W.WriteHeader(http.StatusNotFound)
	return q.Show("message", page.Page{Title: q.Say("nothing.title"), Body: page.Message{Title: q.Say("nothing.title"), Text: q.Say("nothing.text"), Link: "/", LinkText: q.Say("nothing.link")}})
}

// deciding bounds the time of what the circle has to decide; see page.Deciding.
func deciding(fn handler) handler {
	return func(q *request) error {
		bounded := page.Deciding(func(r *page.Request) error { return fn(&request{q.Server, r}) })
		return bounded(q.Request)
	}
}

// Soon answers for a public name that is being made ready.
func (s *Server) Soon(w http.ResponseWriter, r *http.Request) {
	protect(w.Header())
	w.Header().Set("Retry-After", "60")
	w.WriteHeader(http.StatusServiceUnavailable)
	s.site.Request(w, r).Run(func(q *page.Request) error {
		return q.Show("message", page.Page{Title: q.Say("soon.title"), Body: page.Message{Title: q.Say("soon.title"), Text: q.Say("soon.text")}})
	})
}
