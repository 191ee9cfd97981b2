package servicehost

import (
	"net/http"
	"net/http/httputil"
	"slices"
	"strings"

	"redhen/appliance/feature/sitehost/site"
	"redhen/provision/slots"
)

// setTarget completes the URL for a transport that has only one destination. It restores the query,
// from which ReverseProxy removes the parameters that Go cannot parse.
func setTarget(p *httputil.ProxyRequest) {
	p.Out.URL.Scheme, p.Out.URL.Host, p.Out.URL.RawQuery = "http", "service", p.In.URL.RawQuery
}

// isSandboxed reports whether the service is visited below /~NAME/ at one of the circle's own host
// names.
func isSandboxed(v site.Visit) bool { return v.BasePath != "/" }

// rewriteRequest removes redhen's cookies, and replaces the headers that programs trust a reverse
// proxy to set.
func rewriteRequest(p *httputil.ProxyRequest, v site.Visit, user Identity) {
	setTarget(p)
	h := p.Out.Header
	removeHeaders(h, "x-forwarded-", "x-real-ip")
	removeIdentity(p.Out)
	setIdentity(h, user, slots.FromContext(p.In.Context()))
	if !strings.EqualFold(h.Get("Upgrade"), "websocket") { // after h2c, requests would bypass this function
		h.Del("Upgrade")
		h.Del("Connection")
	}
	p.SetXForwarded()
	h.Set(serviceHeader, v.Site.ID.String())
	cookies := slices.DeleteFunc(strings.Split(strings.Join(h["Cookie"], "; "), ";"), isRedhenCookie)
	h.Del("Cookie")
	if text := strings.TrimSpace(strings.Join(cookies, ";")); text != "" {
		h.Set("Cookie", text)
	}
	if isSandboxed(v) {
		h.Set("X-Forwarded-Prefix", strings.TrimSuffix(v.BasePath, "/"))
		h.Del("Accept-Encoding") // the sandbox rewrites the links in pages
	}
}

// isRedhenCookie reports whether a NAME=VALUE pair or a Set-Cookie value has a name that redhen
// uses.
func isRedhenCookie(text string) bool {
	name, _, _ := strings.Cut(text, "=")
	name = strings.TrimPrefix(strings.TrimSpace(name), "__Host-")
	return name == "redhen" || strings.HasPrefix(name, "redhen_")
}

// originWideHeaders affect more than one response. In the sandbox, they would affect the circle's
// own pages.
var originWideHeaders = []string{"Set-Cookie", "WWW-Authenticate", "Clear-Site-Data", "Alt-Svc", "NEL", "Report-To", "Service-Worker-Allowed", "Strict-Transport-Security"}

// rewriteResponse removes the headers with which a program could lift the isolation of sites.
func rewriteResponse(resp *http.Response, v site.Visit) {
	h := resp.Header
	h.Del("Permissions-Policy")
	h["Set-Cookie"] = slices.DeleteFunc(h["Set-Cookie"], isRedhenCookie)
	if !isSandboxed(v) {
		return
	}
	for _, name := range originWideHeaders {
		h.Del(name)
	}
	if to := h.Get("Location"); to != "" {
		h.Set("Location", rebaseLocation(to, v))
	}
	if kind := h.Get("Content-Type"); strings.HasPrefix(kind, "text/html") || strings.HasPrefix(kind, "text/css") {
		// ReverseProxy flushes a body of unknown length, and the sandbox rewrites no flushed body.
		resp.ContentLength = max(0, resp.ContentLength)
	}
}

// rebaseLocation moves a redirect within the service below the visitor's base path, whether or not
// the program knows its prefix.
func rebaseLocation(to string, v site.Visit) string {
	path := strings.TrimPrefix(to, v.Origin)
	if !strings.HasPrefix(path, "/") || strings.HasPrefix(path, "//") || strings.HasPrefix(path, v.BasePath) {
		return to
	}
	return v.BasePath + strings.TrimPrefix(path[1:], "~"+v.Site.Name+"/")
}
