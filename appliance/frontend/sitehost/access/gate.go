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

// TicketIssuer say who somebody is; *account.Authenticator makes them.
type TicketIssuer interface {
	VerifySession(token string) (account.Session, error)
	IssueScopedTicket(s account.Session, scope string) (string, error)
	VerifyScopedTicket(text, scope string, maxAge time.Duration) (account.Session, error)
	RedeemScopedTicket(text, scope string, maxAge time.Duration) (account.Session, error)
}

var _ TicketIssuer = (*account.Authenticator)(nil)

// Config is what a Gate stands on. The first group is needed.
type Config struct {
	Sites   site.Sites
	Server  site.Server
	Tickets TicketIssuer
	// IsCircleHost reports whether the circle's pages answer at the Host of a request.
	IsCircleHost func(hostport string) bool

	// SiteForHost returns the name of the site that has a host name, which is in lower case and without a port; nil: none has one.
	SiteForHost func(host string) (name string, ok bool)
	// SiteHosts returns the host names at which a site opens now by https, the best first; nil: none.
	SiteHosts func(site.Site) []string
	// CircleHosts are the public names of the circle's pages, its own first; nil: none.
	CircleHosts   func() []string
	ShareLinks    *sharelink.Manager // nil: no link opens
	LanguagePrefs *langpref.Store    // nil: the browser's language counts
	Logger        *slog.Logger       // nil: none
}

// Gate is that of one box. It is safe for concurrent use.
type Gate struct{ cfg Config }

// New returns a Gate.
func New(cfg Config) *Gate {
	if cfg.SiteForHost == nil {
		cfg.SiteForHost = func(string) (string, bool) { return "", false }
	}
	if cfg.SiteHosts == nil {
		cfg.SiteHosts = func(site.Site) []string { return nil }
	}
	if cfg.CircleHosts == nil {
		cfg.CircleHosts = func() []string { return nil }
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	return &Gate{cfg}
}

// Middleware answers all that is for a site, and leaves the rest to the circle's doors. At the host name of a site they get nothing.
func (g *Gate) Middleware(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		k := &siteRequest{Gate: g, w: w, r: r}
		hostSite, isSite := g.cfg.SiteForHost(k.host())
		name, rest, inSandbox := cutSiteName(r.URL.EscapedPath())
		switch {
		case inSandbox && g.cfg.IsCircleHost(r.Host):
			k.serveSandboxed(name, rest)
		case isSite && !g.cfg.IsCircleHost(r.Host): // whatever a maker enters as a domain, the pages keep theirs
			k.serveAtSiteHost(hostSite)
		case k.isUnassignedHost():
			k.refuse(http.StatusNotFound, "gate.nothing")
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// isUnassignedHost reports whether a browser opens a sub-name of the circle that is nobody's, or a domain at which its site does not answer:
// that has ended, for one.
func (k *siteRequest) isUnassignedHost() bool {
	if kind := k.kind(); kind != kindPage && kind != kindPageOrFrame || k.cfg.IsCircleHost(k.r.Host) {
		return false
	}
	return slices.ContainsFunc(k.cfg.CircleHosts(), func(name string) bool { return strings.HasSuffix(k.host(), "."+name) }) || k.cfg.Sites.IsDomainClaimed(k.host())
}

// siteRequest is one request on its way to a site.
type siteRequest struct {
	*Gate
	w http.ResponseWriter
	r *http.Request

	site site.Site
	parsedPath
	user account.Session // zero for strangers
}

// resolveSite looks for the site and reads the rest of the address. False: the visitor has their answer.
func (k *siteRequest) resolveSite(name, rest string) bool {
	var err error
	var valid bool
	k.site, err = k.cfg.Sites.ByName(name)
	k.parsedPath, valid = parseSitePath(rest)
	switch {
	case errors.Is(err, space.ErrNotFound) || !valid:
		k.refuse(http.StatusNotFound, "gate.nothing")
	case err != nil:
		k.writeUnavailable(err)
	case k.site.DisabledHere:
		k.refuse(http.StatusServiceUnavailable, "gate.hidden")
	default:
		return true
	}
	return false
}

// isValidLinkKey reports whether a text is the key of a link that counts.
func (k *siteRequest) isValidLinkKey(key string) bool {
	return k.cfg.ShareLinks != nil && k.site.Audience >= circlestate.AudienceLinkHolders && k.cfg.ShareLinks.KeyOpensSite(k.r.Context(), key, k.site.ID)
}

// serveSite hands the visit over. The site's side gets nothing by which a browser proves who it is.
func (k *siteRequest) serveSite(w http.ResponseWriter, v site.Visit) {
	v.Site, v.Path, v.Origin, v.User, v.Translator = k.site, k.path, requestOrigin(k.r), k.user.Account, k.translator()
	if v.User != "" {
		v.DisplayName = k.displayName()
	}
	r := k.r.Clone(k.r.Context())
	r.Header.Del("Cookie")
	r.Header.Del("Authorization")
	if k.site.Audience < circlestate.AudiencePublic || v.IsDraft {
		w.Header().Set("X-Robots-Tag", "noindex")
	}
	k.cfg.Server.ServeSite(w, r, v)
}

func (k *siteRequest) displayName() (name string) {
	_ = k.cfg.Sites.Circle.ViewCircleState(func(v circlestate.View) error { // it was read a moment ago; else they have no name
		user, _ := v.Account(k.user.Account)
		name = account.FullName(user)
		return nil
	})
	return name
}

// isReadOnly reports whether the request changes nothing.
func (k *siteRequest) isReadOnly() bool {
	return k.r.Method == http.MethodGet || k.r.Method == http.MethodHead
}

// isFromOrigin reports whether a request has one of these origins, or is no browser's.
func (k *siteRequest) isFromOrigin(origins ...string) bool {
	from := k.r.Header.Get("Origin")
	return from == "" || slices.Contains(origins, strings.ToLower(from))
}

func requestOrigin(r *http.Request) string {
	if r.TLS != nil {
		return "https://" + strings.ToLower(r.Host)
	}
	return "http://" + strings.ToLower(r.Host)
}

// setSecurityHeaders sets what every answer of a site has, wherever it is.
func setSecurityHeaders(h http.Header) {
	h.Set("Permissions-Policy", "publickey-credentials-get=(), publickey-credentials-create=()")
	h.Set("X-Content-Type-Options", "nosniff")
}
