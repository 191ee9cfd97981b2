package web

import (
	"context"
	"crypto/rand"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/wifiui"
)

// pendingLogin is a user who has just got an account at this box, or has just renamed the box, and
// whose browser has no session for the box's own host name yet. A browser does not follow a form's
// redirect to another host name, and it keeps a cookie only for the host that set it. The user is
// therefore shown a greeting page with a one-time link that logs them in.
type pendingLogin struct {
	login, fullName string
	clientAddr      netip.Addr // address of the user's browser
	expiresAt       time.Time  // the login link works until then; the page that shows it stays available longer
	isUsed          bool       // the link has logged the user in
	// hasJoinedWithBox is set if the user has just added this box to a circle.
	hasJoinedWithBox bool
	// hasReplacedBox is set if this box replaces the user's lost one.
	hasReplacedBox bool
}

const (
	// autoLoginTTL is how long a one-time login link works after it is added to the
	// pendingLoginStore.
	autoLoginTTL = 15 * time.Minute
	// greetingTTL is how long the page that greets a new user can still be reloaded after the
	// one-time login link on it has expired.
	greetingTTL = 12 * time.Hour
	// maxPendingLogins limits the number of entries in a pendingLoginStore.
	maxPendingLogins = 100
)

// pendingLoginStore holds the recent one-time login links in memory, keyed by a code of 128 random
// bits. A code logs its user in only once. If it is opened from an IP address other than the one at
// which the user authenticated, the login must be confirmed first.
type pendingLoginStore struct {
	now func() time.Time

	mu     sync.Mutex // guards byCode
	byCode map[string]pendingLogin
}

func newPendingLoginStore(now func() time.Time) *pendingLoginStore {
	return &pendingLoginStore{now: now, byCode: map[string]pendingLogin{}}
}

// add registers a pending login under a code that was generated for it, and starts its lifetime. It
// drops expired entries, and the oldest entry if the store is full.
func (s *pendingLoginStore) add(code string, a pendingLogin) {
	s.mu.Lock()
	defer s.mu.Unlock()
	oldest := ""
	for c, old := range s.byCode {
		if s.now().After(old.expiresAt.Add(greetingTTL)) {
			delete(s.byCode, c)
		} else if oldest == "" || old.expiresAt.Before(s.byCode[oldest].expiresAt) {
			oldest = c
		}
	}
	if len(s.byCode) >= maxPendingLogins {
		delete(s.byCode, oldest)
	}
	a.expiresAt = s.now().Add(autoLoginTTL)
	s.byCode[code] = a
}

// lookup returns the pending login for a code without using the code up.
func (s *pendingLoginStore) lookup(code string) (a pendingLogin, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a, ok = s.byCode[code]
	return a, ok && !s.now().After(a.expiresAt.Add(greetingTTL))
}

// consume uses a code up. It reports whether the code was unused and has not expired.
func (s *pendingLoginStore) consume(code string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	a, ok := s.byCode[code]
	if !ok || a.isUsed || s.now().After(a.expiresAt) {
		return false
	}
	a.isUsed = true
	s.byCode[code] = a
	return true
}

// logInNewUser logs in a user who has just got an account, and redirects to the home page. At
// redhen.local, the host name that all boxes share, there are no sessions, so the user gets a
// greeting page with a login link instead. A user who is connected to the Wi-Fi hotspot that a new
// box opens for its setup gets a greeting page that leads to the Wi-Fi settings.
func (q *request) logInNewUser(p circle.UserDetails) error {
	q.WaitUntilVisible(func(context.Context) bool { // a busy box applies the new account after the leader has
		_, err := q.cfg.CircleRecords.Account(p.LoginName)
		return err == nil
	})
	p = q.withAccountNames(p)
	if q.cfg.WifiController != nil && q.cfg.WifiController.IsHotspotRequest(q.R) {
		return q.Render("arrive", page.Page{Title: q.Translate("arrive.title"), Body: greetingBody{
			BoxNames: q.LocalBoxNames(), Name: p.FullName, Login: p.LoginName, BoxHostName: q.ownHostName(), IsOnSetupHotspot: true, HomeAddress: q.homeAddress()}})
	}
	if page.NormalizeHost(q.R.Host) == page.SharedLocalHostName {
		code := rand.Text()
		q.pendingLogins.add(code, pendingLogin{login: p.LoginName, fullName: p.FullName, clientAddr: q.ClientAddr()})
		q.Redirect("/arrive/" + code)
		return nil
	}
	if err := q.logInWithPassword(p.LoginName, p.Password); err != nil {
		q.Redirect("/login?login=" + url.QueryEscape(p.LoginName))
		return nil
	}
	q.waitForOwnSpace()
	return q.RedirectWithMessage("/", q.Translate("welcome.done", "name", p.FullName, "login", p.LoginName))
}

// withAccountNames replaces the login and the full name in p with those of the account, which may
// have existed before the user filled in the form.
func (s *Server) withAccountNames(p circle.UserDetails) circle.UserDetails {
	if acc, err := s.cfg.CircleRecords.Account(p.LoginName); err == nil {
		p.LoginName, p.FullName = acc.LoginName, account.FullName(acc)
	}
	return p
}

// handleResubmittedSetup handles a setup form that was submitted twice, for example by a double
// click. If the form names a user and has the right password, the user is logged in and greeted
// again. The result reports whether that happened.
func (q *request) handleResubmittedSetup(f *page.Form) bool {
	p, ok := q.parseUser(f)
	if !ok || q.logInWithPassword(p.LoginName, p.Password) != nil {
		return false
	}
	return q.logInNewUser(p) == nil
}

