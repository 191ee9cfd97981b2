package access

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/account/cookie"
	"redhen/appliance/feature/sharelink"
	"redhen/appliance/feature/site"
	"redhen/appliance/files/budget"
	"redhen/appliance/frontend/page"
)

// sandbox takes the origin from a page: it has no cookies and no storage, and can read nothing that does not allow all to.
const sandbox = "sandbox allow-scripts allow-forms allow-modals allow-pointer-lock allow-downloads allow-popups allow-popups-to-escape-sandbox"

// ticketLife is how long a ticket in an address holds. A page that is opened gets a new one after half of it.
const ticketLife = 12 * time.Hour

// seal sets what keeps a site from the pages with which it shares a host name.
func seal(h http.Header) {
	protect(h)
	h.Set("Content-Security-Policy", sandbox)
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Access-Control-Allow-Origin", "*")
	h.Set("Access-Control-Expose-Headers", "*")
	h.Del("Set-Cookie")
}

// inSandbox answers below Prefix. Only a pass in the address opens anything there: the session of the
// browser does no more than lead a whole page to the right one.
func (k *knock) inSandbox(name, rest string) {
	seal(k.w.Header())
	switch {
	case k.r.Method == http.MethodOptions:
		k.preflight()
	case !k.reads() && !k.sentFrom("null", origin(k.r)), k.r.Header.Get("Service-Worker") != "":
		k.refuse(http.StatusForbidden, "gate.elsewhere")
	case !k.find(name, rest):
	case k.asks() != forPart && k.leadsOn(rest):
	default:
		k.admit()
	}
}

// preflight allows a page of no origin what a page may do at its own.
func (k *knock) preflight() {
	h := k.w.Header()
	h.Set("Access-Control-Allow-Methods", "GET, HEAD, POST, PUT, DELETE")
	h.Set("Access-Control-Allow-Headers", "*")
	h.Set("Access-Control-Max-Age", "7200")
	k.w.WriteHeader(http.StatusNoContent)
}

// leadsOn sends whoever opens a page to the address that is theirs. False: this one is.
func (k *knock) leadsOn(rest string) bool {
	top := Path(k.site.Name)
	me, in := k.session()
	switch hosts := k.cfg.Hosts(k.site); {
	case len(hosts) > 0 && k.r.TLS != nil && !k.draft():
		k.leave(k.below(secure(hosts[0], k.r) + "/" + k.passAtHost(in)))
	case k.raw == "" && !strings.HasSuffix(rest, "/"):
		k.redirect(k.below(top + k.ownPass()))
	case in:
		return k.leadsToTicket(me)
	case k.passed && k.pass == askPass && k.site.Shows(""), k.host() == page.CommonName && !k.opensToAll():
		k.redirect(k.logIn()) // which leads from redhen.local to where they may be logged in already
	case k.ticketed() && k.asks() != forProgram && !strings.HasSuffix(k.pass, framePass):
		// The address was passed on, or they have logged out: nobody is to act as another by chance.
		k.onward(k.plain(), k.below(top+passed(k.pass+framePass)))
	default:
		return false
	}
	return true
}

// leadsToTicket is leadsOn for somebody who is logged in.
func (k *knock) leadsToTicket(me account.Session) bool {
	if !k.passed && k.site.Shows("") { // its address stays one to pass on, until it asks who they are
		return false
	}
	if !k.admits(me) {
		k.who = me
		k.refuse(http.StatusForbidden, "gate.makers")
		return true
	}
	if held, err := k.cfg.Tickets.OpenTicket(k.ticket(), k.scope(), ticketLife/2); err == nil && held.Account == me.Account {
		return false
	}
	ticket, err := k.cfg.Tickets.Ticket(me, k.scope())
	if err != nil {
		k.fail(err)
		return true
	}
	if k.draft() {
		ticket = draftPass + "." + ticket
	}
	k.onward(k.below(Path(k.site.Name)+passed(ticket)), "")
	return true
}

