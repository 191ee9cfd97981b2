package web

import (
	"net/http"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/frontend/page"
	"redhen/appliance/public/domain"
)

// A login page that arrives over plain HTTP moves to HTTPS if it can. The box never redirects,
// because only the browser knows whether it resolves the home name and accepts the certificate. The
// page's script first fetches reachPathPrefix and a token there, which only this box answers.
const reachPathPrefix = "/login/reach/"

// secureLogin is the template data for the script secure-login.mjs.
type secureLogin struct{ CheckURL, LoginURL string }

// offerSecureLogin returns where the login page may move, and allows the page to connect there. It
// returns nil if the page must stay. The query parameter "plain" keeps it on plain HTTP.
func (q *request) offerSecureLogin(body loginBody) *secureLogin {
	if q.R.TLS != nil || q.R.Method != http.MethodGet || q.R.URL.Query().Has("plain") || q.cfg.ReadOnlyReason != nil ||
		body.NeedsPassword || body.IsResetRequested || body.CanInherit || q.needsSameOrigin(q.R.FormValue("to")) {
		return nil
	}
	base := q.domainStatus().HomeNameURL
	if base == "" {
		return nil
	}
	q.W.Header().Set("Content-Security-Policy", strings.Replace(contentSecurityPolicy, "connect-src 'self'", "connect-src 'self' "+base, 1))
	return &secureLogin{CheckURL: base + reachPathPrefix + q.reachToken, LoginURL: base + "/login"}
}

// needsSameOrigin reports whether the path after a login belongs to an app, a service or a site. They
// have their state at the address where they sent the user to log in.
func (s *Server) needsSameOrigin(to string) bool {
	_, ok := s.featureRoutes.findReturnPath(to)
	return ok
}

// handleReachCheck tells the script of a login page that the HTTPS address leads to the box that
// served the page, without leaving the home network. On a detour through the internet, "Password only
// at home" would refuse the login.
func (q *request) handleReachCheck() error {
	q.W.Header().Set("Access-Control-Allow-Origin", "*")
	status := http.StatusNotFound
	if q.R.PathValue("token") == q.reachToken && q.R.TLS != nil && account.IsAtHome(q.R.Context()) {
		status = http.StatusNoContent
	}
	q.W.WriteHeader(status)
	return nil
}

// isAtLocalAddress reports whether the request used an address that works only at home, which is
// plain HTTP or a home name.
func isAtLocalAddress(q *page.Request) bool { return q.R.TLS == nil || domain.IsHomeName(q.R.Host) }
