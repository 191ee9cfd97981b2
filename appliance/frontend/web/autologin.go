package web

import (
	"crypto/rand"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/page"
)

// pendingLogin is somebody who just got an account at this box, or gave it another name, and
// whose browser does not know them at the box's own name yet. A browser follows no form to
// another host name, and keeps a cookie for the one that set it: so there is a page to read,
// with a link that lets them in.
type pendingLogin struct {
	login, fullName string
	clientAddr      netip.Addr // of their browser
	expires         time.Time  // it lets in until then; it greets for longer
	used            bool       // it has let them in
}

const (
	// autoLoginTTL is how long the link lets somebody in, from when it can.
	autoLoginTTL = 15 * time.Minute
	// greetingTTL is how long after that the page can be loaded again.
	greetingTTL = 12 * time.Hour
	// maxPendingLogins bounds how many are remembered.
	maxPendingLogins = 100
)

// pendingLoginStore are the people who arrived lately, in memory. A code has 128 random bits; what it
// opens is opened once, and from the address alone at which they proved who they are.
type pendingLoginStore struct {
	now func() time.Time

	mu     sync.Mutex // guards byCode
	byCode map[string]pendingLogin
}

func newPendingLoginStore(now func() time.Time) *pendingLoginStore {
	return &pendingLoginStore{now: now, byCode: map[string]pendingLogin{}}
}

// add notes somebody under a code that was drawn for them; their time begins now.
func (s *pendingLoginStore) add(code string, a pendingLogin) {
	s.mu.Lock()
	defer s.mu.Unlock()
	oldest := ""
	for c, old := range s.byCode {
		if s.now().After(old.expires.Add(greetingTTL)) {
			delete(s.byCode, c)
		} else if oldest == "" || old.expires.Before(s.byCode[oldest].expires) {
			oldest = c
		}
	}
	if len(s.byCode) >= maxPendingLogins {
		delete(s.byCode, oldest)
	}
	a.expires = s.now().Add(autoLoginTTL)
	s.byCode[code] = a
}

// lookup returns who arrives with a code, without using it up.
func (s *pendingLoginStore) lookup(code string) (a pendingLogin, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a, ok = s.byCode[code]
	return a, ok && !s.now().After(a.expires.Add(greetingTTL))
}

// consume reports whether a code lets somebody in now; it does not again.
func (s *pendingLoginStore) consume(code string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	a, ok := s.byCode[code]
	if !ok || a.used || s.now().After(a.expires) {
		return false
	}
	a.used = true
	s.byCode[code] = a
	return true
}

// logInNewUser logs somebody in who just got an account, and shows the front page. At
// redhen.local, where nobody is logged in, they are greeted, and led on; so are those on the
// network that a fresh box opens itself, who next choose its Wi-Fi.
func (q *request) logInNewUser(p circle.UserDetails) error {
	p = q.withAccountNames(p)
	if q.cfg.Wifi != nil && q.cfg.Wifi.IsHotspotRequest(q.R) {
		return q.Render("arrive", page.Page{Title: q.Translate("arrive.title"), Body: greetingBody{
			BoxNames: q.LocalBoxNames(), Name: p.FullName, Login: p.Login, Host: q.ownHostName(), Wifi: true}})
	}
	if page.NormalizeHost(q.R.Host) == page.SharedHostName {
		code := rand.Text()
		q.pendingLogins.add(code, pendingLogin{login: p.Login, fullName: p.FullName, clientAddr: q.ClientAddr()})
		q.Redirect("/arrive/" + code)
		return nil
	}
	if err := q.logInWithPassword(p.Login, p.Password); err != nil {
		q.Redirect("/login")
		return nil
	}
	q.waitForOwnSpace()
	q.RedirectFlash("/", page.Flash{Text: q.Translate("welcome.done", "name", p.FullName, "login", p.Login)})
	return nil
}

// withAccountNames gives a person the names of their account, which may be older than what they typed.
func (s *Server) withAccountNames(p circle.UserDetails) circle.UserDetails {
	if acc, err := s.cfg.Circle.Account(p.Login); err == nil {
		p.Login, p.FullName = acc.Name, page.FullName(acc)
	}
	return p
}

