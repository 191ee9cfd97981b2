package appliance

import (
	"net/http"
	"slices"
	"strings"

	"redhen/appliance/i18n"
	"redhen/appliance/public/ingress"
)

// nameDoor looks at the name that a visitor asks for, before the pages do: whoever asks for
// a public name in clear, or comes from the internet, is led to where it is encrypted.
type nameDoor struct {
	names func() []string        // by which the circle is opened from everywhere, its own first
	held  func(name string) bool // there is a certificate for it
	site  func(host string) siteName
	next  http.Handler
	soon  http.Handler // says that a name is being made ready
}

// siteName is what a name is that the pages do not have.
type siteName int

const (
	noSite       siteName = iota
	nobodysName           // it lies below the circle's, and no site has it
	claimedName           // a site wants it as its own domain, which may be anybody's yet
	unreadyName           // a site's, without a certificate
	readyName             // a site's
	declinedName          // a site's, whose visitors are better off at another house
)

func (a *Appliance) newNameDoor(next http.Handler) *nameDoor {
	return &nameDoor{names: a.public.domain.Names, held: a.public.certs.Has, site: a.siteName, next: next, soon: http.HandlerFunc(a.pages.Soon)}
}

func (a *Appliance) siteName(host string) siteName {
	h := a.public.hosts
	if _, ok := h.At(host); !ok {
		if _, below := a.public.domain.Below(host); below {
			return nobodysName
		}
		return noSite
	}
	switch _, ok := h.SiteOf(host); {
	case !ok:
		return claimedName
	case !h.Ready(host):
		return unreadyName
	case a.declines(host):
		return declinedName
	}
	return readyName
}

// ServeHTTP implements http.Handler. What it answers itself holds for this moment alone, and
// no browser keeps it: a name may end, or go to another circle.
func (d *nameDoor) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	names := d.names()
	host := ingress.HostOf(r)
	outside, site := inClearFromInternet(r), noSite
	if len(names) > 0 && !slices.Contains(names, host) {
		site = d.site(host)
	}
	switch {
	case site == nobodysName:
		plainly(w, r, http.StatusNotFound, "hosts.nobody")
	case r.TLS != nil:
		d.encrypted(w, r, host, site)
	case site == readyName || site == declinedName:
		http.Redirect(w, r, "https://"+host+r.URL.RequestURI(), http.StatusTemporaryRedirect)
	case site == unreadyName || site == claimedName && outside:
		plainly(w, r, http.StatusServiceUnavailable, "hosts.soon")
	case len(names) == 0:
		homeOnly(d.next).ServeHTTP(w, r)
	default:
		d.inClear(w, r, names, outside)
	}
}

func plainly(w http.ResponseWriter, r *http.Request, status int, key string) {
	w.Header().Set("Cache-Control", "no-store")
	http.Error(w, i18n.For(r).Say(key), status)
}

// inClear serves who asks for the pages by http.
func (d *nameDoor) inClear(w http.ResponseWriter, r *http.Request, names []string, outside bool) {
	host := ingress.HostOf(r)
	if !slices.Contains(names, host) {
		if !outside || !d.held(names[0]) {
			homeOnly(d.next).ServeHTTP(w, r)
			return
		}
		host = names[0]
	}
	switch {
	case d.held(host):
		http.Redirect(w, r, "https://"+host+r.URL.RequestURI(), http.StatusTemporaryRedirect)
	case outside && !strings.HasPrefix(r.URL.Path, "/static/"): // nobody's password goes through the internet in clear
		d.soon.ServeHTTP(w, r)
	default:
		d.next.ServeHTTP(w, r)
	}
}

// encrypted serves who came to the right house. A browser sends requests for another house
// over a connection that it has, since one certificate is good for all (RFC 9113 §9.1.1);
// told so, it opens one to that house. Whose house is gone asked for it from the start, and
// is served. A site is as well at any house that shows it.
func (d *nameDoor) encrypted(w http.ResponseWriter, r *http.Request, host string, site siteName) {
	if opened := r.TLS.ServerName; opened != "" && !strings.EqualFold(opened, host) && site != readyName {
		http.Error(w, "another house", http.StatusMisdirectedRequest)
		return
	}
	w.Header().Set("Strict-Transport-Security", "max-age=2592000")
	d.next.ServeHTTP(w, r)
}
