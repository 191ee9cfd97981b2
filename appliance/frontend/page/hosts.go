package page

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// SharedHostName leads to the box of this house, whatever it is called. A browser
// would send what is stored under it to any box of any house: so nothing is.
const SharedHostName = "redhen.local"

// IsServedAtSharedHost lists what redhen.local itself answers at a box that is taken: what needs no
// cookie.
func IsServedAtSharedHost(path string) bool {
	return slices.Contains([]string{"/", "/manifest.webmanifest", "/language", "/claim", "/found", "/p", "/p/photo", "/p/look", "/join", "/join/stop", "/joining", "/live/joining", "/live/start", "/receive", "/box/retire", "/box/anew"}, path) ||
		strings.HasPrefix(path, "/static/") || strings.HasPrefix(path, "/arrive/")
}

// Redirect leads on with GET. A browser does not follow a form to another host name (the
// policy's form-action holds for redirects, too): there, a page leads on.
func (q *Request) Redirect(to string) {
	if q.R.Method == http.MethodGet || q.R.Method == http.MethodHead || !q.isCrossHost(to) {
		http.Redirect(q.W, q.R, to, http.StatusSeeOther)
		return
	}
	if strings.HasPrefix(to, "/") {
		to = q.BoxBaseURL(q.R) + to
	}
	q.W.Header().Set("Refresh", "0; url="+to)
	if err := q.Render("message", Page{Title: q.Translate("onward.title"), Body: Message{Title: q.Translate("onward.title"), Link: to, LinkText: q.Translate("onward.link")}}); err != nil {
		q.Logger.Error("page", "err", err)
	}
}

// isCrossHost reports whether an address is not answered at the host name of the request.
func (q *Request) isCrossHost(to string) bool {
	u, err := url.Parse(to)
	if err != nil {
		return false
	}
	if u.Host != "" {
		return !strings.EqualFold(u.Host, q.R.Host)
	}
	return NormalizeHost(q.R.Host) == SharedHostName && q.Circle.IsClaimed() && !IsServedAtSharedHost(u.Path)
}

// BoxHostName is the best host name of this box, empty when it has none.
func (s *Renderer) BoxHostName() string {
	for _, name := range s.HostNames() {
		if name != SharedHostName {
			return name
		}
	}
	return ""
}

// BoxBaseURL is the start of addresses at this box's own name, at the port of the request. A box
// without a name has its address, as far as that is known.
func (s *Renderer) BoxBaseURL(r *http.Request) string {
	if name := s.BoxHostName(); name != "" {
		return baseURLForHost(name, r)
	}
	return s.IPBaseURL(r)
}

// IPBaseURL is BoxBaseURL by the address that the request reached; empty when that is not known.
func (s *Renderer) IPBaseURL(r *http.Request) string {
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
		a = interfaceIPv4(a)
	}
	if !a.IsValid() {
		return ""
	}
	return baseURLForHost(a.String(), r)
}

// interfaceIPv4 is the IPv4 address of the network card that has a: people can type it, and
// browsers open no address of one link alone.
func interfaceIPv4(a netip.Addr) netip.Addr {
	ifaces, err := net.Interfaces()
	if err != nil {
		return netip.Addr{}
	}
	for _, iface := range ifaces {
		addrs, _ := iface.Addrs() // one that has just gone has none
		var matches bool
		var v4 netip.Addr
		for _, addr := range addrs {
			p, err := netip.ParsePrefix(addr.String())
			if err != nil {
				continue
			}
			matches = matches || p.Addr() == a.WithZone("")
			if p.Addr().Is4() && !v4.IsValid() {
				v4 = p.Addr()
			}
		}
		if matches {
			return v4
		}
	}
	return netip.Addr{}
}

func baseURLForHost(host string, r *http.Request) string {
	if _, port, err := net.SplitHostPort(r.Host); err == nil {
		return "http://" + net.JoinHostPort(host, port)
	}
	return "http://" + host
}

// BaseURL is the start of addresses as the person reached us; at redhen.local, our own name's.
func (q *Request) BaseURL() string {
	if NormalizeHost(q.R.Host) == SharedHostName {
		if own := q.BoxBaseURL(q.R); own != "" {
			return own
		}
	}
	scheme := "http://"
	if q.R.TLS != nil {
		scheme = "https://"
	}
	return scheme + q.R.Host
}

// NormalizeHost is the host of host:port, in lower case, without brackets and the dot of a full name.
func NormalizeHost(hostport string) string {
	host, _, err := net.SplitHostPort(hostport)
	if err != nil {
		host = hostport
	}
	return strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
}
