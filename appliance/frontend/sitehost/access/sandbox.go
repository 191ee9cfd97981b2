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

// sandboxPolicy takes the origin from a page: it has no cookies and no storage, and can read nothing that does not allow all to.
const sandboxPolicy = "sandbox allow-scripts allow-forms allow-modals allow-pointer-lock allow-downloads allow-popups allow-popups-to-escape-sandbox"

// urlTicketTTL is how long a ticket in an address holds. A page that is opened gets a new one after half of it.
const urlTicketTTL = 12 * time.Hour

// setSandboxHeaders sets what keeps a site from the pages with which it shares a host name.
func setSandboxHeaders(h http.Header) {
	setSecurityHeaders(h)
	h.Set("Content-Security-Policy", sandboxPolicy)
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Access-Control-Allow-Origin", "*")
	h.Set("Access-Control-Expose-Headers", "*")
	h.Del("Set-Cookie")
}

// serveSandboxed answers below Prefix. Only a pass in the address opens anything there: the session of the
// browser does no more than lead a whole page to the right one.
func (k *siteRequest) serveSandboxed(name, rest string) {
	setSandboxHeaders(k.w.Header())
	switch {
	case k.r.Method == http.MethodOptions:
		k.servePreflight()
	case !k.isReadOnly() && !k.isFromOrigin("null", requestOrigin(k.r)), k.r.Header.Get("Service-Worker") != "":
		k.refuse(http.StatusForbidden, "gate.elsewhere")
	case !k.resolveSite(name, rest):
	case k.kind() != kindSubresource && k.redirectIfNeeded(rest):
	default:
		k.authorizeSandboxed()
	}
}

// servePreflight allows a page of no origin what a page may do at its own.
func (k *siteRequest) servePreflight() {
	h := k.w.Header()
	h.Set("Access-Control-Allow-Methods", "GET, HEAD, POST, PUT, DELETE")
	h.Set("Access-Control-Allow-Headers", "*")
	h.Set("Access-Control-Max-Age", "7200")
	k.w.WriteHeader(http.StatusNoContent)
}

// redirectIfNeeded sends whoever opens a page to the address that is theirs. False: this one is.
func (k *siteRequest) redirectIfNeeded(rest string) bool {
	root := SitePath(k.site.Name)
	user, loggedIn := k.circleSession()
	switch hosts := k.cfg.SiteHosts(k.site); {
	case len(hosts) > 0 && k.r.TLS != nil && !k.isDraft():
		k.redirectCrossHost(k.urlBelow(httpsOrigin(hosts[0], k.r) + "/" + k.siteHostCredentialSegment(loggedIn)))
	case k.rawPath == "" && !strings.HasSuffix(rest, "/"):
		k.redirect(k.urlBelow(root + k.currentCredentialSegment()))
	case loggedIn:
		return k.redirectToTicketURL(user)
	case k.hasCredential && k.credential == credentialIdentify && k.site.IsVisibleTo(""), k.host() == page.SharedHostName && !k.isOpenWithoutLogin():
		k.redirect(k.loginURL()) // which leads from redhen.local to where they may be logged in already
	case k.hasTicket() && k.kind() != kindNonBrowser && !strings.HasSuffix(k.credential, credentialFrameSuffix):
		// The address was passed on, or they have logged out: nobody is to act as another by chance.
		k.redirectByFraming(k.urlWithoutTicket(), k.urlBelow(root+credentialSegment(k.credential+credentialFrameSuffix)))
	default:
		return false
	}
	return true
}

// redirectToTicketURL is redirectIfNeeded for somebody who is logged in.
func (k *siteRequest) redirectToTicketURL(user account.Session) bool {
	if !k.hasCredential && k.site.IsVisibleTo("") { // its address stays one to pass on, until it asks who they are
		return false
	}
	if !k.canView(user) {
		k.user = user
		k.refuse(http.StatusForbidden, "gate.makers")
		return true
	}
	if ticketUser, err := k.cfg.Tickets.VerifyScopedTicket(k.urlTicket(), k.urlTicketScope(), urlTicketTTL/2); err == nil && ticketUser.Account == user.Account {
		return false
	}
	ticket, err := k.cfg.Tickets.IssueScopedTicket(user, k.urlTicketScope())
	if err != nil {
		k.writeUnavailable(err)
		return true
	}
	if k.isDraft() {
		ticket = credentialDraft + "." + ticket
	}
	k.redirectByFraming(k.urlBelow(SitePath(k.site.Name)+credentialSegment(ticket)), "")
	return true
}

