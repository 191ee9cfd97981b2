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

// sandboxPolicy is the content security policy that gives a page an opaque origin. Such a page has
// no cookies or storage, and can read only resources that allow all origins.
const sandboxPolicy = "sandbox allow-scripts allow-forms allow-modals allow-pointer-lock allow-downloads allow-popups allow-popups-to-escape-sandbox"

// urlTicketTTL is how long a ticket in a URL is valid. After half of that time, opening a page
// issues a new ticket.
const urlTicketTTL = 12 * time.Hour

// setSandboxHeaders sets the headers that isolate a site from the circle's pages at the same host
// name.
func setSandboxHeaders(h http.Header) {
	setSecurityHeaders(h)
	h.Set("Content-Security-Policy", sandboxPolicy)
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Access-Control-Allow-Origin", "*")
	h.Set("Access-Control-Expose-Headers", "*")
	h.Del("Set-Cookie")
}

// serveSandboxed serves a request below SitePathPrefix. Only a credential in the URL grants access
// there. The browser's session is used only to redirect a top-level page to the URL with the right
// credential.
func (k *siteRequest) serveSandboxed(name, rest string) {
	setSandboxHeaders(k.w.Header())
	switch {
	case k.r.Method == http.MethodOptions:
		k.servePreflight()
	case !k.isGetOrHead() && !k.isFromOrigin("null", requestOrigin(k.r)), k.r.Header.Get("Service-Worker") != "":
		k.refuse(http.StatusForbidden, "gate.elsewhere")
	case !k.resolveSite(name, rest):
	case k.kind() != kindSubresource && k.redirectIfNeeded(rest):
	default:
		k.authorizeSandboxed()
	}
}

// servePreflight answers a CORS preflight request. It allows a page with an opaque origin to do
// what a page may do at its own origin.
func (k *siteRequest) servePreflight() {
	h := k.w.Header()
	h.Set("Access-Control-Allow-Methods", "GET, HEAD, POST, PUT, DELETE")
	h.Set("Access-Control-Allow-Headers", "*")
	h.Set("Access-Control-Max-Age", "7200")
	k.w.WriteHeader(http.StatusNoContent)
}

// redirectIfNeeded redirects a visitor who opens a page to the right URL for that visitor. It
// reports false if the request is already at that URL.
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
		k.redirect(k.loginURL()) // from redhen.local, this leads to a host where the user may be logged in
	case k.hasTicket() && k.kind() != kindNonBrowser && !strings.HasSuffix(k.credential, credentialFrameSuffix):
		// The URL was shared, or the user has logged out. Nobody should act as another user by
		// accident.
		k.redirectPageOrFrame(k.urlWithoutTicket(), k.urlBelow(root+credentialSegment(k.credential+credentialFrameSuffix)))
	default:
		return false
	}
	return true
}

// redirectToTicketURL is the part of redirectIfNeeded that handles a logged-in user.
func (k *siteRequest) redirectToTicketURL(user account.Session) bool {
	if !k.hasCredential && k.site.IsVisibleTo("") { // keep the URL shareable until the site asks who the visitor is
		return false
	}
	if !k.canView(user) {
		k.user = user
		k.refuse(http.StatusForbidden, "gate.makers")
		return true
	}
	if ticketUser, err := k.cfg.TicketIssuer.VerifyScopedTicket(k.urlTicket(), k.urlTicketScope(), urlTicketTTL/2); err == nil && ticketUser.Account == user.Account {
		return false
	}
	ticket, err := k.cfg.TicketIssuer.IssueScopedTicket(user, k.urlTicketScope())
	if err != nil {
		k.writeUnavailable(err)
		return true
	}
	if k.isDraft() {
		ticket = credentialDraft + "." + ticket
	}
	k.redirectPageOrFrame(k.urlBelow(SitePath(k.site.Name)+credentialSegment(ticket)), "")
	return true
}

