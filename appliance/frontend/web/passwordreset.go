package web

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/frontend/page"
	"redhen/appliance/system/firstboot"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// resetLinkTTL is how long the link to a new password holds: long enough to get to a house of the
// circle, where there is no address that works from everywhere.
const resetLinkTTL = 24 * time.Hour

// forgotPasswordBody tells a keeper whom nobody can help what to do at their box. Anybody can open the
// page, so it names no person and no other house.
type forgotPasswordBody struct {
	page.BoxNames
	Card  bool // this box starts from a card
	Reset bool // it asks for a new password already
}

func (q *request) handleForgotPasswordPage() error {
	body := forgotPasswordBody{BoxNames: q.LocalBoxNames(), Card: q.cfg.Maintenance.Disks != nil, Reset: q.firstBootState().Stage == firstboot.StageAwaitingNewPassword}
	return q.Render("forgot", page.Page{Title: q.Translate("forgot.title"), Body: body})
}

// accountAdminBody asks a keeper whether they know somebody who forgot their password.
type accountAdminBody struct {
	Name, Login        string
	UniqueName         string // Name, and what tells them from others of that name
	KeepsBoxes         bool   // that person keeps a box
	OtherKeeperCanSign bool   // another keeper can say that boxes are gone
	SigningRestorable  bool   // a word comes back in this circle
	HasTwoKeepers      bool   // it has no third keeper
	CannotIssueReset   bool   // whoever looks cannot help that person
	Sites              string // what becomes of that person's without them
}

// targetAccount finds the person that a keeper helps: somebody else.
func (q *request) targetAccount() (acc circlestate.Account, ok bool) {
	acc, err := q.cfg.Circle.Account(q.R.FormValue("who"))
	return acc, err == nil && acc.ID != q.User.Account
}

func (q *request) handleIssueResetLinkPage() error { return q.renderIssueResetLink(q.NewForm()) }

func (q *request) renderIssueResetLink(f *page.Form) error { return q.renderAccountAdmin("help", f) }

// renderAccountAdmin shows a keeper one of the pages about somebody else's account.
func (q *request) renderAccountAdmin(name string, f *page.Form) error {
	acc, ok := q.targetAccount()
	switch {
	case !q.IsKeeper():
		return q.RenderKeepersOnly()
	case !ok:
		q.Redirect("/circle")
		return nil
	}
	keeperState, restorable := q.handoverState()
	body := accountAdminBody{page.FullName(acc), acc.Name, q.displayName(acc), q.keepsBox(acc.ID), q.otherKeeperCanSign(acc.ID), restorable, len(keeperState.Keepers) == 2, !q.canIssueResetLink(acc.ID), q.siteRemovalNotice(acc.ID)}
	return q.Render(name, page.Page{Title: q.Translate(name+".title", "name", body.UniqueName), ActiveTab: "circle", Form: f, Body: body})
}

// keepsBox reports whether somebody keeps a box of the circle. A key for that has everybody.
func (q *request) keepsBox(id ident.AccountID) bool {
	_, keeps := q.cfg.Circle.Roster().KeeperKey(id)
	return keeps
}

// otherKeeperCanSign reports whether a keeper beside that one can say that a box is gone: one who has
// not lost the key for it with a forgotten password.
func (q *request) otherKeeperCanSign(except ident.AccountID) bool {
	accounts, err := q.cfg.Circle.Accounts()
	r := q.cfg.Circle.Roster()
	return err == nil && slices.ContainsFunc(accounts, func(a circlestate.Account) bool {
		key, keeps := r.KeeperKey(a.ID)
		return a.ID != except && keeps && len(a.SealedKey) > 0 && bytes.Equal(key, a.KeeperKey)
	})
}

// confirmPassword makes sure, by the password in the form, that whoever is logged in is at this screen.
func (q *request) confirmPassword(f *page.Form) error {
	return q.User.ConfirmPassword(q.R.Context(), q.cfg.Sessions.Login, f.Get("password"))
}

// handleIssueResetLink makes the link, once the keeper has proved to be at this screen.
func (q *request) handleIssueResetLink() error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	acc, ok := q.targetAccount()
	if !q.IsKeeper() || !ok || !q.canIssueResetLink(acc.ID) || !f.Require("password") {
		return q.renderIssueResetLink(f)
	}
	if err := q.confirmPassword(f); err != nil {
		return q.RenderFormError(f, err, q.renderIssueResetLink, "password")
	}
	code, err := q.cfg.Sessions.IssueCode(account.PurposePasswordReset, acc.ID, q.User.Account, resetLinkTTL)
	if err != nil {
		return err
	}
	link, err := q.newLinkHandout(page.FullName(acc), loginCodePath(account.PurposePasswordReset, code), "help.letter", resetLinkTTL)
	if err != nil {
		return err
	}
	link.Name = q.displayName(acc)
	q.Redirect("/circle/help/" + q.Flashes.Put(q.User.Account, link, resetLinkTTL))
	return nil
}

func (q *request) handleResetLinkPage() error {
	link, ok := page.GetFlash[linkHandout](q.Flashes, q.User.Account, q.R.PathValue("id"))
	if !ok {
		q.Redirect("/circle")
		return nil
	}
	return q.Render("help-link", page.Page{Title: q.Translate("help.title", "name", link.Name), ActiveTab: "circle", Body: link})
}

// resetPasswordBody is where somebody chooses a new password.
type resetPasswordBody struct {
	page.BoxNames
	Code, Name, Login              string
	KeepsBoxes, OtherKeeperCanSign bool   // as in accountAdminBody
	SigningRestorable              bool   // the same
	CurrentUser                    string // who is logged in here
}

func (q *request) handleResetPasswordPage() error { return q.renderResetPassword(q.NewForm()) }

func (q *request) renderResetPassword(f *page.Form) error {
	c, ok, err := q.validateLoginCode(account.PurposePasswordReset)
	if !ok {
		return err
	}
	body := resetPasswordBody{BoxNames: q.LocalBoxNames(), Code: q.R.PathValue("code"), Name: page.FullName(c.Account), Login: c.Account.Name,
		KeepsBoxes: q.keepsBox(c.Account.ID), OtherKeeperCanSign: q.otherKeeperCanSign(c.Account.ID), CurrentUser: q.otherLoggedInUser(c.Account.ID)}
	_, body.SigningRestorable = q.handoverState()
	return q.Render("reset", page.Page{Title: q.Translate("reset.title"), Form: f, Body: body})
}

func (q *request) handleResetPassword() error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	if !f.Require("password") {
		return q.renderResetPassword(f)
	}
	c, ok, err := q.validateLoginCode(account.PurposePasswordReset)
	if !ok {
		return err
	}
	who, err := q.cfg.Circle.ResetPasswordWithCode(q.R.Context(), q.R.PathValue("code"), f.Get("password"))
	if slices.ContainsFunc(codeErrorPages(), func(f codeErrorPage) bool { return errors.Is(err, f.err) }) {
		return q.renderCodeError(c, err)
	}
	if err != nil {
		return q.RenderFormError(f, err, q.renderResetPassword, "password")
	}
	token, session, err := q.cfg.Sessions.IssueSession(who.ID) // by password, wrong ones of before would make them wait
	if err != nil {
		return err
	}
	q.setSessionCookie(q.Request, token)
	q.User = session
	q.RedirectFlash("/", q.passwordChangedFlash(q.Translate("reset.done", "login", who.Name)))
	return nil
}
