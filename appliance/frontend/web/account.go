package web

import (
	"errors"
	"slices"

	"redhen/appliance/account"
	"redhen/appliance/account/cookie"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/circlestate"
)

// accountBody is the template data of the current user's account page.
type accountBody struct {
	Name, Login string
	// FailedForm names the form on the account page that has an error: "password", or "copies" for
	// the number of houses that store the user's files.
	FailedForm       string
	WantedCopies     int
	CopyCountOptions []int // the numbers of copies that can be chosen
	// Languages lists the languages that can be chosen. Language is the code of the chosen one.
	Languages []*i18n.Translator
	Language  string
	// PasskeysURL is the URL of the page for adding passkeys. It is empty while the circle has no
	// public domain.
	PasskeysURL        string
	PasskeyCount       int // the number of passkeys that the account has
	OnlyAtHome         onlyAtHomeView
	PasswordUnlocksBox bool   // the user is a keeper, and disk encryption is on
	Keepers            string // the people who could read the user's files
	IsKeeper           bool
}

func (q *request) handleAccountPage() error { return q.renderAccount(q.NewForm(), "") }

func (q *request) renderAccount(f *page.Form, failedForm string) error {
	acc, err := q.cfg.CircleRecords.Account(q.UserSession.LoginName)
	if err != nil {
		return err
	}
	body := accountBody{
		Name:               account.FullName(acc),
		Login:              acc.LoginName,
		FailedForm:         failedForm,
		Languages:          q.Languages,
		PasskeysURL:        q.passkeysURL(),
		PasskeyCount:       len(acc.Passkeys),
		PasswordUnlocksBox: q.IsKeeper() && q.encryptionStatus().Enabled,
		Keepers:            q.AllKeepers(),
		IsKeeper:           q.IsKeeper(),
	}
	if body.OnlyAtHome, err = q.loadOnlyAtHome(); err != nil {
		return err
	}
	if body.WantedCopies, err = q.cfg.CircleRecords.WantedCopies(acc.LoginName); err != nil {
		return err
	}
	if len(body.Languages) > 1 {
		if chosen := q.cfg.LanguagePrefs.PreferredTranslator(q.R.Context(), q.UserSession.Account); chosen != nil {
			body.Language = chosen.Lang()
		}
	}
	for n := range circlestate.MaxCopies {
		body.CopyCountOptions = append(body.CopyCountOptions, n+1)
	}
	return q.Render("me", page.Page{Title: q.Translate("me.title"), ActiveTab: "more", Form: f, Body: body})
}

// passkeysURL returns the URL of the page for adding passkeys, or "" if passkeys cannot be used.
func (q *request) passkeysURL() string {
	if name := q.workingHost(); name != "" {
		return "https://" + name + "/passkey"
	} else if q.R.TLS != nil {
		return "/passkey"
	}
	return ""
}

func (q *request) handleChangePassword(f *page.Form) error {
	rerender := func(f *page.Form) error { return q.renderAccount(f, "password") }
	if !f.Require("old-password", "password") {
		return rerender(f)
	}
	switch err := page.Run(q.Request, boxapi.SetPassword, boxapi.SetPasswordRequest{OldPassword: f.Get("old-password"), Password: f.Get("password")}); {
	case errors.Is(err, account.ErrWrongCredentials):
		f.AddError("old-password", "error.old-password")
		return rerender(f)
	case err != nil:
		return q.RenderFormError(f, err, rerender, "password")
	}
	// Changing the password has ended all sessions, including this one.
	if err := q.logInWithPassword(q.UserSession.LoginName, f.Get("password")); err != nil {
		q.Redirect("/login")
		return nil
	}
	q.RedirectFlash("/me", q.passwordChangedFlash(q.Translate("me.password.done")))
	return nil
}

// handleLogoutElsewhere ends all sessions of the user, and gives this browser a new one.
func (q *request) handleLogoutElsewhere(f *page.Form) error {
	acc, err := q.cfg.CircleRecords.Account(q.UserSession.LoginName)
	if err != nil {
		return err
	}
	removePasskeys := f.Get("passkeys") != ""
	if removePasskeys && account.NeedsPasswordToRemovePasskey(acc) && q.Confirm() != nil {
		return q.ConfirmPasskeyRemoval(f, "/me")
	}
	for i := 0; removePasskeys && i < len(acc.Passkeys); i++ { // remove passkeys first, or one could be used to log in again meanwhile
		if err := q.cfg.CircleRecords.RemovePasskey(q.R.Context(), acc.ID, acc.Passkeys[i].ID); err != nil {
			return err
		}
	}
	oldToken, _ := cookie.SessionToken(q.R) // the session came from this cookie
	token, err := q.cfg.CircleRecords.ReplaceSessions(q.R.Context(), oldToken)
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

// passwordChangedFlash returns the flash message that is shown after a password change. It warns
// that connected apps keep working, which matters to a user who changed the password because a
// phone was lost.
func (q *request) passwordChangedFlash(text string) page.Flash {
	n := page.Flash{Text: text}
	acc, _ := q.cfg.CircleRecords.Account(q.UserSession.LoginName) // after an error, no apps are counted
	if apps := account.ValidAppPasswords(acc); len(apps) > 0 {
		n.Details, n.Link, n.LinkText = []string{q.Translate("me.password.apps", "n", len(apps))}, "/devices", q.Translate("me.password.apps.link")
	}
	if warning, ok := q.featureRoutes.passwordWarning(q.Request); ok {
		n.Details, n.Link, n.LinkText = slices.Concat(n.Details, []string{warning.Text}, warning.Details), warning.Link, warning.LinkText
	}
	return n
}
