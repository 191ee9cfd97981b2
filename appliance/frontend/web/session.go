package web

import (
	"crypto/rand"
	"errors"
	"net/http"
	"slices"

	"redhen/appliance/account"
	"redhen/appliance/account/cookie"
	"redhen/appliance/frontend/page"
	"redhen/appliance/system/firstboot"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

const sessionCookieName = page.SessionCookie

// sessionFromCookie returns the session of a request, and renews its cookie when that is due. There
// are no sessions at redhen.local, because that host name leads to a different box in each house.
func (s *Server) sessionFromCookie(q *page.Request) (who account.Session, ok bool) {
	cookieToken, ok := cookie.SessionToken(q.R)
	if !ok || page.NormalizeHost(q.R.Host) == page.SharedLocalHostName {
		return account.Session{}, false
	}
	who, err := s.cfg.SessionService.VerifySession(cookieToken)
	if err != nil || who.BoundHostName != page.NormalizeHost(q.R.Host) {
		return account.Session{}, false
	}
	if who.NeedsRenewal && q.R.Method == http.MethodGet {
		if token, fresh, err := s.cfg.SessionService.RenewSession(cookieToken); err == nil {
			s.setSessionCookie(q, token)
			who = fresh
		}
	}
	return who, true
}

// setSessionCookie sets a session cookie that is valid at the host name of this request and nowhere
// else.
func (s *Server) setSessionCookie(q *page.Request, token string) {
	host := page.NormalizeHost(q.R.Host)
	if host == page.SharedLocalHostName {
		return
	}
	bound, who, err := s.cfg.SessionService.BindSessionToHost(token, host)
	if err != nil {
		s.cfg.Logger.Warn("cannot bind session to host", "err", err) // the session was just revoked; the next page asks for the password
		return
	}
	page.SetSessionCookies(q.W, q.R, bound, who)
}

// hasPasskey reports whether an account has a passkey.
func (s *Server) hasPasskey(id ident.AccountID) bool {
	accounts, _ := s.cfg.CircleRecords.Accounts() // on error, only the password is offered
	return slices.ContainsFunc(accounts, func(a circlestate.Account) bool { return a.ID == id && len(a.Passkeys) > 0 })
}

func (q *request) handleLoginPage() error {
	if !q.cfg.Circle.IsClaimed() {
		q.Redirect("/claim")
		return nil
	}
	if q.cfg.Circle.HasRetired() { // the box has no accounts any more
		q.Redirect("/box/retire")
		return nil
	}
	if q.UserSession.Account != "" && q.R.FormValue("again") == "" {
		q.Redirect(page.SafeRedirectPath(q.R.FormValue("to")))
		return nil
	}
	f := q.NewForm()
	f.Values["login"] = q.R.FormValue("login") // prefilled after an expired auto-login link
	f.Values["form"] = rand.Text()             // tells the user's own typing errors from other people's guesses
	return q.renderLogin(f)
}

// loginBody is the template data of the login page. It describes the box, and says whether the box
// has been asked for a password reset and whether passkeys work here. Passkeys are bound to the
// circle's public domain.
type loginBody struct {
	page.BoxNames
	IsResetRequested, CanUsePasskeys bool
	CanInherit                       bool // the requested reset waits for houses that may be lost
	IsSessionLost                    bool // the browser had a session that ended without a logout here
	IsFromApp                        bool // an app sent the user to this page
	NeedsPassword                    bool // a service requires the password again, or the user is switching accounts
	HomeLink                         *homeLink
	SecureLogin                      *secureLogin
}

func (q *request) renderLogin(f *page.Form) error {
	body := loginBody{BoxNames: q.LocalBoxNames(), IsResetRequested: q.firstBootState().Stage == firstboot.StageAwaitingNewPassword, CanUsePasskeys: q.R.TLS != nil && q.domainStatus().Domain != ""}
	_, cookieErr := q.R.Cookie(sessionCookieName)
	body.IsSessionLost = cookieErr == nil && !f.Failed()
	body.CanInherit = q.canInherit()
	body.NeedsPassword = q.R.FormValue("again") != ""
	returnPath, _ := q.featureRoutes.findReturnPath(f.Get("to"))
	body.IsFromApp = returnPath.IsApp
	if f.Get("to") == "" { // the link would lose the page that the user wants to open
		body.HomeLink = q.findHomeLink()
	}
	body.SecureLogin = q.offerSecureLogin(body)
	p := page.Page{Title: q.Translate("login.title"), Form: f, Body: body}
	if q.R.URL.Query().Get("out") == "here" {
		p.Flash = &page.Flash{Text: q.Translate("login.out.here")}
	}
	return q.Render("login", p)
}

func (q *request) handleLogin() error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	if !f.Require("login", "password") {
		if f.Get("login") == "" {
			f.AddError("login", "required.who") // replace the default error, which asks the user to choose a login name and is wrong on the login page
		}
		return q.renderLogin(f)
	}
	login := f.Get("login")
	if err := q.logInWithPassword(login, f.Get("password")); err != nil {
		if a, lookupErr := q.cfg.CircleRecords.Account(login); lookupErr == nil {
			q.failedLogins.recordFailure(a.LoginName, f.Get("form"), err)
		}
		if !f.SetError(err, "login", "password") {
			return err
		}
		if errors.Is(err, account.ErrWrongOrAway) {
			f.FieldErrors["password"] += " " + q.Translate("login.away")
		}
		return q.renderLogin(f)
	}
	if err := q.cfg.OnPasswordLogin(q.Request); err != nil {
		return err
	}
	if stats, warn := q.failedLogins.takeFailures(q.UserSession.LoginName, f.Get("form")); warn {
		q.RedirectFlash(page.SafeRedirectPath(f.Get("to")), page.Flash{IsError: true, Text: q.Translate("guessed", "n", stats.failureCount, "since", q.FormatTime(stats.firstFailureTime)), Details: []string{q.TranslateWithLinks("guessed.do")}})
		return nil
	}
	if warning, ok := q.featureRoutes.passwordWarning(q.Request); ok {
		q.RedirectFlash(page.SafeRedirectPath(f.Get("to")), warning)
		return nil
	}
	if offer, ok := q.newPasskeyOffer(); ok {
		q.RedirectFlash(page.SafeRedirectPath(f.Get("to")), offer)
		return nil
	}
	q.Redirect(page.SafeRedirectPath(f.Get("to")))
	return nil
}

// logInWithPassword logs a user in with a password, and sets the session cookie on the response.
func (q *request) logInWithPassword(login, password string) error {
	token, s, err := q.cfg.SessionService.Login(q.R.Context(), login, password)
	if err == nil {
		q.setSessionCookie(q.Request, token)
		q.UserSession = s
	}
	return err
}

// handleLogout revokes the session of this browser, so that a copy of its cookie is useless too. The
// next user gets the browser's own language.
func (q *request) handleLogout() error {
	to := "/login"
	if token, ok := cookie.SessionToken(q.R); ok && !q.cfg.SessionService.Logout(q.R.Context(), token) {
		to += "?out=here"
	}
	cookie.Set(q.W, q.R, http.Cookie{Name: sessionCookieName, Path: "/", MaxAge: -1})
	q.SetLanguageCookie(nil)
	q.Redirect(to)
	return nil
}