// handleResubmittedSetup greets those again who press a button twice, or send the same form once
// more: it said who they are, and their password is right.
func (q *request) handleResubmittedSetup(f *page.Form) bool {
	p, ok := q.parseUser(f)
	if !ok || q.logInWithPassword(p.Login, p.Password) != nil {
		return false
	}
	return q.logInNewUser(p) == nil
}

// respondToLateClaim answers a form for a box that is taken by now, if not by its sender.
func (q *request) respondToLateClaim(f *page.Form) error {
	if q.handleResubmittedSetup(f) {
		return nil
	}
	return q.renderAlreadyClaimed()
}

// greetingBody is what somebody reads who arrives: their name for logging in, and the way.
type greetingBody struct {
	page.BoxNames
	Name, Login string
	Home, Host  string // the link that lets them in, and the box's own name
	Wifi        bool   // they are on the box's own network, where only its Wi-Fi is chosen
	// IPLoginURL is the same link by the number of the box, Address how that is written; may be empty.
	IPLoginURL, Address string
}

// ownHostName is what people type into a browser at home.
func (q *request) ownHostName() string { return strings.TrimPrefix(q.BoxBaseURL(q.R), "http://") }

// greetingFor is the greeting for a code.
func (q *request) greetingFor(code string) (g greetingBody, ok bool) {
	a, ok := q.pendingLogins.lookup(code)
	if !ok {
		return g, false
	}
	g = greetingBody{BoxNames: q.LocalBoxNames(), Name: a.fullName, Login: a.login, Home: q.BaseURL() + "/arrive/" + code, Host: q.ownHostName()}
	if acc, err := q.cfg.Circle.Account(a.login); err == nil {
		g.Name = page.FullName(acc)
	}
	if at := q.IPBaseURL(q.R); at != "" && at != q.BaseURL() {
		g.IPLoginURL, g.Address = at+"/arrive/"+code, strings.TrimPrefix(at, "http://")
	}
	return g, true
}

// handleAutoLoginPage greets at redhen.local; elsewhere it lets in.
func (q *request) handleAutoLoginPage() error {
	code := q.R.PathValue("code")
	if page.NormalizeHost(q.R.Host) == page.SharedHostName {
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
		q.W.WriteHeader(http.StatusServiceUnavailable) // whoever only looks uses nothing up
		return nil
	case ok && q.User.LoginName == a.login: // back again, or pressed twice
		q.Redirect("/")
		return nil
	case ok && !a.used && (a.clientAddr != q.ClientAddr() || q.User.Account != "" || q.R.TLS != nil): // there, a site may have led them here
		return q.renderAutoLoginConfirm(code, a)
	}
	return q.redeemAutoLogin(code)
}

// isPrefetch reports whether a browser loads a page that nobody has asked for yet.
func isPrefetch(r *http.Request) bool {
	for _, h := range []string{"Sec-Purpose", "Purpose", "X-Purpose", "X-Moz"} {
		if r.Header.Get(h) != "" {
			return true
		}
	}
	return false
}

// renderAutoLoginConfirm asks first, as for a link from somebody else: this is not the address at which
// the account was made, or somebody else is logged in here.
func (q *request) renderAutoLoginConfirm(code string, a pendingLogin) error {
	name := a.fullName
	if acc, err := q.cfg.Circle.Account(a.login); err == nil {
		name = page.FullName(acc)
	}
	return q.Render("arrive-ask", page.Page{Title: q.Translate("enter.title"), Body: codeLoginBody{BoxNames: q.LocalBoxNames(), Code: code, Name: name}})
}

// connectApp logs in whoever a code is for. Once it is used up they log in with their password.
func (q *request) redeemAutoLogin(code string) error {
	a, ok := q.pendingLogins.lookup(code)
	acc, err := q.cfg.Circle.Account(a.login)
	if !ok || err != nil || !q.pendingLogins.consume(code) {
		q.Redirect("/login?login=" + url.QueryEscape(a.login))
		return nil
	}
	token, s, err := q.cfg.Sessions.IssueSession(acc.ID)
	if err != nil {
		return err
	}
	q.setSessionCookie(q.Request, token)
	q.User = s
	q.waitForOwnSpace()
	q.Redirect("/")
	return nil
}

func (q *request) handleAutoLogin() error { return q.redeemAutoLogin(q.R.PathValue("code")) }