// respondAlreadyClaimed responds to a setup form that arrives after the box has got a keeper. It says
// that the box is taken, unless the sender has an account and merely submitted the form twice, in
// which case it logs them in.
func (q *request) respondAlreadyClaimed(f *page.Form) error {
	if q.handleResubmittedSetup(f) {
		return nil
	}
	return q.renderAlreadyClaimed()
}

// greetingBody is the template data of the greeting for a new user. It has the user's login name
// and the links that lead to the box.
type greetingBody struct {
	page.BoxNames
	Name, Login           string
	LoginURL, BoxHostName string // the one-time login link, and the box's own host name
	IsOnSetupHotspot      bool   // the user is on the setup hotspot, which only offers the Wi-Fi settings
	HomeAddress           wifiui.HomeAddress
	// IPLoginURL is the one-time login link with the IP address of the box.
	// [greetingBody.IPAddress] is that IP address for display. Both may be empty.
	IPLoginURL, IPAddress string
	HasReplacedBox        bool // the user had the account before, and this box replaces their lost one
}

// ownHostName returns the host name that users type into a browser on the home network.
func (q *request) ownHostName() string { return strings.TrimPrefix(q.BoxBaseURL(q.R), "http://") }

// greetingFor returns the template data of the page that greets the user to whom a one-time login
// code belongs. It returns false if the code is unknown or too old.
func (q *request) greetingFor(code string) (g greetingBody, ok bool) {
	a, ok := q.pendingLogins.lookup(code)
	if !ok {
		return g, false
	}
	g = greetingBody{BoxNames: q.LocalBoxNames(), Name: a.fullName, Login: a.login, LoginURL: q.BaseURL() + "/arrive/" + code, BoxHostName: q.ownHostName()}
	g.HasReplacedBox = a.hasReplacedBox
	if acc, err := q.cfg.CircleRecords.Account(a.login); err == nil {
		g.Name = account.FullName(acc)
	}
	if at := q.IPBaseURL(q.R); at != "" && at != q.BaseURL() {
		g.IPLoginURL, g.IPAddress = at+"/arrive/"+code, strings.TrimPrefix(at, "http://")
	}
	return g, true
}

// handleAutoLoginPage serves a one-time login link. At redhen.local, the host name that all boxes
// share and that has no sessions, it shows a greeting page with a link to this box's own host name.
// At any other host name it logs the user in.
func (q *request) handleAutoLoginPage() error {
	code := q.R.PathValue("code")
	if page.NormalizeHost(q.R.Host) == page.SharedLocalHostName {
		g, ok := q.greetingFor(code)
		if !ok {
			q.Redirect("/")
			return nil
		}
		return q.Render("arrive", page.Page{Title: q.Translate("arrive.title"), Body: g})
	}
	a, ok := q.pendingLogins.lookup(code)
	switch {
	case q.R.Method != http.MethodGet || isPrefetch(q.R):
		q.W.WriteHeader(http.StatusServiceUnavailable) // HEAD and prefetch requests must not use up the code
		return nil
	case ok && q.UserSession.LoginName == a.login: // the user went back, or clicked twice
		q.Redirect("/")
		return nil
	case ok && !a.isUsed && (a.clientAddr != q.ClientAddr() || q.UserSession.Account != "" || q.R.TLS != nil): // always confirm over HTTPS, because a website that the circle hosts may have sent the user to this login link
		return q.renderAutoLoginConfirm(code, a)
	}
	return q.redeemAutoLogin(code)
}

// isPrefetch reports whether a browser is loading the page speculatively, before the user has asked
// for it.
func isPrefetch(r *http.Request) bool {
	return slices.ContainsFunc([]string{"Sec-Purpose", "Purpose", "X-Purpose", "X-Moz"}, func(h string) bool {
		return r.Header.Get(h) != ""
	})
}

// renderAutoLoginConfirm asks for confirmation before a one-time login link logs its user in,
// because the link may have come from someone else. It is used when the request comes from a
// different IP address than the one that created the account, when another user is logged in, or
// over HTTPS.
func (q *request) renderAutoLoginConfirm(code string, a pendingLogin) error {
	name := a.fullName
	if acc, err := q.cfg.CircleRecords.Account(a.login); err == nil {
		name = account.FullName(acc)
	}
	return q.Render("arrive-ask", page.Page{Title: q.Translate("enter.title"), Body: codeLoginBody{BoxNames: q.LocalBoxNames(), Code: code, Name: name}})
}

// redeemAutoLogin logs in the user that a code belongs to. If the code is used up or has expired,
// it redirects to the password login.
func (q *request) redeemAutoLogin(code string) error {
	a, ok := q.pendingLogins.lookup(code)
	acc, err := q.cfg.CircleRecords.Account(a.login)
	if !ok || err != nil || !q.pendingLogins.consume(code) {
		q.Redirect("/login?login=" + url.QueryEscape(a.login))
		return nil
	}
	token, s, err := q.cfg.SessionService.IssueSession(acc.ID)
	if err != nil {
		return err
	}
	q.setSessionCookie(q.Request, token)
	q.UserSession = s
	q.waitForOwnSpace()
	if a.hasJoinedWithBox && q.findHostBox() != "" {
		q.Redirect(takeHomePath)
		return nil
	}
	q.Redirect("/")
	return nil
}

func (q *request) handleAutoLogin() error { return q.redeemAutoLogin(q.R.PathValue("code")) }
