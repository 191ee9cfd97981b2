package access

import (
	"net/http"
	"net/url"
	"slices"

	"redhen/appliance/feature/sitehost/site"
)

// servePublicService serves a request at the host name of a service that is open to everybody, and
// reports whether the named site is one. Such a service checks requests itself. Refusing cross-site
// requests here would break its web clients.
func (sr *siteRequest) servePublicService(name string) bool {
	s, err := sr.cfg.Sites.ByName(name)
	if err != nil || !s.IsService || !s.IsVisibleTo("") || s.IsDisabledOnThisBox {
		return false
	}
	if path, _ := parseSitePath(sr.r.URL.EscapedPath()); path.hasCredential {
		return false // a link from the circle's pages, which leads to a URL without the credential
	}
	if sr.site = s; sr.isFromOrigin(requestOrigin(sr.r)) { // another site must not act in the name of a user
		sr.identifyByCookie()
	}
	sr.serveSite(sr.w, site.Visit{BasePath: "/"})
	return true
}

// mayUsePasskeys reports whether the visit is to a service's custom domain outside the circle's
// names. A page may ask for the passkeys of its own and of every parent domain (WebAuthn §5.1.4), so
// any other page could ask for those of the circle.
func (sr *siteRequest) mayUsePasskeys(v site.Visit) bool {
	return sr.site.IsService && v.BasePath == "/" && slices.Contains(sr.site.CustomDomains, sr.host()) &&
		sr.cfg.IsOutsideCircleNames != nil && sr.cfg.IsOutsideCircleNames(sr.host())
}

// isReadOnly reports whether the request can change nothing. A WebSocket starts with a GET request,
// but browsers let a page of any origin open one and send messages.
func (sr *siteRequest) isReadOnly() bool {
	return sr.isGetOrHead() && sr.r.Header.Get("Upgrade") == ""
}

// requestForServer returns the request that the site server gets. Only a service at its own host
// name receives the browser's cookies and Authorization header. For a service in the sandbox, the
// path loses the prefix /~NAME/ and the credential.
func (sr *siteRequest) requestForServer(v site.Visit) *http.Request {
	if sr.site.IsService && v.BasePath == "/" {
		return sr.r
	}
	r := sr.r.Clone(sr.r.Context())
	r.Header.Del("Cookie")
	r.Header.Del("Authorization")
	if sr.site.IsService {
		r.URL = &url.URL{Path: sr.path, RawPath: "/" + sr.rawPath, RawQuery: r.URL.RawQuery}
	}
	return r
}
