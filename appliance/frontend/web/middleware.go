package web

import (
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/frontend/page"
	"redhen/provision/slots"
)

// contentSecurityPolicy allows pages to load resources from their own origin only.
const contentSecurityPolicy = "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; media-src 'self' blob:; " +
	"connect-src 'self'; manifest-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'"

// request is the context of one HTTP request to a page of this package.
type request struct {
	*Server
	*page.Request
}

// pageHandler handles a request to a page of this package.
type pageHandler func(*request) error

// ServeHTTP rejects requests for unknown host names and cross-origin form submissions, and routes
// all other requests.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	setSecurityHeaders(w.Header())
	q := s.renderer.NewRequest(w, r)
	switch serveApp := s.featureRoutes.appHandler(r); {
	case !s.IsOwnHost(r.Host):
		q.PlainError(http.StatusMisdirectedRequest, "refuse.host")
	case serveApp != nil: // exempt from the origin check, because an app is not a browser and sends no cookie
		serveApp(q)
	case !s.passesOriginCheck(r):
		q.PlainError(http.StatusForbidden, "refuse.origin")
	case page.NormalizeHost(r.Host) == page.SharedLocalHostName && !page.IsServedAtSharedHost(r.URL.Path) && s.cfg.Circle.IsClaimed() && s.renderer.BoxBaseURL(r) != "":
		http.Redirect(w, r, s.renderer.BoxBaseURL(r)+r.URL.RequestURI(), http.StatusSeeOther)
	default:
		s.mux.ServeHTTP(w, r)
	}
}

// setSecurityHeaders sets the headers that keep browsers from framing, sniffing or caching a page,
// from loading foreign resources, and from sending its URL to other sites.
func setSecurityHeaders(h http.Header) {
	h.Set("Content-Security-Policy", contentSecurityPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
}

// authenticate loads the session of the request and switches to the user's language. It returns
// false if nobody is logged in.
func (s *Server) authenticate(q *page.Request) (ok bool) {
	if q.UserSession, ok = s.sessionFromCookie(q); ok {
		slots.SetUser(q.R.Context(), q.UserSession.Account)
		account.ReportBrowser(q.R.Context(), q.UserSession)
		q.R = q.R.WithContext(account.WithSession(q.R.Context(), q.UserSession.Account))
		q.SetLanguage(s.cfg.LanguagePrefs.PreferredTranslator(q.R.Context(), q.UserSession.Account))
		s.recordUserActivity(q)
	}
	return ok
}

// IsOwnHost reports whether the web UI is served under the given host. The check guards against DNS
// rebinding: if a foreign name that resolves to this box were accepted, the pages would belong to
// that name's origin.
func (s *Server) IsOwnHost(hostport string) bool {
	host := page.NormalizeHost(hostport)
	if _, err := netip.ParseAddr(host); err == nil || host == page.SharedLocalHostName || host == "localhost" {
		return true
	}
	return slices.ContainsFunc(s.cfg.HostNames(), func(own string) bool { return strings.EqualFold(own, host) })
}

// HasPage reports whether r is for one of the server's pages. A form from another origin is not,
// unless it is one of those that [Server.ServeHTTP] accepts.
func (s *Server) HasPage(r *http.Request) bool {
	_, pattern := s.mux.Handler(r)
	return pattern != "/" && s.passesOriginCheck(r) || s.featureRoutes.appHandler(r) != nil
}

// passesOriginCheck reports whether r only reads, or is a form that no foreign page has sent.
func (s *Server) passesOriginCheck(r *http.Request) bool {
	return r.Method == http.MethodGet || r.Method == http.MethodHead || isSameOrigin(r) || s.featureRoutes.isOriginExempt(r)
}

// isSameOrigin reports whether the Origin header shows that a form was submitted from one of this
// server's pages.
func isSameOrigin(r *http.Request) bool {
	origin, err := url.Parse(r.Header.Get("Origin"))
	return err == nil && origin.Host != "" && strings.EqualFold(origin.Host, r.Host)
}

// renderNotFound renders the 404 page.
func (q *request) renderNotFound() error {
	q.W.WriteHeader(http.StatusNotFound)
	return q.Render("message", page.Page{Title: q.Translate("nothing.title"), Body: page.Message{Title: q.Translate("nothing.title"), Text: q.Translate("nothing.text"), Link: "/", LinkText: q.Translate("nothing.link")}})
}

// withCommitTimeout limits how long the handler fn waits for the circle to commit a change to its
// replicated state. See [page.WithCommitTimeout]. It is not for a form that sets a password, because
// hashing that can take a busy box all of the time. Package circle limits the commit that follows.
func withCommitTimeout(fn pageHandler) pageHandler {
	return func(q *request) error {
		bounded := page.WithCommitTimeout(func(r *page.Request) error { return fn(&request{q.Server, r}) })
		return bounded(q.Request)
	}
}

// ServeComingSoon responds with a "coming soon" page, for a public domain that is still being set
// up.
func (s *Server) ServeComingSoon(w http.ResponseWriter, r *http.Request) {
	setSecurityHeaders(w.Header())
	w.Header().Set("Retry-After", "60")
	w.WriteHeader(http.StatusServiceUnavailable)
	s.renderer.NewRequest(w, r).Serve(func(q *page.Request) error {
		return q.Render("message", page.Page{Title: q.Translate("soon.title"), Body: page.Message{Title: q.Translate("soon.title"), Text: q.Translate("soon.text")}})
	})
}
