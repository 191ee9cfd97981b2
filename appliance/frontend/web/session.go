package web

import (
	"net/http"

	"redhen/appliance/account"
	"redhen/appliance/account/cookie"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/user/connectui"
	"redhen/appliance/system/firstboot"
)

const sessionCookie = page.SessionCookie

// session returns whose request this is. At redhen.local nobody is logged in.
func (s *Server) session(q *page.Request) (who account.Session, ok bool) {
	shown, ok := cookie.Token(q.R)
	if !ok || page.HostOf(q.R.Host) == page.CommonName {
		return account.Session{}, false
	}
	who, err := s.cfg.Sessions.Verify(shown)
	if err != nil || who.Host != page.HostOf(q.R.Host) {
		return account.Session{}, false
	}
	if who.Renew && q.R.Method == http.MethodGet {
		if token, fresh, err := s.cfg.Sessions.Renew(shown); err == nil {
			s.setCookie(q, token)
			who = fresh
		}
	}
	return who, true
}

// setCookie has the browser show a session at this host name, and nowhere else.
func (s *Server) setCookie(q *page.Request, token string) {
	host := page.HostOf(q.R.Host)
	if host == page.CommonName {
		return
	}
	bound, who, err := s.cfg.Sessions.Bind(token, host)
	if err != nil {
		s.cfg.Logger.Warn("session", "err", err) // revoked in this moment: the next page asks for the password
		return
	}
	page.SetSession(q.W, q.R, bound, who)
}

func (q *request) loginPage() error {
	if !q.cfg.Circle.Claimed() {
		q.Redirect("/claim")
		return nil
	}
	if q.cfg.Circle.Left() { // it knows nobody any more
		q.Redirect("/box/retire")
		return nil
	}
	if q.Who.Account != "" {
		q.Redirect(page.LocalPath(q.R.FormValue("to")))
		return nil
	}
	f := q.NewForm()
	f.Values["login"] = q.R.FormValue("login") // of somebody who just arrived
	return q.showLogin(f)
}

// loginBody is the box, whether its card asks for a new password, and whether passkeys
// work here: they belong to the circle's public name.
type loginBody struct {
	page.ThisBox
	Reset, Passkeys bool
	Lost            bool // this browser was logged in, and nobody logged out here
	App             bool // an app has sent them here
}

func (q *request) showLogin(f *page.Form) error {
	body := loginBody{ThisBox: q.ThisBox(), Reset: q.start().Doing == firstboot.AskReset, Passkeys: q.R.TLS != nil && q.domain() != ""}
	_, none := q.R.Cookie(sessionCookie)
	body.Lost = none == nil && !f.Failed()
	body.App = connectui.Asks(f.Get("to"))
	p := page.Page{Title: q.Say("login.title"), Form: f, Body: body}
	if q.R.URL.Query().Get("out") == "here" {
		p.Note = &page.Note{Text: q.Say("login.out.here")}
	}
	return q.Show("login", p)
}

func (q *request) login() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	if !f.Needs("login", "password") {
		if f.Get("login") == "" {
			f.Wrong("login", "need.who") // it was chosen long ago
		}
		return q.showLogin(f)
	}
	login := f.Get("login")
	if err := q.enter(login, f.Get("password")); err != nil {
		if a, unknown := q.cfg.Circle.Account(login); unknown == nil {
			q.guesses.count(a.Name, err)
		}
		if !f.Blame(err, "login", "password") {
			return err
		}
		return q.showLogin(f)
	}
	if was, tell := q.guesses.take(q.Who.Name); tell {
		q.Tell(page.LocalPath(f.Get("to")), page.Note{Bad: true, Text: q.Say("guessed", "n", was.wrong, "since", q.When(was.since)), Lines: []string{q.Say("guessed.do")}})
		return nil
	}
	q.Redirect(page.LocalPath(f.Get("to")))
	return nil
}

// enter logs a person in; the answer carries the cookie.
func (q *request) enter(login, password string) error {
	token, s, err := q.cfg.Sessions.Login(q.R.Context(), login, password)
	if err == nil {
		q.setCookie(q.Request, token)
		q.Who = s
	}
	return err
}

// logout ends the session of this browser, so that a copy of its cookie opens nothing either.
func (q *request) logout() error {
	to := "/login"
	if token, ok := cookie.Token(q.R); ok && !q.cfg.Sessions.Logout(q.R.Context(), token) {
		to += "?out=here"
	}
	cookie.Set(q.W, q.R, http.Cookie{Name: sessionCookie, Path: "/", MaxAge: -1})
	q.Redirect(to)
	return nil
}
