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
	whoCookie   = "__Host-redhen_visitor" // a ticket for this site at this host name
	keyCookie   = "__Host-redhen_key"     // the key of its link
	askedCookie = "__Host-redhen_asked"   // ties the ticket that comes back to the browser that left
)

const (
	backLife  = time.Minute // of the ticket with which a browser comes back
	askedLife = 24 * time.Hour
	keyLife   = 400 * 24 * time.Hour // browsers keep none longer
)

// VisitPath is that of the circle's page which tells a site who visits.
const VisitPath = "/visit"

// scope names what a ticket opens.
func scope(kind string, s site.Site, more ...string) string {
	return fmt.Sprintf("%s %d %s", kind, uint64(s.ID), strings.Join(more, " "))
}

// atHost answers at a host name of a site's own.
func (k *knock) atHost(name string) {
	h := k.w.Header()
	protect(h)
	h.Set("Referrer-Policy", "strict-origin-when-cross-origin")
	h.Set("Origin-Agent-Cluster", "?1") // no document.domain
	switch {
	case !k.reads() && (!k.sentFrom(origin(k.r)) || cookie.Foreign(k.r)):
		k.refuse(http.StatusForbidden, "gate.elsewhere")
	case !k.find(name, k.r.URL.EscapedPath()):
	case k.r.TLS == nil && (k.passed || !k.site.Shows("")):
		k.redirect(secure(k.host(), k.r) + k.r.URL.RequestURI())
	case k.passed && k.asks() != forPart:
		k.takePass()
	case k.passed:
		k.refuse(http.StatusNotFound, "gate.nothing")
	default:
		k.admitAtHost()
	}
}

func (k *knock) admitAtHost() {
	k.who, _ = k.cfg.Tickets.OpenTicket(k.cookie(whoCookie), scope("host", k.site, k.host()), account.SessionLife) // else a stranger
	if k.who.Account != "" || !k.site.Shows("") {
		h := k.w.Header() // browsers send cookies for the circle's other sites, too: they are of one "site" to them
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Content-Security-Policy", "frame-ancestors 'self'")
	}
	switch key := k.cookie(keyCookie); {
	case k.site.Shows(k.who.Account) || k.opensBy(key):
		k.serve(k.w, site.Visit{Base: "/", Ask: "/" + passed(askPass)})
	case k.asks() != forPart:
		k.toVisit("")
	default:
		k.refuse(http.StatusForbidden, Refusal(k.site, key != ""))
	}
}

// takePass turns a pass into a cookie, and leads to the address without it.
func (k *knock) takePass() {
	from, asks := strings.CutPrefix(k.pass, fromPass)
	switch {
	case asks || k.pass == askPass:
		k.toVisit(from)
	case sharelink.IsKey(k.pass) && k.opensBy(k.pass):
		k.setCookie(keyCookie, k.pass, keyLife)
		k.redirect(k.below("/"))
	case sharelink.IsKey(k.pass) && k.site.Shows(""):
		k.redirect(k.below("/"))
	case sharelink.IsKey(k.pass):
		k.say(http.StatusForbidden, saying{Text: k.words().Say("gate.link.ended"), Link: k.below("/"), LinkText: k.words().Say("gate.login")})
	default:
		k.comeBack()
	}
}

// toVisit sends a browser to the circle's pages, at a name of theirs at which it may be logged in.
func (k *knock) toVisit(from string) {
	names := k.cfg.Names()
	if len(names) == 0 {
		k.refuse(http.StatusForbidden, Refusal(k.site, false))
		return
	}
	if !slices.Contains(names, from) {
		from = names[0]
	}
	asked := k.cookie(askedCookie) // several pages may be on their way
	if asked == "" {
		asked = rand.Text()
	}
	k.setCookie(askedCookie, asked, askedLife)
	k.redirect(secure(from, k.r) + VisitPath + "?" + url.Values{"site": {k.site.Name}, "at": {k.host()}, "n": {asked}, "to": {k.below("/")}}.Encode())
}

// comeBack takes the ticket of the visit page. In another browser it is worth nothing: so nobody can make a visitor somebody else.
func (k *knock) comeBack() {
	who, err := k.cfg.Tickets.SpendTicket(k.pass, scope("back", k.site, k.host(), k.cookie(askedCookie)), backLife)
	if err != nil {
		k.say(http.StatusForbidden, saying{Text: k.words().Say("gate.late"), Link: k.below("/"), LinkText: k.words().Say("gate.again")})
		return
	}
	ticket, err := k.cfg.Tickets.Ticket(who, scope("host", k.site, k.host()))
	if err != nil {
		k.fail(err)
		return
	}
	k.setCookie(whoCookie, ticket, account.SessionLife)
	k.redirect(k.below("/"))
}

// cookie returns one of the host's, unless another site has caused the request.
func (k *knock) cookie(name string) string {
	if all := k.r.CookiesNamed(name); len(all) == 1 && k.r.TLS != nil && !cookie.Foreign(k.r) {
		return all[0].Value
	}
	return ""
}

func (k *knock) setCookie(name, value string, life time.Duration) {
	http.SetCookie(k.w, &http.Cookie{Name: name, Value: value, Path: "/", MaxAge: int(life.Seconds()), Secure: true, HttpOnly: true, SameSite: http.SameSiteLaxMode})
}

// Question is a site's wish to know who visits, as it comes to VisitPath.
type Question struct {
	Site site.Site
	// Back is where the visitor was, for going on as a stranger.
	Back string

	gate              *Gate
	start, host, mark string
	to                string
}

// Question reads the address of a request for VisitPath; space.ErrNotFound unless it names a site and one of its own host names.
func (g *Gate) Question(r *http.Request) (Question, error) {
	v := r.URL.Query()
	s, err := g.cfg.Sites.Named(v.Get("site"))
	if err != nil {
		return Question{}, err
	}
	q := Question{Site: s, gate: g, start: secure(v.Get("at"), r), host: v.Get("at"), mark: v.Get("n"), to: page.LocalPath(v.Get("to"))}
	if name, ok := g.cfg.SiteOf(q.host); !ok || name != s.Name || q.mark == "" || !isHostName(q.host) {
		return Question{}, space.ErrNotFound
	}
	q.Back = q.start + q.to
	return q, nil
}

// Answer returns the address that tells the site who somebody is: once, within a minute, in the browser that asked.
func (q Question) Answer(who account.Session) (string, error) {
	ticket, err := q.gate.cfg.Tickets.Ticket(who, scope("back", q.Site, q.host, q.mark))
	return q.start + "/" + passed(ticket) + q.to[1:], err
}

func isHostName(host string) bool {
	return strings.Trim(host, "abcdefghijklmnopqrstuvwxyz0123456789-.") == ""
}
