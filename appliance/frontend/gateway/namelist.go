package gateway

import (
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"redhen/appliance/public/domain"
	"redhen/appliance/public/ingress"
)

// nameList holds the circle's public names: the current one, then the former ones, newest first.
// After a change of port, two names have the same domain.
type nameList []domain.Settings

// publicNames returns the circle's names, or nil if it has none or this box cannot read them yet.
func (g *Gateway) publicNames() nameList {
	s, ok, err := g.DomainManager.Settings()
	if err != nil || !ok {
		return nil
	}
	return s.AllNames()
}

func (names nameList) former() nameList { return names[min(1, len(names)):] }

// indexForHost returns the index of the newest name whose domain is host, or else is the parent of
// host. It returns -1 if there is none.
func (names nameList) indexForHost(host string) int {
	if i := slices.IndexFunc(names, func(s domain.Settings) bool { return s.Domain == host }); i >= 0 {
		return i
	}
	_, parent, _ := strings.Cut(host, ".")
	return slices.IndexFunc(names, func(s domain.Settings) bool { return s.Domain == parent })
}

// indexForRequest is like indexForHost for an HTTPS request. The port decides only between names
// with the same domain, because a router may forward any port to the box.
func (names nameList) indexForRequest(r *http.Request) int {
	newest := names.indexForHost(ingress.RequestHost(r))
	if newest < 0 {
		return -1
	}
	_, port, err := net.SplitHostPort(r.Host)
	if err != nil {
		port = strconv.Itoa(domain.DefaultPort)
	}
	return max(newest, slices.IndexFunc(names, func(s domain.Settings) bool {
		return s.Domain == names[newest].Domain && strconv.Itoa(int(s.HTTPSPort())) == port
	}))
}

// OriginForHost returns the HTTPS origin of a public host name, with the port of the name that the
// host belongs to. The custom domain of a site has the port of the current name.
func (g *Gateway) OriginForHost(host string) string { return g.publicNames().originForHost(host) }

func (names nameList) originForHost(host string) string {
	if len(names) == 0 {
		return "https://" + host
	}
	return names[max(0, names.indexForHost(host))].URLForHost(host)
}

// hasOtherPort reports whether another name in the list has the same domain as name.
func (names nameList) hasOtherPort(name domain.Settings) bool {
	return slices.ContainsFunc(names, func(s domain.Settings) bool { return s.Domain == name.Domain && s.HTTPSPort() != name.HTTPSPort() })
}
