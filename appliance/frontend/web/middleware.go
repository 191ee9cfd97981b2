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

// contentSecurityPolicy allows what the pages themselves bring, and nothing else.
const contentSecurityPolicy = "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; media-src 'self' blob:; " +
	"connect-src 'self'; manifest-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'"

// request is one request on its way to a page of this package.
type request struct {
	*Server
	*page.Request
}

type pageHandler func(*request) error

// ServeHTTP refuses what no browser of ours sends, then serves.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	setSecurityHeaders(w.Header())
	q := s.renderer.NewRequest(w, r)
	switch {
	case !s.IsOwnHost(r.Host):
		q.PlainError(http.StatusMisdirectedRequest, "refuse.host")
	case connectui.IsLoginFlowRequest(r): // which is no browser, and shows no cookie
		s.connectPages.ServeLoginFlow(q)
	case r.Method != http.MethodGet && r.Method != http.MethodHead && !isSameOrigin(r) && !guestui.IsGuestFormRequest(r):
		q.PlainError(http.StatusForbidden, "refuse.origin")
	case page.NormalizeHost(r.Host) == page.SharedHostName && !page.IsServedAtSharedHost(r.URL.Path) && s.cfg.Circle.IsClaimed() && s.renderer.BoxBaseURL(r) != "":
		http.Redirect(w, r, s.renderer.BoxBaseURL(r)+r.URL.RequestURI(), http.StatusSeeOther)
	default:
		s.mux.ServeHTTP(w, r)
	}
}

// setSecurityHeaders has browsers keep a page to itself.
func setSecurityHeaders(h http.Header) {
	h.Set("Content-Security-Policy", contentSecurityPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
}

// Routes returns the patterns of all pages, sorted.
func (s *Server) Routes() []string { return slices.Sorted(slices.Values(s.routePatterns)) }

// routePublic serves a page to anybody.
func (s *Server) routePublic(pattern string, fn pageHandler) {
	s.routePatterns = append(s.routePatterns, pattern)
	s.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		q := s.renderer.NewRequest(w, r)
		s.authenticate(q)
		q.Serve(func(q *page.Request) error { return fn(&request{s, q}) })
	})
}

// authenticate finds out who asks, and speaks as they like; false when nobody is logged in.
func (s *Server) authenticate(q *page.Request) (ok bool) {
	if q.User, ok = s.sessionFromCookie(q); ok {
		q.SetLanguage(s.cfg.LanguagePrefs.Preferred(q.R.Context(), q.User.Account))
		s.recordUserActivity(q)
	}
	return ok
}

// routeAuthenticated serves a page to people who are logged in; others log in first.
func (s *Server) routeAuthenticated(pattern string, fn pageHandler) {
	s.routeAuthenticatedPage(pattern, func(q *page.Request) error { return fn(&request{s, q}) })
}

// routeAuthenticatedPage serves a page of another package to people who are logged in.
func (s *Server) routeAuthenticatedPage(pattern string, fn page.Handler) {
	s.routePatterns = append(s.routePatterns, pattern)
	s.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		q := s.renderer.NewRequest(w, r)
		if !s.authenticate(q) {
			q.RedirectToLogin()
			return
		}
		q.Serve(fn)
	})
}

// IsOwnHost reports whether the pages answer at a host. It guards against DNS rebinding: a stranger's name that leads to our
// address would make our pages theirs.
func (s *Server) IsOwnHost(hostport string) bool {
	host := page.NormalizeHost(hostport)
	if _, err := netip.ParseAddr(host); err == nil || host == page.SharedHostName || host == "localhost" {
		return true
	}
	return slices.ContainsFunc(s.cfg.HostNames(), func(own string) bool { return strings.EqualFold(own, host) })
}

// isSameOrigin reports whether a form was sent from one of our own pages.
func isSameOrigin(r *http.Request) bool {
	origin, err := url.Parse(r.Header.Get("Origin"))
	return err == nil && origin.Host != "" && strings.EqualFold(origin.Host, r.Host)
}

// renderNotFound answers for addresses that lead nowhere.
func (q *request) renderNotFound() error {
	q.W.WriteHeader(http.StatusNotFound)
	return q.Render("message", page.Page{Title: q.Translate("nothing.title"), Body: page.Message{Title: q.Translate("nothing.title"), Text: q.Translate("nothing.text"), Link: "/", LinkText: q.Translate("nothing.link")}})
}

// withCommitTimeout bounds the time of what the circle has to decide; see page.WithCommitTimeout.
func withCommitTimeout(fn pageHandler) pageHandler {
	return func(q *request) error {
		bounded := page.WithCommitTimeout(func(r *page.Request) error { return fn(&request{q.Server, r}) })
		return bounded(q.Request)
	}
}

// ServeComingSoon answers for a public name that is being made ready.
func (s *Server) ServeComingSoon(w http.ResponseWriter, r *http.Request) {
	setSecurityHeaders(w.Header())
	w.Header().Set("Retry-After", "60")
	w.WriteHeader(http.StatusServiceUnavailable)
	s.renderer.NewRequest(w, r).Serve(func(q *page.Request) error {
		return q.Render("message", page.Page{Title: q.Translate("soon.title"), Body: page.Message{Title: q.Translate("soon.title"), Text: q.Translate("soon.text")}})
	})
}
