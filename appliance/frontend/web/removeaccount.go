package web

import (
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page"
)

// handleRemoveAccountPage asks a keeper to confirm the removal of another user's account.
func (q *request) handleRemoveAccountPage() error { return q.renderRemoveAccount(q.NewForm()) }

func (q *request) renderRemoveAccount(f *page.Form) error { return q.renderAccountAdmin("end", f) }

// handleRemoveAccount removes an account. The keeper must type the account's login name and
// re-enter their own password.
func (q *request) handleRemoveAccount(f *page.Form) error {
	acc, ok := q.targetAccount()
	if !ok || !f.Require("login-name") {
		return q.renderRemoveAccount(f)
	}
	if f.Get("login-name") != acc.LoginName {
		f.AddError("login-name", "end.name", "login", acc.LoginName)
		return q.renderRemoveAccount(f)
	}
	name := q.displayName(acc)
	if err := page.Run(q.Request, boxapi.RemoveAccount, boxapi.RemoveAccountRequest{Login: acc.LoginName}); err != nil {
		return q.RenderFormError(f, err, q.renderRemoveAccount, "login-name", "password")
	}
	return q.RedirectWithMessage("/circle", q.Translate("end.done", "name", name))
}
