package appliance

import (
	"net/http"

	"redhen/appliance/account/cookie"
)

// withSiteIsolation puts the access gate of the hosted sites in front of the circle's own
// frontends. It also protects those frontends from the sites, which could otherwise plant cookies
// or embed responses.
func (a *Appliance) withSiteIsolation(next http.Handler) http.Handler {
	cookies := cookie.Filter{IsOwnHost: a.webServer.IsOwnHost, CircleFormatLevel: a.node.Level, TrustsPlainToken: a.acceptsLegacyCookie}
	return cookies.Middleware(a.siteGate.Middleware(denyEmbedding(next)))
}

// acceptsLegacyCookie reports whether a session token in the plain, unprefixed cookie is still
// accepted after the format level has risen. This keeps users logged in whose browser contacted no
// box between the update and the rise of the level, as happens in a circle of one box. The
// exception is safe because nobody can have planted a cookie before the circle's first site exists,
// and because such tokens expire within a month.
func (a *Appliance) acceptsLegacyCookie(token string) bool {
	if !a.accounts.IsFormatLevelOneToken(token) {
		return false
	}
	sites, err := a.Sites().List()
	return err == nil && len(sites) == 0
}

// denyEmbedding sets headers that stop browsers from giving a response to a page of another origin,
// whether as an image, a script or a frame. The headers also cover responses that a browser gets
// with a remembered password, and plain HTTP, where browsers do not say which site made the
// request.
func denyEmbedding(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/healthz" { // start pages request this path from another origin
			w.Header().Set("Cross-Origin-Resource-Policy", "same-origin")
			w.Header().Set("X-Frame-Options", "DENY")
		}
		next.ServeHTTP(w, r)
	})
}
