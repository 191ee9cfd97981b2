package web

import (
	"redhen/appliance/account"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/recent"
)

const (
	onlyAtHomePath = "/me/password-only-at-home"
	// onlyAtHomeSectionPath is the part of the account page that shows the setting.
	onlyAtHomeSectionPath = "/me#only-at-home"
	// onlyAtHomeAnsweredProp is a property of a keeper's root folder, like those of the setup
	// checklist. It records that the keeper has declined the suggestion or turned the setting off.
	onlyAtHomeAnsweredProp = "redhen:password-only-at-home"
)

// onlyAtHomeView is the template data of the setting "Password only at home".
type onlyAtHomeView struct {
	boxapi.PasswordOnlyAtHome
	OutdatedBoxesText string
	IsAtHome          bool // the password would log in on this connection
	HasPasskey        bool // the user has a passkey for the circle's current public name
}

func (q *request) loadOnlyAtHome() (onlyAtHomeView, error) {
	setting, err := page.Get(q.Request, boxapi.GetPasswordOnlyAtHome)
	if err != nil {
		return onlyAtHomeView{}, err
	}
	view := onlyAtHomeView{
		PasswordOnlyAtHome: setting, OutdatedBoxesText: q.Translator.JoinList(setting.OutdatedBoxes),
		IsAtHome: account.IsAtHome(q.R.Context()), HasPasskey: setting.PasskeyCount > 0,
	}
	if acc, err := q.cfg.CircleRecords.Account(setting.Login); err == nil && q.cfg.DomainManager != nil && q.cfg.DomainManager.NeedsNewPasskey(acc) {
		view.HasPasskey = false
	}
	return view, nil
}

// confirmOnlyAtHome asks for the password. It warns a user who could be locked out while travelling.
func (q *request) confirmOnlyAtHome(f *page.Form, isOn bool) error {
	view, err := q.loadOnlyAtHome()
	if err != nil {
		return err
	}
	c := page.Confirmation{
		Title: q.Translate("only-at-home.title"), Text: q.Translate("only-at-home.on"),
		Button: q.Translate("only-at-home.turn-off"), CancelURL: onlyAtHomeSectionPath,
	}
	if isOn {
		c.Text, c.Button = q.Translate("only-at-home.text"), q.Translate("only-at-home.turn-on")
	}
	if isOn && !view.HasPasskey {
		c.Text += " " + q.Translate("only-at-home.no-passkey")
	}
	return q.RenderConfirmation(f, c)
}

// handleSetOnlyAtHome turns the setting on or off. Turning it on needs the password too, because a
// borrowed session could otherwise lock out a user who is travelling.
func (q *request) handleSetOnlyAtHome(f *page.Form) error {
	isOn, done := f.Get("turn") != "off", "only-at-home.on.done"
	err := page.Run(q.Request, boxapi.SetPasswordOnlyAtHome, boxapi.SetPasswordOnlyAtHomeRequest{Enabled: &isOn})
	if q.IsUnconfirmed(err) {
		return q.confirmOnlyAtHome(f, isOn)
	} else if err != nil {
		return q.RenderFormError(f, err, func(f *page.Form) error { return q.renderAccount(f, "") })
	}
	if !isOn {
		done = "only-at-home.off.done"
		_ = q.recordChecklistAnswer(onlyAtHomeAnsweredProp) // at worst, the suggestion appears again
	}
	return q.RedirectWithMessage("/me", q.Translate(done))
}

// suggestsOnlyAtHome reports whether the home page suggests the setting. It does so to keepers, once
// the circle has a public name.
func (q *request) suggestsOnlyAtHome(files recent.Files) bool {
	if files.RootFolder.Props[onlyAtHomeAnsweredProp] != nil || !q.IsKeeper() || q.isOutOfCircle() || q.workingHost() == "" {
		return false
	}
	setting, err := page.Get(q.Request, boxapi.GetPasswordOnlyAtHome)
	return err == nil && !setting.Enabled && len(setting.OutdatedBoxes) == 0
}

func (q *request) handleDismissOnlyAtHome() error {
	if err := q.recordChecklistAnswer(onlyAtHomeAnsweredProp); err != nil {
		return err
	}
	return q.RedirectWithMessage("/", q.TranslateWithLinks("only-at-home.dismissed"))
}
