package appliance

import (
	"net/http"
	"slices"
	"strings"

	"redhen/appliance/i18n"
	"redhen/appliance/public/ingress"
)

// hostRouter looks at the name that a visitor asks for, before the pages do: whoever asks for
// a public name in clear, or comes from the internet, is led to where it is encrypted.
type hostRouter struct {
	publicNames     func() []string        // by which the circle is opened from everywhere, its own first
	hasCert         func(name string) bool // there is a certificate for it
	classifySite    func(host string) siteHostStatus
	next            http.Handler
	notReadyHandler http.Handler // says that a name is being made ready
}

// siteHostStatus is what a name is that the pages do not have.
type siteHostStatus int

const (
	hostNotSite      siteHostStatus = iota
	hostUnassigned                  // it lies below the circle's, and no site has it
	hostUnverified                  // a site wants it as its own domain, which may be anybody's yet
	hostAwaitingCert                // a site's, without a certificate
	hostSiteReady                   // a site's
	hostSiteDeclined                // a site's, whose visitors are better off at another house
)

func (a *Appliance) newHostRouter(next http.Handler) *hostRouter {
	return &hostRouter{publicNames: a.public.domain.HostNames, hasCert: a.public.certs.HasValidCert, classifySite: a.classifySiteHost, next: next, notReadyHandler: http.HandlerFunc(a.webServer.ServeComingSoon)}
}

func (a *Appliance) classifySiteHost(host string) siteHostStatus {
	h := a.public.siteHosts
	if _, ok := h.ClaimingSite(host); !ok {
		if _, below := a.public.domain.SiteLabel(host); below {
			return hostUnassigned
		}
		return hostNotSite
	}
	switch _, ok := h.SiteNameForHost(host); {
	case !ok:
		return hostUnverified
	case !h.HasCertificate(host):
		return hostAwaitingCert
	case a.declinesSite(host):
		return hostSiteDeclined
	}
	return hostSiteReady
}

// ServeHTTP implements http.Handler. What it answers itself holds for this moment alone, and
// no browser keeps it: a name may end, or go to another circle.
func (d *hostRouter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	names := d.publicNames()
	host := ingress.RequestHost(r)
	fromInternet, site := isPlaintextFromInternet(r), hostNotSite
	if len(names) > 0 && !slices.Contains(names, host) {
		site = d.classifySite(host)
	}
	switch {
	case site == hostUnassigned:
		writePlainError(w, r, http.StatusNotFound, "hosts.nobody")
	case r.TLS != nil:
		d.serveEncrypted(w, r, host, site)
	case site == hostSiteReady || site == hostSiteDeclined:
		http.Redirect(w, r, "https://"+host+r.URL.RequestURI(), http.StatusTemporaryRedirect)
	case site == hostAwaitingCert || site == hostUnverified && fromInternet:
		writePlainError(w, r, http.StatusServiceUnavailable, "hosts.soon")
	case len(names) == 0:
		rejectInternetPlaintext(d.next).ServeHTTP(w, r)
	default:
		d.servePlaintext(w, r, names, fromInternet)
	}
}

func writePlainError(w http.ResponseWriter, r *http.Request, status int, key string) {
	w.Header().Set("Cache-Control", "no-store")
	http.Error(w, i18n.ForRequest(r).Translate(key), status)
}

// servePlaintext serves who asks for the pages by http.
func (d *hostRouter) servePlaintext(w http.ResponseWriter, r *http.Request, names []string, fromInternet bool) {
	host := ingress.RequestHost(r)
	if !slices.Contains(names, host) {
		if !fromInternet || !d.hasCert(names[0]) {
			rejectInternetPlaintext(d.next).ServeHTTP(w, r)
			return
		}
		host = names[0]
	}
	switch {
	case d.hasCert(host):
		http.Redirect(w, r, "https://"+host+r.URL.RequestURI(), http.StatusTemporaryRedirect)
	case fromInternet && !strings.HasPrefix(r.URL.Path, "/static/"): // nobody's password goes through the internet in clear
		d.notReadyHandler.ServeHTTP(w, r)
	default:
		d.next.ServeHTTP(w, r)
	}
}

// serveEncrypted serves who came to the right house. A browser sends requests for another house
// over a connection that it has, since one certificate is good for all (RFC 9113 §9.1.1);
// told so, it opens one to that house. Whose house is gone asked for it from the start, and
// is served. A site is as well at any house that shows it.
func (d *hostRouter) serveEncrypted(w http.ResponseWriter, r *http.Request, host string, site siteHostStatus) {
	if serverName := r.TLS.ServerName; serverName != "" && !strings.EqualFold(serverName, host) && site != hostSiteReady {
		http.Error(w, "another house", http.StatusMisdirectedRequest)
		return
	}
	w.Header().Set("Strict-Transport-Security", "max-age=2592000")
	d.next.ServeHTTP(w, r)
}
