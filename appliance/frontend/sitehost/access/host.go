package access

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/account/cookie"
	"redhen/appliance/feature/sharelink"
	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
)

// The cookies of a site's host name. Browsers take such names from that very host alone.
const (
	visitorCookie    = "__Host-redhen_visitor" // a ticket for this site at this host name
	linkKeyCookie    = "__Host-redhen_key"     // the key of its link
	loginNonceCookie = "__Host-redhen_asked"   // ties the ticket that comes back to the browser that left
)

const (
	returnTicketTTL = time.Minute // of the ticket with which a browser comes back
	loginNonceTTL   = 24 * time.Hour
	linkKeyTTL      = 400 * 24 * time.Hour // browsers keep none longer
)

// SiteLoginPath is that of the circle's page which tells a site who visits.
const SiteLoginPath = "/visit"

// ticketScope names what a ticket opens.
func ticketScope(kind string, s site.Site, more ...string) string {
	return fmt.Sprintf("%s %d %s", kind, uint64(s.ID), strings.Join(more, " "))
}

// serveAtSiteHost answers at a host name of a site's own.
func (k *siteRequest) serveAtSiteHost(name string) {
	h := k.w.Header()
	setSecurityHeaders(h)
	h.Set("Referrer-Policy", "strict-origin-when-cross-origin")
	h.Set("Origin-Agent-Cluster", "?1") // no document.domain
	switch {
	case !k.isReadOnly() && (!k.isFromOrigin(requestOrigin(k.r)) || cookie.IsCrossOrigin(k.r)):
		k.refuse(http.StatusForbidden, "gate.elsewhere")
	case !k.resolveSite(name, k.r.URL.EscapedPath()):
	case k.r.TLS == nil && (k.hasCredential || !k.site.IsVisibleTo("")):
		k.redirect(httpsOrigin(k.host(), k.r) + k.r.URL.RequestURI())
	case k.hasCredential && k.kind() != kindSubresource:
		k.redeemCredential()
	case k.hasCredential:
		k.refuse(http.StatusNotFound, "gate.nothing")
	default:
		k.authorizeAtSiteHost()
	}
}

func (k *siteRequest) authorizeAtSiteHost() {
	k.user, _ = k.cfg.Tickets.VerifyScopedTicket(k.hostCookie(visitorCookie), ticketScope("host", k.site, k.host()), account.SessionLifetime) // else a stranger
	if k.user.Account != "" || !k.site.IsVisibleTo("") {
		h := k.w.Header() // browsers send cookies for the circle's other sites, too: they are of one "site" to them
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Content-Security-Policy", "frame-ancestors 'self'")
	}
	switch key := k.hostCookie(linkKeyCookie); {
	case k.site.IsVisibleTo(k.user.Account) || k.isValidLinkKey(key):
		k.serveSite(k.w, site.Visit{BasePath: "/", LoginURL: "/" + credentialSegment(credentialIdentify)})
	case k.kind() != kindSubresource:
		k.redirectToSiteLogin("")
	default:
		k.refuse(http.StatusForbidden, RefusalMessageKey(k.site, key != ""))
	}
}

// redeemCredential turns a pass into a cookie, and leads to the address without it.
func (k *siteRequest) redeemCredential() {
	loginHost, hasLoginHost := strings.CutPrefix(k.credential, credentialLoginHostPrefix)
	switch {
	case hasLoginHost || k.credential == credentialIdentify:
		k.redirectToSiteLogin(loginHost)
	case sharelink.IsKey(k.credential) && k.isValidLinkKey(k.credential):
		k.setHostCookie(linkKeyCookie, k.credential, linkKeyTTL)
		k.redirect(k.urlBelow("/"))
	case sharelink.IsKey(k.credential) && k.site.IsVisibleTo(""):
		k.redirect(k.urlBelow("/"))
	case sharelink.IsKey(k.credential):
		k.writeMessagePage(http.StatusForbidden, messagePage{Text: k.translator().Translate("gate.link.ended"), Link: k.urlBelow("/"), LinkText: k.translator().Translate("gate.login")})
	default:
		k.finishSiteLogin()
	}
}

