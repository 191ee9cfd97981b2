package access

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/account/cookie"
	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/budget"
	"redhen/appliance/frontend/page"
)

// sandboxPolicy is the content security policy that gives a page an opaque origin. Such a page has
// no cookies or storage, and can read only resources that allow all origins.
const sandboxPolicy = "sandbox allow-scripts allow-forms allow-modals allow-pointer-lock allow-downloads allow-popups allow-popups-to-escape-sandbox"

// urlTicketTTL is the lifetime of a ticket in the URL of a site, which is a signed token that
// identifies the visitor. A logged-in user who opens a page after half of that time gets a new
// ticket.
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

// serveSandboxed serves a request for /~NAME/... in a content security policy sandbox. name is the
// name of the site, and rest is the escaped path after it. Cookies grant no access there: only a
// signed token or a share link key in the URL does. The browser's login session is used only to
// redirect a top-level page to a URL that contains the user's token.
func (sr *siteRequest) serveSandboxed(name, rest string) {
	setSandboxHeaders(sr.w.Header())
	switch {
	case sr.r.Method == http.MethodOptions:
		sr.servePreflight()
	case !sr.isGetOrHead() && !sr.isFromOrigin("null", requestOrigin(sr.r)), sr.r.Header.Get("Service-Worker") != "":
		sr.refuse(http.StatusForbidden, "site-access.elsewhere")
	case !sr.resolveSite(name, rest):
	case sr.kind() != kindSubresource && sr.redirectIfNeeded(rest):
	default:
		sr.authorizeSandboxed()
	}
}

// servePreflight answers a CORS preflight request. A sandboxed page has an opaque origin, so even
// its requests to its own site are cross-origin. The response allows what a page could normally do
// at its own origin.
func (sr *siteRequest) servePreflight() {
	h := sr.w.Header()
	h.Set("Access-Control-Allow-Methods", "GET, HEAD, POST, PUT, DELETE")
	h.Set("Access-Control-Allow-Headers", "*")
	h.Set("Access-Control-Max-Age", "7200")
	sr.w.WriteHeader(http.StatusNoContent)
}

// redirectIfNeeded redirects a visitor who opens a page of a sandboxed site if another URL is the
// right one for them, such as the site's own host name or a URL with the visitor's token. rest is
// the URL path after the site name. The method reports false, and sends nothing, if the requested
// URL is already right.
func (sr *siteRequest) redirectIfNeeded(rest string) bool {
	root := SitePath(sr.site.Name)
	user, loggedIn := sr.circleSession()
	switch hosts := sr.cfg.SiteHosts(sr.site); {
	case len(hosts) > 0 && sr.r.TLS != nil && !sr.isDraft():
		sr.redirectCrossHost(sr.urlBelow(sr.httpsOrigin(hosts[0], sr.r) + "/" + sr.siteHostCredentialSegment(loggedIn)))
	case sr.rawPath == "" && !strings.HasSuffix(rest, "/"):
		sr.redirect(sr.urlBelow(root + sr.currentCredentialSegment()))
	case loggedIn:
		return sr.redirectToTicketURL(user)
	case sr.hasCredential && sr.credential == credentialIdentifyVisitor && sr.site.IsVisibleTo(""), sr.host() == page.SharedLocalHostName && !sr.isOpenWithoutLogin():
		sr.redirect(sr.loginURL()) // redhen.local has no sessions, so this leads to a host where the user may be logged in
	case sr.hasTicket() && sr.kind() != kindNonBrowser && !strings.HasSuffix(sr.credential, credentialFrameSuffix):
		// The URL contains a user's token, but nobody is logged in at this browser: the URL was
		// shared, or the user has logged out. Remove the token from the URL of a top-level page, so
		// that nobody acts as another user by accident.
		sr.redirectPageOrFrame(sr.urlWithoutTicket(), sr.urlBelow(root+credentialSegment(sr.credential+credentialFrameSuffix)))
	default:
		return false
	}
	return true
}

// redirectToTicketURL redirects a logged-in user to a URL that contains a new ticket, which is a
// signed token that identifies them to the site. It refuses a user who may not view the site. It
// reports false, and sends nothing, if the requested URL needs no ticket or already has a recent
// one for this user.
func (sr *siteRequest) redirectToTicketURL(user account.Session) bool {
	if !sr.hasCredential && sr.site.IsVisibleTo("") { // a public site's URL gets no user token unless the site asks who is visiting, so it can be shared
		return false
	}
	if !sr.canView(user) {
		sr.userSession = user
		sr.refuse(http.StatusForbidden, EditorsOnlyMessageKey(sr.site))
		return true
	}
	if ticketUser, err := sr.cfg.TicketIssuer.VerifyScopedTicket(sr.urlTicket(), sr.urlTicketScope(), urlTicketTTL/2); err == nil && ticketUser.Account == user.Account {
		return false
	}
	ticket, err := sr.cfg.TicketIssuer.IssueScopedTicket(user, sr.urlTicketScope())
	if err != nil {
		sr.writeUnavailable(err)
		return true
	}
	if sr.isDraft() {
		ticket = credentialDraft + "." + ticket
	}
	sr.redirectPageOrFrame(sr.urlBelow(SitePath(sr.site.Name)+credentialSegment(ticket)), "")
	return true
}

