package web

import (
	"context"
	"errors"
	"net/http"
	"regexp"
	"slices"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
)

// LoginCodeService let people in who cannot type a password, at every house; *account.Authenticator makes them.
type LoginCodeService interface {
	IssueCode(purpose account.CodePurpose, id, by ident.AccountID, ttl time.Duration) (string, error)
	VerifyCode(text string) (account.OneTimeCode, error)
	// LoginByCode uses a code up.
	LoginByCode(text string) (token string, s account.Session, err error)
}

// loginCodePath is where a code is opened.
func loginCodePath(purpose account.CodePurpose, code string) string {
	if purpose == account.PurposePasswordReset {
		return "/reset/" + code
	}
	return "/enter/" + code
}

// validateLoginCode reads the code in the address. One that came here faster than what it is about is given
// a moment; false: the answer says what became of it, or leads to where it belongs.
func (q *request) validateLoginCode(purpose account.CodePurpose) (c account.OneTimeCode, ok bool, err error) {
	text := q.R.PathValue("code")
	q.WaitUntilVisible(func(context.Context) bool {
		c, err = q.cfg.Sessions.VerifyCode(text)
		return !errors.Is(err, account.ErrCodeNotSynced)
	})
	switch {
	case err != nil:
		return c, false, q.renderCodeError(c, err)
	case c.Purpose != purpose:
		q.Redirect(loginCodePath(c.Purpose, text))
		return c, false, nil
	}
	return c, true, nil
}

// legacyCodePattern is how codes look that a box made that has not been updated yet. They are
// known in its memory alone.
var legacyCodePattern = regexp.MustCompile(`^[A-Z2-7]{26}$`)

// codeErrorPages are what can become of a code, each with the key of its words.
func codeErrorPages() []codeErrorPage {
	return []codeErrorPage{
		{account.ErrCodeMalformed, http.StatusNotFound, "code.part"},
		{account.ErrCodeFromOtherCircle, http.StatusNotFound, "code.stranger"},
		{account.ErrCodeIssuerUnauthorized, http.StatusForbidden, "code.maker"},
		{account.ErrCodeNotSynced, http.StatusServiceUnavailable, "code.early"},
		{account.ErrCodeExpired, http.StatusGone, "code.late"},
		{account.ErrCodeUsed, http.StatusGone, "code.used"},
	}
}

type codeErrorPage struct {
	err        error
	status     int
	messageKey string
}

// renderCodeError says what became of a code, and the one thing to do; other errors are returned. To
// whom it has helped already, it is no news.
func (q *request) renderCodeError(c account.OneTimeCode, err error) error {
	all := codeErrorPages()
	i := slices.IndexFunc(all, func(f codeErrorPage) bool { return errors.Is(err, f.err) })
	switch {
	case i < 0:
		return err
	case q.User.Account != "" && q.User.Account == c.Account.ID:
		q.Redirect("/")
		return nil
	}
	f := all[i]
	m := page.Message{Link: "/login", LinkText: q.Translate("login.title")}
	switch {
	case f.err == account.ErrCodeMalformed && legacyCodePattern.MatchString(q.R.PathValue("code")):
		f.messageKey = "code.one-house"
	case f.err == account.ErrCodeNotSynced:
		m.Link, m.LinkText = q.R.URL.Path, q.Translate("again")
	case c.Purpose == account.PurposePasswordReset && f.status == http.StatusGone:
		f.messageKey += ".reset"
	}
	args := []any{"name", page.FullName(c.Account), "at", q.FormatTime(c.Expires), "circle", q.LocalBoxNames().Circle}
	m.Title, m.Text = q.Translate(f.messageKey, args...), q.Translate(f.messageKey+".text", args...)
	return q.renderInvalidLink(f.status, m)
}

// renderInvalidLink answers that something holds no more.
func (q *request) renderInvalidLink(status int, m page.Message) error {
	q.W.WriteHeader(status)
	return q.Render("message", page.Page{Title: m.Title, Body: m})
}

// otherLoggedInUser is who is logged in at this browser, empty for nobody and for this account: what
// is meant for another person is opened by whoever sends it on, too.
func (q *request) otherLoggedInUser(except ident.AccountID) string {
	if q.User.Account == "" || q.User.Account == except {
		return ""
	}
	if acc, err := q.cfg.Circle.Account(q.User.LoginName); err == nil {
		return q.displayName(acc)
	}
	return q.User.LoginName
}

// handleShortLink leads from a short address, typed by hand, to the whole one.
func (q *request) handleShortLink() error {
	if to, ok := q.shortLinks.lookup(q.R.PathValue("short")); ok {
		q.Redirect(to)
		return nil
	}
	return q.renderInvalidLink(http.StatusNotFound, page.Message{
		Title: q.Translate("code.short"), Text: q.Translate("code.short.text", "house", q.LocalBoxNames().House), Link: "/login", LinkText: q.Translate("login.title")})
}
