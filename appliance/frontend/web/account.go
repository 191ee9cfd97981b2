package web

import (
	"errors"

	"redhen/appliance/account"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/user/connectui"
	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/circlestate"
)

// accountBody is the page of one's own account.
type accountBody struct {
	Name, Login string
	Devices     []connectui.ConnectedClient
	// FailedForm form has something wrong: "password" or "copies".
	FailedForm    string
	Copies        int
	CopiesOptions []int  // of copies that can be chosen
	Box           string // the box that answers, when the person keeps it
	// Languages can be chosen, Language is the code of the one that was.
	Languages []*i18n.Translator
	Language  string
	// Passkeys is where they are added, empty while the circle has no public name.
	Passkeys        string
	PasskeyCount    int  // how many the account has
	AlertsAvailable bool // the circle can call people
}

func (q *request) handleAccountPage() error { return q.renderAccount(q.NewForm(), "") }

func (q *request) renderAccount(f *page.Form, failedForm string) error {
	acc, err := q.cfg.Circle.Account(q.User.LoginName)
	if err != nil {
		return err
	}
	body := accountBody{Name: page.FullName(acc), Login: acc.Name, FailedForm: failedForm, AlertsAvailable: q.cfg.Alerts != nil, PasskeyCount: len(acc.Passkeys), Devices: connectui.ListConnectedClients(q.Request, acc)}
	if body.Copies, err = q.cfg.Circle.WantedCopies(acc.Name); err != nil {
		return err
	}
	if body.Languages = q.Languages; len(body.Languages) > 1 {
		if chosen := q.cfg.LanguagePrefs.Preferred(q.R.Context(), q.User.Account); chosen != nil {
			body.Language = chosen.Lang()
		}
	}
	if name := q.publicDomain(); name != "" {
		body.Passkeys = "https://" + name + "/passkey"
	}
	for n := range circlestate.MaxCopies {
		body.CopiesOptions = append(body.CopiesOptions, n+1)
	}
	if q.IsKeeperOfThisBox() {
		body.Box = q.LocalBoxNames().Box
	}
	return q.Render("me", page.Page{Title: q.Translate("me.title"), ActiveTab: "me", Form: f, Body: body})
}

func (q *request) handleChangePassword() error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	rerender := func(f *page.Form) error { return q.renderAccount(f, "password") }
	if !f.Require("old-password", "password") {
		return rerender(f)
	}
	switch err := q.cfg.Circle.SetPassword(q.R.Context(), q.User.LoginName, f.Get("old-password"), f.Get("password")); {
	case errors.Is(err, account.ErrWrongCredentials):
		f.AddError("old-password", "error.old-password")
		return rerender(f)
	case err != nil:
		return q.RenderFormError(f, err, rerender, "password")
	}
	// All sessions have ended, this one too.
	if err := q.logInWithPassword(q.User.LoginName, f.Get("password")); err != nil {
		q.Redirect("/login")
		return nil
	}
	q.RedirectFlash("/me", q.passwordChangedFlash(q.Translate("me.password.done")))
	return nil
}

// handleLogoutElsewhere ends all sessions of the person, and gives this browser a new one.
func (q *request) handleLogoutElsewhere() error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	acc, err := q.cfg.Circle.Account(q.User.LoginName)
	if err != nil {
		return err
	}
	removePasskeys := f.Get("passkeys") != ""
	for i := 0; removePasskeys && i < len(acc.Passkeys); i++ { // first, or one could log in again meanwhile
		if err := q.cfg.Circle.RemovePasskey(q.R.Context(), acc.ID, acc.Passkeys[i].ID); err != nil {
			return err
		}
	}
	if err := q.cfg.Circle.EndSessions(q.R.Context(), q.User.LoginName); err != nil {
		return err
	}
	token, _, err := q.cfg.Sessions.IssueSession(q.User.Account)
	if err != nil {
		return err
	}
	q.setSessionCookie(q.Request, token)
	n := q.passwordChangedFlash(q.Translate("me.elsewhere.done"))
	if removePasskeys {
		n.Details = append(n.Details, q.Translate("me.elsewhere.passkeys.done"))
	} else if len(acc.Passkeys) > 0 {
		n.Details = append(n.Details, q.Translate("me.elsewhere.passkeys.left"))
	}
	n.Details = append(n.Details, q.Translate("me.elsewhere.password"))
	q.RedirectFlash("/me", n)
	return nil
}

// passwordChangedFlash is the note after a new password, which apps do not notice: whoever changes it
// because a phone is gone must hear that.
func (q *request) passwordChangedFlash(text string) page.Flash {
	n := page.Flash{Text: text}
	if acc, err := q.cfg.Circle.Account(q.User.LoginName); err == nil && len(acc.AppPasswords) > 0 {
		n.Details, n.Link, n.LinkText = []string{q.Translate("me.password.apps", "n", len(acc.AppPasswords))}, "/me#connected", q.Translate("me.password.apps.link")
	}
	return n
}