// redirectToSiteLogin sends a browser to the circle's pages, at a name of theirs at which it may be logged in.
func (k *siteRequest) redirectToSiteLogin(loginHost string) {
	names := k.cfg.CircleHosts()
	if len(names) == 0 {
		k.refuse(http.StatusForbidden, RefusalMessageKey(k.site, false))
		return
	}
	if !slices.Contains(names, loginHost) {
		loginHost = names[0]
	}
	nonce := k.hostCookie(loginNonceCookie) // several pages may be on their way
	if nonce == "" {
		nonce = rand.Text()
	}
	k.setHostCookie(loginNonceCookie, nonce, loginNonceTTL)
	k.redirect(httpsOrigin(loginHost, k.r) + SiteLoginPath + "?" + url.Values{"site": {k.site.Name}, "at": {k.host()}, "n": {nonce}, "to": {k.urlBelow("/")}}.Encode())
}

// finishSiteLogin takes the ticket of the visit page. In another browser it is worth nothing: so nobody can make a visitor somebody else.
func (k *siteRequest) finishSiteLogin() {
	user, err := k.cfg.Tickets.RedeemScopedTicket(k.credential, ticketScope("back", k.site, k.host(), k.hostCookie(loginNonceCookie)), returnTicketTTL)
	if err != nil {
		k.writeMessagePage(http.StatusForbidden, messagePage{Text: k.translator().Translate("gate.late"), Link: k.urlBelow("/"), LinkText: k.translator().Translate("gate.again")})
		return
	}
	ticket, err := k.cfg.Tickets.IssueScopedTicket(user, ticketScope("host", k.site, k.host()))
	if err != nil {
		k.writeUnavailable(err)
		return
	}
	k.setHostCookie(visitorCookie, ticket, account.SessionLifetime)
	k.redirect(k.urlBelow("/"))
}

// hostCookie returns one of the host's, unless another site has caused the request.
func (k *siteRequest) hostCookie(name string) string {
	if all := k.r.CookiesNamed(name); len(all) == 1 && k.r.TLS != nil && !cookie.IsCrossOrigin(k.r) {
		return all[0].Value
	}
	return ""
}

func (k *siteRequest) setHostCookie(name, value string, maxAge time.Duration) {
	http.SetCookie(k.w, &http.Cookie{Name: name, Value: value, Path: "/", MaxAge: int(maxAge.Seconds()), Secure: true, HttpOnly: true, SameSite: http.SameSiteLaxMode})
}

// LoginRequest is a site's wish to know who visits, as it comes to SiteLoginPath.
type LoginRequest struct {
	Site site.Site
	// ReturnURL is where the visitor was, for going on as a stranger.
	ReturnURL string

	gate                    *Gate
	siteOrigin, host, nonce string
	returnPath              string
}

// ParseLoginRequest reads the address of a request for SiteLoginPath; space.ErrNotFound unless it names a site and one of its own host names.
func (g *Gate) ParseLoginRequest(r *http.Request) (LoginRequest, error) {
	v := r.URL.Query()
	s, err := g.cfg.Sites.ByName(v.Get("site"))
	if err != nil {
		return LoginRequest{}, err
	}
	q := LoginRequest{Site: s, gate: g, siteOrigin: httpsOrigin(v.Get("at"), r), host: v.Get("at"), nonce: v.Get("n"), returnPath: page.SafeRedirectPath(v.Get("to"))}
	if name, ok := g.cfg.SiteForHost(q.host); !ok || name != s.Name || q.nonce == "" || !isHostName(q.host) {
		return LoginRequest{}, space.ErrNotFound
	}
	q.ReturnURL = q.siteOrigin + q.returnPath
	return q, nil
}

// CallbackURL returns the address that tells the site who somebody is: once, within a minute, in the browser that asked.
func (q LoginRequest) CallbackURL(user account.Session) (string, error) {
	ticket, err := q.gate.cfg.Tickets.IssueScopedTicket(user, ticketScope("back", q.Site, q.host, q.nonce))
	return q.siteOrigin + "/" + credentialSegment(ticket) + q.returnPath[1:], err
}

func isHostName(host string) bool {
	return strings.Trim(host, "abcdefghijklmnopqrstuvwxyz0123456789-.") == ""
}
