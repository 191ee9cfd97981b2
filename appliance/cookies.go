package appliance

import (
	"net/http"

	"redhen/appliance/account/cookie"
)

// withSiteIsolation puts the gate of the sites before the circle's doors, and keeps those from what sites try.
func (a *Appliance) withSiteIsolation(next http.Handler) http.Handler {
	cookies := cookie.Filter{IsOwnHost: a.webServer.IsOwnHost, CircleLevel: a.node.Level, TrustsPlainToken: a.acceptsLegacyCookie}
	return cookies.Middleware(a.siteGate.Middleware(denyEmbedding(next)))
}

// acceptsLegacyCookie lets people stay logged in whose browser met no box between an update and the rise of the level: a
// circle of one box, for one. Until its first site nobody can have planted a cookie, and such tokens run out in a month.
func (a *Appliance) acceptsLegacyCookie(token string) bool {
	if !a.accounts.IsLevelOneToken(token) {
		return false
	}
	sites, err := a.Sites().List()
	return err == nil && len(sites) == 0
}

// denyEmbedding has browsers give no answer to a page of another origin: not as a picture, a script or a frame. That also holds
// for what they get by a password that they remember, and over plain http, where they do not say who asks.
func denyEmbedding(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/healthz" { // which start pages ask for
			w.Header().Set("Cross-Origin-Resource-Policy", "same-origin")
			w.Header().Set("X-Frame-Options", "DENY")
		}
		next.ServeHTTP(w, r)
	})
}