// authorizeSandboxed serves the site if the URL has the required credential, and refuses the
// request otherwise.
func (k *siteRequest) authorizeSandboxed() {
	var err error
	if k.hasTicket() {
		k.user, err = k.cfg.TicketIssuer.VerifyScopedTicket(k.urlTicket(), k.urlTicketScope(), urlTicketTTL)
	}
	switch {
	case err != nil:
		k.refuseAnonymous("gate.over")
	case k.canView(k.user) || k.isValidLinkKey(k.credential):
		root := SitePath(k.site.Name)
		v := site.Visit{BasePath: root + k.currentCredentialSegment(), IsDraft: k.isDraft(), LoginURL: root + credentialSegment(credentialIdentify)}
		w := &sandboxWriter{ResponseWriter: k.w, siteBasePath: v.BasePath, isHEAD: k.r.Method == http.MethodHead}
		w.reserveMemory = func(size int64) error { return budget.Reserve(k.r.Context(), size) }
		if v.IsDraft {
			v.LoginURL, w.footerHTML = DraftPath(k.site.Name), k.draftBanner()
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

// canView reports whether a user may see the requested site or draft without a share link.
func (k *siteRequest) canView(user account.Session) bool {
	if k.isDraft() {
		return k.site.HasEditor(user.Account)
	}
	return k.site.IsVisibleTo(user.Account)
}

// isOpenWithoutLogin reports whether the URL can be opened without logging in.
func (k *siteRequest) isOpenWithoutLogin() bool {
	return sharelink.IsKey(k.credential) || k.site.IsVisibleTo("") && !k.isDraft()
}

// circleSession returns the user's session on the circle's pages. Nobody is logged in at
// redhen.local.
func (k *siteRequest) circleSession() (account.Session, bool) {
	token, ok := cookie.SessionToken(k.r)
	if !ok || k.host() == page.SharedHostName {
		return account.Session{}, false
	}
	s, err := k.cfg.TicketIssuer.VerifySession(token)
	return s, err == nil && s.Host == k.host()
}

func (k *siteRequest) isDraft() bool {
	return k.credential == credentialDraft || strings.HasPrefix(k.credential, credentialDraft+".")
}

// hasTicket reports whether the credential in the URL is meant to be a ticket. It does not verify
// the ticket.
func (k *siteRequest) hasTicket() bool {
	return k.credential != credentialIdentify && k.credential != credentialDraft && !sharelink.IsKey(k.credential)
}

func (k *siteRequest) urlTicket() string {
	return strings.TrimSuffix(strings.TrimPrefix(k.credential, credentialDraft+"."), credentialFrameSuffix)
}

// urlTicketScope returns the scope of a ticket in a URL. The scope is this site or its draft, at
// any house.
func (k *siteRequest) urlTicketScope() string {
	if k.isDraft() {
		return ticketScope("draft", k.site)
	}
	return ticketScope("sandbox", k.site)
}

// currentCredentialSegment returns the credential segment of the request's URL, or "" if it has
// none.
func (k *siteRequest) currentCredentialSegment() string {
	if !k.hasCredential {
		return ""
	}
	return credentialSegment(url.PathEscape(k.credential))
}

// siteHostCredentialSegment returns the credential segment to include in a redirect to the site's
// own host name.
func (k *siteRequest) siteHostCredentialSegment(loggedIn bool) string {
	switch {
	case sharelink.IsKey(k.credential):
		return credentialSegment(k.credential)
	case loggedIn && (k.hasCredential || !k.site.IsVisibleTo("")) && slices.Contains(k.cfg.CircleHosts(), k.host()):
		return credentialSegment(credentialLoginHostPrefix + k.host())
	}
	return ""
}

// urlWithoutTicket returns the requested URL without any ticket.
func (k *siteRequest) urlWithoutTicket() string {
	if k.isDraft() {
		return k.urlBelow(DraftPath(k.site.Name))
	}
	return k.urlBelow(SitePath(k.site.Name))
}

// loginURL returns the URL at which a user of the circle logs in and then returns to the site.
func (k *siteRequest) loginURL() string {
	back := k.urlWithoutTicket()
	if k.site.IsVisibleTo("") && !k.isDraft() {
		back = k.urlBelow(SitePath(k.site.Name) + credentialSegment(credentialIdentify))
	}
	return "/login?to=" + url.QueryEscape(back)
}

// refuseAnonymous responds to an anonymous visitor with 403 and a login link.
func (k *siteRequest) refuseAnonymous(key string) {
	k.writeMessagePage(http.StatusForbidden, messagePage{Text: k.translator().Translate(key), Link: k.loginURL(), LinkText: k.translator().Translate("gate.login")})
}
