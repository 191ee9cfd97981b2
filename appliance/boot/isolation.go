package boot

import (
	"net/http"

	"redhen/appliance/account/cookie"
	"redhen/appliance/core"
)

// withSiteIsolation wraps next, the box's own frontends, with the handler that controls access to
// the websites that the circle hosts. It also protects the frontends from those websites, which
// could otherwise set cookies for the frontends or embed their responses.
func (f *frontends) withSiteIsolation(next http.Handler) http.Handler {
	cookies := cookie.Filter{IsOwnHost: f.webServer.IsOwnHost, CircleFormatLevel: f.core.Node.CircleFormatLevel, TrustsUnprefixedSessionToken: f.acceptsUnprefixedSessionCookie}
	return cookies.Middleware(f.features.wrap(core.StageSites, denyEmbedding(next)))
}

// acceptsUnprefixedSessionCookie reports whether to accept a session token from the cookie without the __Host-
// prefix, although the circle has moved to a format level (the data format version of all its
// boxes) that requires the prefix. A browser that contacted no box between the software update and
// that move still has only the old cookie, as happens in a circle of one box, and its user would
// otherwise be logged out.
//
// The exception is safe because it applies only while the circle hosts no website that could have
// injected the cookie, and because such tokens expire within a month.
func (f *frontends) acceptsUnprefixedSessionCookie(token string) bool {
	if !f.core.Authenticator.IsFormatLevelOneToken(token) {
		return false
	}
	sites, err := f.core.Gateway.Sites().List()
	return err == nil && len(sites) == 0
}

// denyEmbedding sets headers that stop browsers from giving a response to a page of another origin,
// whether as an image, a script or a frame. The headers also protect the response if the browser
// authenticates with a remembered password instead of a cookie, or uses plain HTTP, where it does
// not tell the server which site made the request.
func denyEmbedding(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/healthz" { // start pages request this path from another origin
			w.Header().Set("Cross-Origin-Resource-Policy", "same-origin")
			w.Header().Set("X-Frame-Options", "DENY")
		}
		next.ServeHTTP(w, r)
	})
}