// authorizeSandboxed serves a hosted site at /~NAME/ if the site is public or the URL contains a
// valid user token or share link key. Otherwise it refuses the request.
func (sr *siteRequest) authorizeSandboxed() {
	var err error
	if sr.linkKey = sr.credential; sr.hasTicket() {
		err = sr.identify(sr.urlTicket(), sr.urlTicketScope(), urlTicketTTL)
	}
	switch {
	case err != nil:
		sr.refuseAnonymous("site-access.over")
	case sr.canView(sr.userSession) || sr.isValidLinkKey(sr.credential):
		root := SitePath(sr.site.Name)
		v := site.Visit{BasePath: root + sr.currentCredentialSegment(), IsDraft: sr.isDraft(), LoginURL: root + credentialSegment(credentialIdentifyVisitor)}
		w := &sandboxWriter{ResponseWriter: sr.w, siteBasePath: v.BasePath, isHEAD: sr.r.Method == http.MethodHead}
		w.reserveMemory = func(size int64) error { return budget.Reserve(sr.r.Context(), size) }
		if v.IsDraft {
			v.LoginURL, w.footerHTML = DraftPath(sr.site.Name), sr.draftBanner()
		}
		sr.serveSite(w, v)
		w.finish()
	case sr.userSession.Account != "":
		sr.refuse(http.StatusForbidden, EditorsOnlyMessageKey(sr.site))
	case sr.isDraft():
		sr.refuseAnonymous(EditorsOnlyMessageKey(sr.site))
	default:
		sr.refuseAnonymous(RefusalMessageKey(sr.site, sharelink.IsKey(sr.credential)))
	}
}

// canView reports whether a user may see the requested site or draft without a share link.
func (sr *siteRequest) canView(user account.Session) bool {
	if sr.isDraft() {
		return sr.site.HasEditor(user.Account)
	}
	return sr.site.IsVisibleTo(user.Account)
}

// isOpenWithoutLogin reports whether the URL can be opened without logging in.
func (sr *siteRequest) isOpenWithoutLogin() bool {
	return sharelink.IsKey(sr.credential) || sr.site.IsVisibleTo("") && !sr.isDraft()
}

// circleSession returns the login session that the visitor has in the circle's web UI. There are no
// sessions at redhen.local, because that host name leads to a different box in each house.
func (sr *siteRequest) circleSession() (account.Session, bool) {
	token, ok := cookie.SessionToken(sr.r)
	if !ok || sr.host() == page.SharedLocalHostName {
		return account.Session{}, false
	}
	s, err := sr.cfg.TicketIssuer.VerifySession(token)
	return s, err == nil && s.BoundHostName == sr.host()
}

func (sr *siteRequest) isDraft() bool {
	return sr.credential == credentialDraft || strings.HasPrefix(sr.credential, credentialDraft+".")
}

// hasTicket reports whether the credential in the URL is meant to be a ticket (a signed token that
// identifies a user), rather than a share link key or a request to log in. It does not verify the
// ticket.
func (sr *siteRequest) hasTicket() bool {
	return sr.credential != credentialIdentifyVisitor && sr.credential != credentialDraft && !sharelink.IsKey(sr.credential)
}

func (sr *siteRequest) urlTicket() string {
	return strings.TrimSuffix(strings.TrimPrefix(sr.credential, credentialDraft+"."), credentialFrameSuffix)
}

// urlTicketScope returns the scope for which the visitor's token in a URL is issued and verified.
// The scope limits the token to this site or to its draft, but not to a host name, so the token
// works at any house.
func (sr *siteRequest) urlTicketScope() string {
	if sr.isDraft() {
		return ticketScope("draft", sr.site)
	}
	return ticketScope("sandbox", sr.site)
}

// currentCredentialSegment returns the path segment "=CREDENTIAL/" with which the request's URL
// carries a token or a share link key. It returns "" if the URL has no such segment.
func (sr *siteRequest) currentCredentialSegment() string {
	if !sr.hasCredential {
		return ""
	}
	return credentialSegment(url.PathEscape(sr.credential))
}

// siteHostCredentialSegment returns the path segment "=CREDENTIAL/" for a redirect from /~NAME/ to
// the site's own host name. The segment passes on a share link key, or names the host at which the
// user is logged in. The result is "" if neither is needed.
func (sr *siteRequest) siteHostCredentialSegment(loggedIn bool) string {
	switch {
	case sharelink.IsKey(sr.credential):
		return credentialSegment(sr.credential)
	case loggedIn && (sr.hasCredential || !sr.site.IsVisibleTo("")) && slices.Contains(sr.cfg.CircleHosts(), sr.host()):
		return credentialSegment(credentialLoginHostPrefix + sr.host())
	}
	return ""
}

// urlWithoutTicket returns the requested URL without the token that identifies the visitor.
func (sr *siteRequest) urlWithoutTicket() string {
	if sr.isDraft() {
		return sr.urlBelow(DraftPath(sr.site.Name))
	}
	return sr.urlBelow(SitePath(sr.site.Name))
}

// loginURL returns the URL at which a user of the circle logs in and then returns to the site.
func (sr *siteRequest) loginURL() string {
	back := sr.urlWithoutTicket()
	if sr.site.IsVisibleTo("") && !sr.isDraft() {
		back = sr.urlBelow(SitePath(sr.site.Name) + credentialSegment(credentialIdentifyVisitor))
	}
	return "/login?to=" + url.QueryEscape(back)
}

// refuseAnonymous responds to an anonymous visitor with 403, the translated message for key, and a
// login link.
func (sr *siteRequest) refuseAnonymous(key string) {
	sr.writeMessagePage(http.StatusForbidden, messagePage{Text: sr.translator().Translate(key), Link: sr.loginURL(), LinkText: sr.translator().Translate("site-access.login")})
}
