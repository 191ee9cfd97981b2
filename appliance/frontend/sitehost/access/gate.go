// Package access stands before the sites of a circle: it finds which one a request is for and who visits, lets in
// who may see it, and keeps what the site sends away from the circle's pages and from other sites.
package access

import (
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/account/langpref"
	"redhen/appliance/feature/sharelink"
	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/circlestate"
)

// Tickets say who somebody is; *account.Accounts makes them.
type Tickets interface {
	Verify(token string) (account.Session, error)
	Ticket(s account.Session, scope string) (string, error)
	OpenTicket(text, scope string, life time.Duration) (account.Session, error)
	SpendTicket(text, scope string, life time.Duration) (account.Session, error)
}

var _ Tickets = (*account.Accounts)(nil)

// Config is what a Gate stands on. The first group is needed.
type Config struct {
	Sites   site.Sites
	Server  site.Server
	Tickets Tickets
	// Own reports whether the circle's pages answer at the Host of a request.
	Own func(hostport string) bool

	// SiteOf returns the name of the site that has a host name, which is in lower case and without a port; nil: none has one.
	SiteOf func(host string) (name string, ok bool)
	// Hosts returns the host names at which a site opens now by https, the best first; nil: none.
	Hosts func(site.Site) []string
	// Names are the public names of the circle's pages, its own first; nil: none.
	Names   func() []string
	Links   *sharelink.Links  // nil: no link opens
	Tongues *langpref.Tongues // nil: the browser's language counts
	Logger  *slog.Logger      // nil: none
}

// Gate is that of one box. It is safe for concurrent use.
type Gate struct{ cfg Config }

// New returns a Gate.
func New(cfg Config) *Gate {
	if cfg.SiteOf == nil {
		cfg.SiteOf = func(string) (string, bool) { return "", false }
	}
	if cfg.Hosts == nil {
		cfg.Hosts = func(site.Site) []string { return nil }
	}
	if cfg.Names == nil {
		cfg.Names = func() []string { return nil }
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	return &Gate{cfg}
}

// Before answers all that is for a site, and leaves the rest to the circle's doors. At the host name of a site they get nothing.
func (g *Gate) Before(doors http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		k := &knock{Gate: g, w: w, r: r}
		named, isSite := g.cfg.SiteOf(k.host())
		name, rest, inSandbox := cutName(r.URL.EscapedPath())
		switch {
		case inSandbox && g.cfg.Own(r.Host):
			k.inSandbox(name, rest)
		case isSite && !g.cfg.Own(r.Host): // whatever a maker enters as a domain, the pages keep theirs
			k.atHost(named)
		case k.strayed():
			k.refuse(http.StatusNotFound, "gate.nothing")
		default:
			doors.ServeHTTP(w, r)
		}
	})
}

// strayed reports whether a browser opens a sub-name of the circle that is nobody's, or a domain at which its site does not answer:
// that has ended, for one.
func (k *knock) strayed() bool {
	if asks := k.asks(); asks != forPage && asks != forEither || k.cfg.Own(k.r.Host) {
		return false
	}
	return slices.ContainsFunc(k.cfg.Names(), func(name string) bool { return strings.HasSuffix(k.host(), "."+name) }) || k.cfg.Sites.Claims(k.host())
}

// knock is one request on its way to a site.
type knock struct {
	*Gate
	w http.ResponseWriter
	r *http.Request

	site site.Site
	address
	who account.Session // zero for strangers
}

// find looks for the site and reads the rest of the address. False: the visitor has their answer.
func (k *knock) find(name, rest string) bool {
	var err error
	var clean bool
	k.site, err = k.cfg.Sites.Named(name)
	k.address, clean = parseAddress(rest)
	switch {
	case errors.Is(err, space.ErrNotFound) || !clean:
		k.refuse(http.StatusNotFound, "gate.nothing")
	case err != nil:
		k.fail(err)
	case k.site.Hidden:
		k.refuse(http.StatusServiceUnavailable, "gate.hidden")
	default:
		return true
	}
	return false
}

// opensBy reports whether a text is the key of a link that counts.
func (k *knock) opensBy(key string) bool {
	return k.cfg.Links != nil && k.site.Audience >= circlestate.ForLinks && k.cfg.Links.OpensSite(k.r.Context(), key, k.site.ID)
}

// serve hands the visit over. The site's side gets nothing by which a browser proves who it is.
func (k *knock) serve(w http.ResponseWriter, v site.Visit) {
	v.Site, v.Path, v.Origin, v.Who, v.Words = k.site, k.path, origin(k.r), k.who.Account, k.words()
	if v.Who != "" {
		v.Called = k.called()
	}
	r := k.r.Clone(k.r.Context())
	r.Header.Del("Cookie")
	r.Header.Del("Authorization")
	if k.site.Audience < circlestate.ForEverybody || v.Draft {
		w.Header().Set("X-Robots-Tag", "noindex")
	}
	k.cfg.Server.ServeSite(w, r, v)
}

func (k *knock) called() (name string) {
	_ = k.cfg.Sites.Circle.Directory(func(v circlestate.View) error { // it was read a moment ago; else they have no name
		person, _ := v.Account(k.who.Account)
		name = account.FullName(person)
		return nil
	})
	return name
}

// reads reports whether the request changes nothing.
func (k *knock) reads() bool { return k.r.Method == http.MethodGet || k.r.Method == http.MethodHead }

// sentFrom reports whether a request has one of these origins, or is no browser's.
func (k *knock) sentFrom(origins ...string) bool {
	from := k.r.Header.Get("Origin")
	return from == "" || slices.Contains(origins, strings.ToLower(from))
}

func origin(r *http.Request) string {
	if r.TLS != nil {
		return "https://" + strings.ToLower(r.Host)
	}
	return "http://" + strings.ToLower(r.Host)
}

// protect sets what every answer of a site has, wherever it is.
func protect(h http.Header) {
	h.Set("Permissions-Policy", "publickey-credentials-get=(), publickey-credentials-create=()")
	h.Set("X-Content-Type-Options", "nosniff")
}
