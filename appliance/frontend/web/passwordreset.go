package web

import (
	"bytes"
	"errors"
	"slices"

	"redhen/appliance/account"
	"redhen/appliance/account/audit"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page"
	"redhen/appliance/system/firstboot"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// forgotPasswordBody is the template data of the page that tells a keeper how to reset their
// password at their own box when nobody else can help. The page is public, so it names no user and
// no other house.
type forgotPasswordBody struct {
	page.BoxNames
	BootsFromSDCard  bool // this box boots from an SD card
	IsResetRequested bool // the box has already been asked for a password reset
	CanInherit       bool // that reset waits for houses that may be lost
	IsUnclaimedGift  bool // the box ignores a reset, which would change the password of its giver
}

func (q *request) handleForgotPasswordPage() error {
	body := forgotPasswordBody{BoxNames: q.LocalBoxNames(), BootsFromSDCard: q.cfg.BootsFromSDCard, IsResetRequested: q.firstBootState().Stage == firstboot.StageAwaitingNewPassword}
	body.CanInherit = q.canInherit()
	body.IsUnclaimedGift = q.cfg.Circle.IsUnclaimedGift()
	return q.Render("forgot", page.Page{Title: q.Translate("forgot.title"), Body: body})
}

func (q *request) renderIssueResetLink(f *page.Form) error {
	return q.renderTargetSection(f, resetSectionID)
}

// keepsBox reports whether a user is the keeper of a box of the circle. It consults the circle's
// list of boxes rather than the account, because every account has a keeper's signing key, whether
// or not its user keeps a box.
func (q *request) keepsBox(id ident.AccountID) bool {
	_, keeps := q.cfg.Circle.Roster().KeeperKey(id)
	return keeps
}

// otherKeeperCanSign reports whether a keeper other than the account except can sign a declaration
// that a box is lost. Keepers who have lost their signing key do not count. That happens when they
// forget the password that unlocks the key.
func (q *request) otherKeeperCanSign(except ident.AccountID) bool {
	accounts, err := q.cfg.CircleRecords.Accounts()
	r := q.cfg.Circle.Roster()
	return err == nil && slices.ContainsFunc(accounts, func(a circlestate.Account) bool {
		key, keeps := r.KeeperKey(a.ID)
		return a.ID != except && keeps && len(a.SealedKeeperKey) > 0 && bytes.Equal(key, a.KeeperKey)
	})
}

// handleIssueResetLink issues a password reset link for another user, after the keeper has
// re-entered their own password.
func (q *request) handleIssueResetLink(f *page.Form) error {
	acc, ok := q.targetAccount()
	if !ok || !q.canIssueResetLink(acc.ID) {
		return q.renderIssueResetLink(f)
	}
	reset, err := page.Do(q.Request, boxapi.CreateResetLink, boxapi.ResetLinkRequest{Login: acc.LoginName})
	if err != nil {
		return q.RenderFormError(f, err, q.renderIssueResetLink, "password")
	}
	link, err := q.newLinkHandout(account.FullName(acc), loginCodePath(account.PurposePasswordReset, reset.Code), "help.letter", circle.ResetLinkTTL)
	if err != nil {
		return err
	}
	link.RecipientName = q.displayName(acc)
	q.Redirect("/circle/help/" + q.FlashStore.Put(q.UserSession.Account, link, circle.ResetLinkTTL))
	return nil
}

// handleResetLinkPage shows the QR code and the links that handleIssueResetLink created.
func (q *request) handleResetLinkPage() error {
	link, ok := page.GetFlash[linkHandout](q.FlashStore, q.UserSession.Account, q.R.PathValue("id"))
	if !ok {
		q.Redirect("/circle")
		return nil
	}
	return q.Render("help-link", page.Page{Title: q.Translate("help.title", "name", link.RecipientName), ActiveTab: "more", Body: link})
}

// resetPasswordBody is the template data of the page on which a user chooses a new password.
type resetPasswordBody struct {
	page.BoxNames
	Code, Name, Login              string
	KeepsBoxes, OtherKeeperCanSign bool   // the user keeps a box; another keeper can still declare boxes lost
	CanRestoreSigningKey           bool   // a keeper who loses their signing key can get a new one in this circle
	CurrentUser                    string // another user who is logged in at this browser
	AppCount                       int    // the apps and devices that stay connected
}

func (q *request) handleResetPasswordPage() error { return q.renderResetPassword(q.NewForm()) }

func (q *request) renderResetPassword(f *page.Form) error {
	c, ok, err := q.validateLoginCode(account.PurposePasswordReset)
	if !ok {
		return err
	}
	body := resetPasswordBody{BoxNames: q.LocalBoxNames(), Code: q.R.PathValue("code"), Name: account.FullName(c.Account), Login: c.Account.LoginName,
		KeepsBoxes: q.keepsBox(c.Account.ID), OtherKeeperCanSign: q.otherKeeperCanSign(c.Account.ID), CurrentUser: q.otherLoggedInUser(c.Account.ID)}
	body.AppCount = len(account.ValidAppPasswords(c.Account))
	_, body.CanRestoreSigningKey = q.keyRecoveryState()
	return q.Render("reset", page.Page{Title: q.Translate("reset.title"), Form: f, Body: body})
}

// handleResetPassword sets a new password with a reset code, and logs the user in.
func (q *request) handleResetPassword(f *page.Form) error {
	if !f.Require("password") {
		return q.renderResetPassword(f)
	}
	c, ok, err := q.validateLoginCode(account.PurposePasswordReset)
	if !ok {
		return err
	}
	earlier := q.resetNoticeOf(c.Account.LoginName)
	who, err := q.cfg.CircleRecords.ResetPasswordWithCode(q.R.Context(), q.R.PathValue("code"), f.Get("password"))
	if slices.ContainsFunc(loginCodeErrorPages(), func(f loginCodeErrorPage) bool { return errors.Is(err, f.err) }) {
		return q.renderLoginCodeError(c, err)
	}
	if err != nil {
		return q.RenderFormError(f, err, q.renderResetPassword, "password")
	}
	token, session, err := q.cfg.SessionService.IssueSession(who.ID) // do not log in with the new password, because earlier wrong attempts could throttle that
	if err != nil {
		return err
	}
	q.setSessionCookie(q.Request, token)
	q.UserSession = session
	return q.finishPasswordReset(earlier)
}

// finishPasswordReset greets a user who has reset their password and is now logged in. earlier is
// their notice about resets from before this one, or zero.
func (q *request) finishPasswordReset(earlier audit.Notice) error {
	flash := page.Flash{Text: q.Translate("reset.done", "login", q.UserSession.LoginName)}
	if !q.rememberOwnReset(earlier) {
		flash = q.passwordChangedFlash(flash.Text)
	}
	q.RedirectFlash("/", flash)
	return nil
}

// rememberOwnReset keeps this browser from warning the user about the reset that they have just made
// in it, and reports whether it did. One notice covers all resets of an account, so the warning stays
// if any of them was made elsewhere.
func (q *request) rememberOwnReset(earlier audit.Notice) bool {
	current, ok := q.cfg.AuditLog.ResetNotice(q.UserSession.Account)
	switch {
	case !ok || current.Fingerprint() == earlier.Fingerprint(): // this request has recorded no reset
		return false
	case earlier.Kind == "" && !current.First.Equal(current.Last): // another reset has just arrived
		return false
	case earlier.Kind != "" && !q.IsOwnAction(page.OwnAction(earlier.Fingerprint())):
		return false
	}
	q.RememberOwnActions(page.OwnAction(current.Fingerprint()))
	return true
}

// resetNoticeOf returns the notice about the password resets of the user with a login name, or zero.
func (q *request) resetNoticeOf(login string) audit.Notice {
	acc, _ := q.cfg.CircleRecords.Account(login) // an unknown user has no notices
	notice, _ := q.cfg.AuditLog.ResetNotice(acc.ID)
	return notice
}