// admit serves who has the pass that is needed.
func (k *knock) admit() {
	var err error
	if k.ticketed() {
		k.who, err = k.cfg.Tickets.OpenTicket(k.ticket(), k.scope(), ticketLife)
	}
	switch {
	case err != nil:
		k.refuseStranger("gate.over")
	case k.admits(k.who) || k.opensBy(k.pass):
		top := Path(k.site.Name)
		v := site.Visit{Base: top + k.ownPass(), Draft: k.draft(), Ask: top + passed(askPass)}
		w := &rebased{ResponseWriter: k.w, base: v.Base, head: k.r.Method == http.MethodHead}
		w.reserve = func(size int64) error { return budget.Reserve(k.r.Context(), size) }
		if v.Draft {
			v.Ask, w.foot = DraftPath(k.site.Name), k.draftNotice()
		}
		k.serve(w, v)
		w.finish()
	case k.who.Account != "":
		k.refuse(http.StatusForbidden, "gate.makers")
	case k.draft():
		k.refuseStranger("gate.makers")
	default:
		k.refuseStranger(Refusal(k.site, sharelink.IsKey(k.pass)))
	}
}

// admits reports whether somebody sees what is asked for without a link.
func (k *knock) admits(who account.Session) bool {
	if k.draft() {
		return k.site.MadeBy(who.Account)
	}
	return k.site.Shows(who.Account)
}

// opensToAll reports whether the address needs nobody to be logged in.
func (k *knock) opensToAll() bool { return sharelink.IsKey(k.pass) || k.site.Shows("") && !k.draft() }

// session is that of the circle's pages. At redhen.local nobody is logged in.
func (k *knock) session() (account.Session, bool) {
	token, ok := cookie.Token(k.r)
	if !ok || k.host() == page.CommonName {
		return account.Session{}, false
	}
	s, err := k.cfg.Tickets.Verify(token)
	return s, err == nil && s.Host == k.host()
}

func (k *knock) draft() bool { return k.pass == draftPass || strings.HasPrefix(k.pass, draftPass+".") }

// ticketed reports whether the pass is meant as a ticket.
func (k *knock) ticketed() bool {
	return k.pass != askPass && k.pass != draftPass && !sharelink.IsKey(k.pass)
}

func (k *knock) ticket() string {
	return strings.TrimSuffix(strings.TrimPrefix(k.pass, draftPass+"."), framePass)
}

// scope is what a ticket in an address opens: at any house, this site or its draft.
func (k *knock) scope() string {
	if k.draft() {
		return scope("draft", k.site)
	}
	return scope("sandbox", k.site)
}

// ownPass is the pass as it stands in the address, if there is one.
func (k *knock) ownPass() string {
	if !k.passed {
		return ""
	}
	return passed(url.PathEscape(k.pass))
}

// passAtHost is what goes along to the site's own host name.
func (k *knock) passAtHost(loggedIn bool) string {
	switch {
	case sharelink.IsKey(k.pass):
		return passed(k.pass)
	case loggedIn && (k.passed || !k.site.Shows("")) && slices.Contains(k.cfg.Names(), k.host()):
		return passed(fromPass + k.host())
	}
	return ""
}

// plain is what was asked for, without anybody's ticket.
func (k *knock) plain() string {
	if k.draft() {
		return k.below(DraftPath(k.site.Name))
	}
	return k.below(Path(k.site.Name))
}

// logIn is the address at which a person of the circle does, and comes back.
func (k *knock) logIn() string {
	back := k.plain()
	if k.site.Shows("") && !k.draft() {
		back = k.below(Path(k.site.Name) + passed(askPass))
	}
	return "/login?to=" + url.QueryEscape(back)
}

func (k *knock) refuseStranger(key string) {
	k.say(http.StatusForbidden, saying{Text: k.words().Say(key), Link: k.logIn(), LinkText: k.words().Say("gate.login")})
}
