package web

import (
	"redhen/appliance/account"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/recent"
)

const (
	onlyAtHomePath = "/me/password-only-at-home"
	// onlyAtHomeAnsweredProp is a property of a keeper's root folder, like those of the setup
	// checklist. It records that the keeper has declined the suggestion or turned the setting off.
	onlyAtHomeAnsweredProp = "redhen:password-only-at-home"
)

// onlyAtHomeBody is the template data of the page for the setting "Password only at home".
type onlyAtHomeBody struct {
	boxapi.PasswordOnlyAtHome
	OutdatedBoxesText string
	IsAtHome          bool   // the password would log in on this connection
	HasPasskey        bool   // the user has a passkey for the circle's current public name
	PasskeysURL       string // empty while the circle has no public name
}

func (q *request) handleOnlyAtHomePage() error { return q.renderOnlyAtHome(q.NewForm()) }

func (q *request) renderOnlyAtHome(f *page.Form) error {
	setting, err := page.Get(q.Request, boxapi.GetPasswordOnlyAtHome)
	if err != nil {
		return err
	}
	body := onlyAtHomeBody{
		PasswordOnlyAtHome: setting, OutdatedBoxesText: q.Translator.JoinList(setting.OutdatedBoxes),
		IsAtHome: account.IsAtHome(q.R.Context()), HasPasskey: setting.PasskeyCount > 0, PasskeysURL: q.passkeysURL(),
	}
	if acc, err := q.cfg.CircleRecords.Account(setting.Login); err == nil && q.cfg.DomainManager != nil && q.cfg.DomainManager.NeedsNewPasskey(acc) {
		body.HasPasskey = false
	}
	return q.Render("only-at-home", page.Page{Title: q.Translate("only-at-home.title"), ActiveTab: "more", Form: f, Body: body})
}

// handleSetOnlyAtHome turns the setting on or off. Turning it on needs the password too, because a
// borrowed session could otherwise lock out a user who is travelling.
func (q *request) handleSetOnlyAtHome(f *page.Form) error {
	isOn, done := f.Get("turn") != "off", "only-at-home.on.done"
	if err := page.Run(q.Request, boxapi.SetPasswordOnlyAtHome, boxapi.SetPasswordOnlyAtHomeRequest{Enabled: &isOn}); err != nil {
		return q.RenderFormError(f, err, q.renderOnlyAtHome, "password")
	}
	if !isOn {
		done = "only-at-home.off.done"
		_ = q.recordChecklistAnswer(onlyAtHomeAnsweredProp) // at worst, the suggestion appears again
	}
	return q.RedirectWithMessage(onlyAtHomePath, q.Translate(done))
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
	return q.RedirectWithMessage("/", q.Translate("only-at-home.dismissed"))
}
