package appliance

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"redhen/appliance/ingress"
	"redhen/provision/p2p/netaddr"
)

// nameDoor looks at the name that a visitor asks for, before the pages do: whoever asks for
// a public name in clear, or comes from the internet, is led to where it is encrypted.
type nameDoor struct {
	names func() []string        // by which the circle is opened from everywhere, its own first
	held  func(name string) bool // there is a certificate for it
	next  http.Handler
	soon  http.Handler // says that a name is being made ready
}

// ServeHTTP implements http.Handler. What it answers itself holds for this moment alone, and
// no browser keeps it: a name may end, or go to another circle.
func (d *nameDoor) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	names := d.names()
	host := ingress.HostOf(r)
	if r.TLS != nil {
		d.encrypted(w, r, host)
		return
	}
	if len(names) == 0 {
		d.next.ServeHTTP(w, r)
		return
	}
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	outside := netaddr.IsPublic(from.Addr().Unmap())
	if !slices.Contains(names, host) {
		if !outside || !d.held(names[0]) {
			d.next.ServeHTTP(w, r)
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
// is served.
func (d *nameDoor) encrypted(w http.ResponseWriter, r *http.Request, host string) {
	if opened := r.TLS.ServerName; opened != "" && !strings.EqualFold(opened, host) {
		http.Error(w, "another house", http.StatusMisdirectedRequest)
		return
	}
	w.Header().Set("Strict-Transport-Security", "max-age=2592000")
	d.next.ServeHTTP(w, r)
}
