package gateway

import (
	"fmt"
	"html"
	"net/http"
	"net/netip"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/i18n"
	"redhen/appliance/public/domain"
	"redhen/appliance/public/ingress"
	"redhen/provision/ident"
)

// handleFormerNames redirects browsers from a former name to the current one, once that works. Apps
// cannot change their server address, so their requests go to next under every name, and the name
// that they used is recorded.
func (g *Gateway) handleFormerNames(next http.Handler, isAppRequest func(*http.Request) bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS == nil {
			next.ServeHTTP(w, r)
			return
		}
		if client, err := netip.ParseAddrPort(r.RemoteAddr); err == nil {
			g.DomainManager.RecordVisit(r.Host, client.Addr().Unmap())
		}
		names := g.publicNames()
		i := names.indexForRequest(r)
		if i > 0 && canFollowRedirect(r) {
			if origin := g.redirectOrigin(ingress.RequestHost(r), names[i], names[0], isAppRequest(r)); origin != "" {
				forwardTo(w, r, origin+r.URL.RequestURI())
				return
			}
		}
		if i >= 0 && g.hasRemoteAccessFormats() {
			r = r.WithContext(account.WithAppPasswordObserver(r.Context(), func(id ident.AccountID, appPasswordID string) {
				g.appNames.record(id, appPasswordID, names[i].HostPort())
			}))
		}
		next.ServeHTTP(w, r)
	})
}

// forwardTo sends the client to a URL at another origin. A navigation from an open page may follow a
// form, whose content security policy forbids such a redirect. It gets a page that forwards the browser.
func forwardTo(w http.ResponseWriter, r *http.Request, target string) {
	header := w.Header()
	header.Set("Cache-Control", "no-store")
	if r.Header.Get("Sec-Fetch-Site") != "same-origin" || r.Header.Get("Sec-Fetch-Dest") != "document" {
		http.Redirect(w, r, target, http.StatusTemporaryRedirect)
		return
	}
	header.Set("Refresh", "0; url="+target)
	header.Set("Content-Type", "text/html; charset=utf-8")
	header.Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'")
	header.Set("Referrer-Policy", "no-referrer")
	label := i18n.ForRequest(r).Translate("onward.title")
	fmt.Fprintf(w, `<!doctype html><a href="%s">%s</a>`, html.EscapeString(target), html.EscapeString(label))
}

// canFollowRedirect reports whether a request would still work at another origin. The forms,
// uploads and images of a page that is already open would not: the other origin refuses them.
func canFollowRedirect(r *http.Request) bool {
	isFromOpenPage := r.Header.Get("Sec-Fetch-Site") == "same-origin" && r.Header.Get("Sec-Fetch-Mode") != "navigate"
	return (r.Method == http.MethodGet || r.Method == http.MethodHead) && !isFromOpenPage && strings.HasPrefix(r.URL.Path, "/")
}

// redirectOrigin returns the origin under the current name that replaces a host under a former
// name. It returns "" if the request must be served where it is. The paths of apps have no special
// meaning at the host of a site.
func (g *Gateway) redirectOrigin(host string, former, current domain.Settings, hasAppPath bool) string {
	_, isWebUI := g.DomainManager.BoxesForHost(host)
	if isWebUI && hasAppPath || !g.DomainManager.IsVerified() {
		return ""
	}
	target := strings.TrimSuffix(host, former.Domain) + current.Domain
	if isWebUI && current.DNSProvider == domain.ProviderManual {
		target = current.Domain // its certificate does not cover the subdomains of houses
	}
	if !g.CertManager.HasValidCert(target) {
		return ""
	}
	return current.URLForHost(target)
}

// SiteDomains tells the manager of the sites' host names about former names as well.
type SiteDomains struct {
	*domain.Manager
	gateway *Gateway
}

// SiteDomains returns the public names under which sites have their subdomains.
func (g *Gateway) SiteDomains() SiteDomains { return SiteDomains{g.DomainManager, g} }

// SiteLabel is like [domain.Manager.SiteLabel], but also accepts a subdomain of a former name.
func (d SiteDomains) SiteLabel(host string) (string, bool) { return d.gateway.siteLabel(host) }

// siteLabel is like [domain.Manager.SiteLabel], but also accepts a subdomain of a former name.
func (g *Gateway) siteLabel(host string) (label string, ok bool) {
	names := g.publicNames()
	i := names.indexForHost(host)
	if i <= 0 {
		return g.DomainManager.SiteLabel(host)
	}
	label, ok = strings.CutSuffix(host, "."+names[i].Domain)
	_, isWebUI := g.DomainManager.BoxesForHost(host)
	return label, ok && label != "" && !isWebUI && names[i].DNSProvider != domain.ProviderManual
}

// formerSiteHosts returns the subdomains of former names at which this box serves sites.
func (g *Gateway) formerSiteHosts() (hosts []string) {
	names := g.publicNames()
	for i, name := range names {
		if i == 0 || names.indexForHost(name.Domain) != i || name.DNSProvider == domain.ProviderManual {
			continue
		}
		sites, _ := g.Sites().List() // on error, no site is known
		for _, s := range sites {
			if !s.IsDisabledOnThisBox && !s.IsDeleted {
				hosts = append(hosts, s.Name+"."+name.Domain)
			}
		}
	}
	return hosts
}
