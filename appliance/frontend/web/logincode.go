package web

import (
	"context"
	"errors"
	"net/http"
	"regexp"
	"slices"

	"redhen/appliance/account"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
)

// loginCodePath returns the URL path at which a code with the given purpose is redeemed.
func loginCodePath(purpose account.CodePurpose, code string) string {
	if purpose == account.PurposePasswordReset {
		return "/reset/" + code
	}
	return "/enter/" + code
}

// validateLoginCode validates the one-time code in the URL path. A code that another box issued can
// arrive before this box has replicated the account data that the code refers to, so the method
// waits briefly for that data. If ok is false, the method has already responded, either with the
// reason why the code is invalid or with a redirect to the page for the code's real purpose.
func (q *request) validateLoginCode(purpose account.CodePurpose) (c account.OneTimeCode, ok bool, err error) {
	text := q.R.PathValue("code")
	q.WaitUntilVisible(func(context.Context) bool {
		c, err = q.cfg.SessionService.VerifyCode(text)
		return !errors.Is(err, account.ErrCodeNotSynced)
	})
	switch {
	case err != nil:
		return c, false, q.renderLoginCodeError(c, err)
	case c.Purpose == account.PurposeConfirmation: // such a code belongs in a cookie and has no page
		return c, false, q.renderLoginCodeError(c, account.ErrCodeMalformed)
	case c.Purpose != purpose:
		q.Redirect(loginCodePath(c.Purpose, text))
		return c, false, nil
	}
	return c, true, nil
}

// legacyLoginCodePattern matches the one-time login codes issued by a box that still runs an older
// release. Such a code exists only in the memory of that box, so other boxes cannot redeem it.
var legacyLoginCodePattern = regexp.MustCompile(`^[A-Z2-7]{26}$`)

// loginCodeErrorPages lists the errors for which a code can be rejected, each with its HTTP status and
// message key.
func loginCodeErrorPages() []loginCodeErrorPage {
	return []loginCodeErrorPage{
		{account.ErrCodeMalformed, http.StatusNotFound, "code.part"},
		{account.ErrCodeFromOtherCircle, http.StatusNotFound, "code.stranger"},
		{account.ErrCodeIssuerUnauthorized, http.StatusForbidden, "code.maker"},
		{account.ErrCodeNotSynced, http.StatusServiceUnavailable, "code.early"},
		{account.ErrCodeExpired, http.StatusGone, "code.late"},
		{account.ErrCodeUsed, http.StatusGone, "code.used"},
	}
}

// loginCodeErrorPage maps an error of a one-time code to an HTTP status and a message key.
type loginCodeErrorPage struct {
	err        error
	status     int
	messageKey string
}

// renderLoginCodeError renders a page that explains why a code was rejected and what to do next. It
// returns any other error unchanged. A user who is already logged in to the code's account is
// redirected to the home page instead.
func (q *request) renderLoginCodeError(c account.OneTimeCode, err error) error {
	all := loginCodeErrorPages()
	i := slices.IndexFunc(all, func(f loginCodeErrorPage) bool { return errors.Is(err, f.err) })
	switch {
	case i < 0:
		return err
	case q.UserSession.Account != "" && q.UserSession.Account == c.Account.ID:
		q.Redirect("/")
		return nil
	}
	f := all[i]
	m := page.Message{Link: "/login", LinkText: q.Translate("login.title")}
	switch {
	case f.err == account.ErrCodeMalformed && legacyLoginCodePattern.MatchString(q.R.PathValue("code")):
		f.messageKey = "code.one-house"
	case f.err == account.ErrCodeNotSynced:
		m.Link, m.LinkText = q.R.URL.Path, q.Translate("again")
	case c.Purpose == account.PurposePasswordReset && f.status == http.StatusGone:
		f.messageKey += ".reset"
	}
	args := []any{"name", account.FullName(c.Account), "at", q.FormatTime(c.Expires), "circle", q.LocalBoxNames().Circle}
	m.Title, m.Text = q.Translate(f.messageKey, args...), q.Translate(f.messageKey+".text", args...)
	return q.renderInvalidLink(f.status, m)
}

// renderInvalidLink renders a message page with the given status, for a link that is not valid or
// has expired.
func (q *request) renderInvalidLink(status int, m page.Message) error {
	q.W.WriteHeader(status)
	return q.Render("message", page.Page{Title: m.Title, Body: m})
}

// otherLoggedInUser returns the display name of the user who is logged in at this browser. The
// result is empty if nobody is logged in, or if the logged-in account equals the except parameter.
// Pages use the name for a warning, because a user who forwards a link that is meant for someone
// else may also open it themselves.
func (q *request) otherLoggedInUser(except ident.AccountID) string {
	if q.UserSession.Account == "" || q.UserSession.Account == except {
		return ""
	}
	if acc, err := q.cfg.CircleRecords.Account(q.UserSession.LoginName); err == nil {
		return q.displayName(acc)
	}
	return q.UserSession.LoginName
}

// handleShortLink redirects from a short, hand-typed URL to the full one.
func (q *request) handleShortLink() error {
	if to, ok := q.shortLinks.lookup(q.R.PathValue("short")); ok {
		q.Redirect(to)
		return nil
	}
	return q.renderInvalidLink(http.StatusNotFound, page.Message{
		Title: q.Translate("code.short"), Text: q.Translate("code.short.text", "house", q.LocalBoxNames().House), Link: "/login", LinkText: q.Translate("login.title")})
}
