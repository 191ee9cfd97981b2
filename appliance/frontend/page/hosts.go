package page

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// CommonName leads to the box of this house, whatever it is called. A browser
// would send what is stored under it to any box of any house: so nothing is.
const CommonName = "redhen.local"

// AtCommonName lists what redhen.local itself answers at a box that is taken: what needs no
// cookie.
func AtCommonName(path string) bool {
	return slices.Contains([]string{"/", "/manifest.webmanifest", "/language", "/claim", "/found", "/p", "/p/photo", "/p/look", "/join", "/join/stop", "/joining", "/live/joining", "/live/start", "/receive", "/box/retire", "/box/anew"}, path) ||
		strings.HasPrefix(path, "/static/") || strings.HasPrefix(path, "/arrive/")
}

// Redirect leads on with GET. A browser does not follow a form to another host name (the
// policy's form-action holds for redirects, too): there, a page leads on.
func (q *Request) Redirect(to string) {
	if q.R.Method == http.MethodGet || q.R.Method == http.MethodHead || !q.leaves(to) {
		http.Redirect(q.W, q.R, to, http.StatusSeeOther)
		return
	}
	if strings.HasPrefix(to, "/") {
		to = q.OwnURL(q.R) + to
	}
	q.W.Header().Set("Refresh", "0; url="+to)
	if err := q.Show("message", Page{Title: q.Say("onward.title"), Body: Message{Title: q.Say("onward.title"), Link: to, LinkText: q.Say("onward.link")}}); err != nil {
		q.Logger.Error("page", "err", err)
	}
}

// leaves reports whether an address is not answered at the host name of the request.
func (q *Request) leaves(to string) bool {
	u, err := url.Parse(to)
	if err != nil {
		return false
	}
	if u.Host != "" {
		return !strings.EqualFold(u.Host, q.R.Host)
	}
	return HostOf(q.R.Host) == CommonName && q.Circle.Claimed() && !AtCommonName(u.Path)
}

// OwnName is the best host name of this box, empty when it has none.
func (s *Site) OwnName() string {
	for _, name := range s.Names() {
		if name != CommonName {
			return name
		}
	}
	return ""
}

// OwnURL is the start of addresses at this box's own name, at the port of the request. A box
// without a name has its address, as far as that is known.
func (s *Site) OwnURL(r *http.Request) string {
	if name := s.OwnName(); name != "" {
		return urlAt(name, r)
	}
	return s.AddressURL(r)
}

// AddressURL is OwnURL by the address that the request reached; empty when that is not known.
func (s *Site) AddressURL(r *http.Request) string {
	local, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	if local == nil {
		return ""
	}
	at, err := netip.ParseAddrPort(local.String())
	if err != nil {
		return ""
	}
	a := at.Addr().Unmap()
	if a.Is6() {
		a = besides(a)
	}
	if !a.IsValid() {
		return ""
	}
	return urlAt(a.String(), r)
}

// besides is the IPv4 address of the network card that has a: people can type it, and
// browsers open no address of one link alone.
func besides(a netip.Addr) netip.Addr {
	cards, err := net.Interfaces()
	if err != nil {
		return netip.Addr{}
	}
	for _, card := range cards {
		addrs, _ := card.Addrs() // one that has just gone has none
		var own bool
		var v4 netip.Addr
		for _, has := range addrs {
			p, err := netip.ParsePrefix(has.String())
			if err != nil {
				continue
			}
			own = own || p.Addr() == a.WithZone("")
			if p.Addr().Is4() && !v4.IsValid() {
				v4 = p.Addr()
			}
		}
		if own {
			return v4
		}
	}
	return netip.Addr{}
}

func urlAt(host string, r *http.Request) string {
	if _, port, err := net.SplitHostPort(r.Host); err == nil {
		return "http://" + net.JoinHostPort(host, port)
	}
	return "http://" + host
}

// Here is the start of addresses as the person reached us; at redhen.local, our own name's.
func (q *Request) Here() string {
	if HostOf(q.R.Host) == CommonName {
		if own := q.OwnURL(q.R); own != "" {
			return own
		}
	}
	scheme := "http://"
	if q.R.TLS != nil {
		scheme = "https://"
	}
	return scheme + q.R.Host
}

// HostOf is the host of host:port, in lower case, without brackets and the dot of a full name.
func HostOf(hostport string) string {
	host, _, err := net.SplitHostPort(hostport)
	if err != nil {
		host = hostport
	}
	return strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
}
