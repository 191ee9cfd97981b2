package web

import "redhen/appliance/frontend/page"

// handleRemoveAccountPage asks a keeper to confirm the removal of another user's account.
func (q *request) handleRemoveAccountPage() error { return q.renderRemoveAccount(q.NewForm()) }

func (q *request) renderRemoveAccount(f *page.Form) error { return q.renderAccountAdmin("end", f) }

// handleRemoveAccount removes an account. The keeper must type the account's login name and
// re-enter their own password.
func (q *request) handleRemoveAccount() error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	acc, ok := q.targetAccount()
	if !q.IsKeeper() || !ok || !f.Require("login-name", "password") {
		return q.renderRemoveAccount(f)
	}
	if f.Get("login-name") != acc.LoginName {
		f.AddError("login-name", "end.name", "login", acc.LoginName)
		return q.renderRemoveAccount(f)
	}
	if err := q.confirmPassword(f); err != nil {
		return q.RenderFormError(f, err, q.renderRemoveAccount, "password")
	}
	name := q.displayName(acc)
	if err := q.cfg.AccountService.RemoveAccount(q.R.Context(), acc.LoginName); err != nil {
		return q.RenderFormError(f, err, q.renderRemoveAccount, "login-name")
	}
	q.RedirectFlash("/circle", page.Flash{Text: q.Translate("end.done", "name", name)})
	return nil
}