// authorizeSandboxed serves who has the pass that is needed.
func (k *siteRequest) authorizeSandboxed() {
	var err error
	if k.hasTicket() {
		k.user, err = k.cfg.Tickets.VerifyScopedTicket(k.urlTicket(), k.urlTicketScope(), urlTicketTTL)
	}
	switch {
	case err != nil:
		k.refuseAnonymous("gate.over")
	case k.canView(k.user) || k.isValidLinkKey(k.credential):
		root := SitePath(k.site.Name)
		v := site.Visit{BasePath: root + k.currentCredentialSegment(), IsDraft: k.isDraft(), LoginURL: root + credentialSegment(credentialIdentify)}
		w := &sandboxWriter{ResponseWriter: k.w, base: v.BasePath, isHEAD: k.r.Method == http.MethodHead}
		w.reserveMemory = func(size int64) error { return budget.Reserve(k.r.Context(), size) }
		if v.IsDraft {
			v.LoginURL, w.footer = DraftPath(k.site.Name), k.draftBanner()
		}
		k.serveSite(w, v)
		w.finish()
	case k.user.Account != "":
		k.refuse(http.StatusForbidden, "gate.makers")
	case k.isDraft():
		k.refuseAnonymous("gate.makers")
	default:
		k.refuseAnonymous(RefusalMessageKey(k.site, sharelink.IsKey(k.credential)))
	}
}

// canView reports whether somebody sees what is asked for without a link.
func (k *siteRequest) canView(user account.Session) bool {
	if k.isDraft() {
		return k.site.HasEditor(user.Account)
	}
	return k.site.IsVisibleTo(user.Account)
}

// isOpenWithoutLogin reports whether the address needs nobody to be logged in.
func (k *siteRequest) isOpenWithoutLogin() bool {
	return sharelink.IsKey(k.credential) || k.site.IsVisibleTo("") && !k.isDraft()
}

// circleSession is that of the circle's pages. At redhen.local nobody is logged in.
func (k *siteRequest) circleSession() (account.Session, bool) {
	token, ok := cookie.SessionToken(k.r)
	if !ok || k.host() == page.SharedHostName {
		return account.Session{}, false
	}
	s, err := k.cfg.Tickets.VerifySession(token)
	return s, err == nil && s.Host == k.host()
}

func (k *siteRequest) isDraft() bool {
	return k.credential == credentialDraft || strings.HasPrefix(k.credential, credentialDraft+".")
}

// hasTicket reports whether the pass is meant as a ticket.
func (k *siteRequest) hasTicket() bool {
	return k.credential != credentialIdentify && k.credential != credentialDraft && !sharelink.IsKey(k.credential)
}

func (k *siteRequest) urlTicket() string {
	return strings.TrimSuffix(strings.TrimPrefix(k.credential, credentialDraft+"."), credentialFrameSuffix)
}

// urlTicketScope is what a ticket in an address opens: at any house, this site or its draft.
func (k *siteRequest) urlTicketScope() string {
	if k.isDraft() {
		return ticketScope("draft", k.site)
	}
	return ticketScope("sandbox", k.site)
}

// currentCredentialSegment is the pass as it stands in the address, if there is one.
func (k *siteRequest) currentCredentialSegment() string {
	if !k.hasCredential {
		return ""
	}
	return credentialSegment(url.PathEscape(k.credential))
}

// siteHostCredentialSegment is what goes along to the site's own host name.
func (k *siteRequest) siteHostCredentialSegment(loggedIn bool) string {
	switch {
	case sharelink.IsKey(k.credential):
		return credentialSegment(k.credential)
	case loggedIn && (k.hasCredential || !k.site.IsVisibleTo("")) && slices.Contains(k.cfg.CircleHosts(), k.host()):
		return credentialSegment(credentialLoginHostPrefix + k.host())
	}
	return ""
}

// urlWithoutTicket is what was asked for, without anybody's ticket.
func (k *siteRequest) urlWithoutTicket() string {
	if k.isDraft() {
		return k.urlBelow(DraftPath(k.site.Name))
	}
	return k.urlBelow(SitePath(k.site.Name))
}

// loginURL is the address at which a person of the circle does, and comes back.
func (k *siteRequest) loginURL() string {
	back := k.urlWithoutTicket()
	if k.site.IsVisibleTo("") && !k.isDraft() {
		back = k.urlBelow(SitePath(k.site.Name) + credentialSegment(credentialIdentify))
	}
	return "/login?to=" + url.QueryEscape(back)
}

func (k *siteRequest) refuseAnonymous(key string) {
	k.writeMessagePage(http.StatusForbidden, messagePage{Text: k.translator().Translate(key), Link: k.loginURL(), LinkText: k.translator().Translate("gate.login")})
}
