package access

import (
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"redhen/appliance/feature/site"
	"redhen/appliance/frontend/page"
)

// Prefix begins the paths of sites at the circle's own host names.
const Prefix = "/~"

// A pass stands between the top of a site and the path, as /=PASS/. It is a ticket, the key of a link, or one of these.
const (
	askPass   = ""      // find out who I am
	draftPass = "draft" // the same, for the draft; and what stands before a ticket for the draft
	fromPass  = "@"     // the same, at the public name that follows
	framePass = "~"     // after a ticket: the page is in a frame
)

// address is what follows the name of a site.
type address struct {
	passed bool
	pass   string
	path   string // unescaped, with a slash in front
	raw    string // path as it was sent, without that slash
}

// cutName takes the name of a site off an escaped path. The rest is empty, or begins with a slash.
func cutName(path string) (name, rest string, ok bool) {
	for _, prefix := range []string{Prefix, "/%7E", "/%7e"} {
		if after, ok := strings.CutPrefix(path, prefix); ok {
			name, _, _ = strings.Cut(after, "/")
			return strings.ToLower(name), after[len(name):], true
		}
	}
	return "", "", false
}

// parseAddress reads an escaped path from the top of a site. False: no browser asks for such a one.
func parseAddress(rest string) (a address, ok bool) {
	a.raw = strings.TrimPrefix(rest, "/")
	first, after, _ := strings.Cut(a.raw, "/")
	first, _ = url.PathUnescape(first) // else the path is refused below
	if pass, passed := strings.CutPrefix(first, "="); passed {
		a.passed, a.pass, a.raw = true, pass, after
	}
	a.raw = strings.TrimLeft(a.raw, "/") // two slashes would lead to another host
	path, err := url.PathUnescape("/" + a.raw)
	a.path = path
	steps := strings.Split(path, "/")
	return a, err == nil && !strings.ContainsAny(path, "\\\x00") && !slices.Contains(steps, "..") && !slices.Contains(steps, ".") && !strings.HasPrefix(path, "/=")
}

func passed(pass string) string { return "=" + pass + "/" }

// below returns what was asked for, with its query, below another top.
func (k *knock) below(top string) string {
	if k.r.URL.RawQuery != "" {
		return top + k.raw + "?" + k.r.URL.RawQuery
	}
	return top + k.raw
}

// Path is where a site opens from any of the circle's pages: what a button leads to. Whoever is logged in is known there.
func Path(name string) string { return Prefix + name + "/" }

// KnownPath is Path, and a site for everybody learns who visits, too.
func KnownPath(name string) string { return Path(name) + passed(askPass) }

// DraftPath is where its makers look at the draft. That is in the sandbox, also where the site has a host name.
func DraftPath(name string) string { return Path(name) + passed(draftPass) }

// Address is one at which a site opens.
type Address struct {
	// URL ends with a slash.
	URL string
	// World says that it is a host name of the site's own, which opens everywhere. Others open where the request came
	// from, in the sandbox; see appliance/feature/site/DESIGN.md for what a site cannot do there.
	World bool
}

// With returns the address with the key of the site's link; for an empty key the address itself.
func (a Address) With(key string) string {
	if key == "" {
		return a.URL
	}
	return a.URL + passed(key)
}

// Addresses returns those of a site for whoever has asked for one of the circle's pages, the best first, and at least one. Near are starts of
// addresses at which others in the house reach this box, such as "http://mill.local"; they come before the request's own.
func (g *Gate) Addresses(r *http.Request, s site.Site, near ...string) (list []Address) {
	for _, host := range g.cfg.Hosts(s) {
		list = append(list, Address{URL: secure(host, r) + "/", World: true})
	}
	if r.TLS == nil {
		near = append(slices.Clone(near), origin(r))
	} else if len(list) == 0 {
		near = append([]string{origin(r)}, near...)
	}
	for _, start := range near {
		if a := (Address{URL: start + Path(s.Name)}); start != "" && !slices.Contains(list, a) {
			list = append(list, a)
		}
	}
	return list
}

// secure is the start of addresses at a public name, at the port of the request if that came by https.
func secure(host string, r *http.Request) string {
	if _, port, err := net.SplitHostPort(r.Host); err == nil && r.TLS != nil {
		return "https://" + net.JoinHostPort(host, port)
	}
	return "https://" + host
}

func (k *knock) host() string { return page.HostOf(k.r.Host) }
