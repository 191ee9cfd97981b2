package gateway

import (
	"net/http"
	"slices"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/i18n"
	"redhen/appliance/public/ingress"
)

// hostRouter inspects the host name of a request before the web UI does. It redirects to HTTPS any
// plaintext request that is for a public name or comes from the internet.
type hostRouter struct {
	publicNames     func() []string          // the public names of the web UI, the circle's own name first
	hasCert         func(name string) bool   // reports whether this box has a certificate for name
	originFor       func(host string) string // returns the HTTPS origin of a public host name
	classifySite    func(host string) siteHostStatus
	next            http.Handler
	notReadyHandler http.Handler // explains that the name is still being set up
}

// siteHostStatus classifies a host name that does not belong to the web UI.
type siteHostStatus int

const (
	hostNotSite                siteHostStatus = iota
	hostUnassignedSubdomain                   // a subdomain of the circle's name that no site uses
	hostUnverifiedCustomDomain                // a custom domain that was entered for a site, but whose ownership is not verified
	hostAwaitingCert                          // a site's name that has no certificate yet
	hostSiteReady                             // a site's name that this box can serve
	hostSiteServedElsewhere                   // a site's name whose visitors should go to another house
)

// RouteByHost returns a handler that redirects or refuses requests that must not use plain HTTP, and
// passes the others to next. It uses notReady while a public name has no certificate yet. At a
// former name it also redirects to the current name, unless isAppRequest returns true.
func (g *Gateway) RouteByHost(next, notReady http.Handler, isAppRequest func(*http.Request) bool) http.Handler {
	return &hostRouter{
		publicNames: g.DomainManager.HostNames, hasCert: g.CertManager.HasValidCert, originFor: g.OriginForHost, classifySite: g.classifySiteHost,
		next: g.handleFormerNames(next, isAppRequest), notReadyHandler: notReady,
	}
}

func (g *Gateway) classifySiteHost(host string) siteHostStatus {
	h := g.Sites()
	if _, ok := h.SiteClaimingHost(host); !ok {
		if _, below := g.siteLabel(host); below {
			return hostUnassignedSubdomain
		}
		return hostNotSite
	}
	switch _, ok := h.SiteNameForHost(host); {
	case !ok:
		return hostUnverifiedCustomDomain
	case !h.HasCertificate(host):
		return hostAwaitingCert
	case g.declinesSite(host):
		return hostSiteServedElsewhere
	}
	return hostSiteReady
}

// ServeHTTP implements http.Handler. The redirects and errors that the router itself sends must not
// be cached, because the circle may give up a host name or another circle may take it over.
func (h *hostRouter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	names := h.publicNames()
	host := ingress.RequestHost(r)
	fromInternet, site := account.IsPlaintextFromInternet(r), hostNotSite
	if len(names) > 0 && !slices.Contains(names, host) {
		site = h.classifySite(host)
	}
	switch {
	case site == hostUnassignedSubdomain:
		writePlainError(w, r, http.StatusNotFound, "site-domain.nobody")
	case r.TLS != nil:
		h.serveEncrypted(w, r, host, site)
	case site == hostSiteReady || site == hostSiteServedElsewhere:
		http.Redirect(w, r, h.originFor(host)+r.URL.RequestURI(), http.StatusTemporaryRedirect)
	case site == hostAwaitingCert || site == hostUnverifiedCustomDomain && fromInternet:
		writePlainError(w, r, http.StatusServiceUnavailable, "site-domain.soon")
	case len(names) == 0:
		RejectInternetPlaintext(h.next).ServeHTTP(w, r)
	default:
		h.servePlaintext(w, r, names, fromInternet)
	}
}

// writePlainError responds with the translated message for key as plain text, and forbids caching.
func writePlainError(w http.ResponseWriter, r *http.Request, status int, key string) {
	w.Header().Set("Cache-Control", "no-store")
	http.Error(w, i18n.ForRequest(r).Translate(key), status)
}

// servePlaintext handles a request for the web UI over plain HTTP.
func (h *hostRouter) servePlaintext(w http.ResponseWriter, r *http.Request, names []string, fromInternet bool) {
	host := ingress.RequestHost(r)
	if !slices.Contains(names, host) {
		if !fromInternet || !h.hasCert(names[0]) {
			RejectInternetPlaintext(h.next).ServeHTTP(w, r)
			return
		}
		host = names[0]
	}
	switch {
	case h.hasCert(host):
		http.Redirect(w, r, h.originFor(host)+r.URL.RequestURI(), http.StatusTemporaryRedirect)
	case fromInternet && !strings.HasPrefix(r.URL.Path, "/static/"): // no password may cross the internet unencrypted
		h.notReadyHandler.ServeHTTP(w, r)
	default:
		h.next.ServeHTTP(w, r)
	}
}

// serveEncrypted serves an HTTPS request, unless the browser has sent it to the wrong house. Each
// house has its own host name, but one certificate covers them all, so a browser may reuse an
// existing connection for a request to another house (RFC 9113 §9.1.1). The Host header then
// differs from the TLS server name, and status 421 makes the browser open a new connection. If the
// other house is gone and the new connection also arrives here, the two names match and the request
// is served. A request for a hosted website is accepted on any connection if this box can serve
// that website.
func (h *hostRouter) serveEncrypted(w http.ResponseWriter, r *http.Request, host string, site siteHostStatus) {
	if serverName := r.TLS.ServerName; serverName != "" && !strings.EqualFold(serverName, host) && site != hostSiteReady {
		http.Error(w, "this connection is for a different host name", http.StatusMisdirectedRequest)
		return
	}
	w.Header().Set("Strict-Transport-Security", "max-age=2592000")
	h.next.ServeHTTP(w, r)
}

// RejectInternetPlaintext refuses requests that come from the internet without encryption, except
// for /healthz.
func RejectInternetPlaintext(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// mutant: serve plain HTTP to the internet
		if account.IsPlaintextFromInternet(r) && r.URL.Path != "/healthz" {
			writePlainError(w, r, http.StatusForbidden, "refuse.plain-http")
			return
		}
		next.ServeHTTP(w, r)
	})
}
