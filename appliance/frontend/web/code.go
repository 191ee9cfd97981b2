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

// Codes let people in who cannot type a password, at every house; *account.Accounts makes them.
type Codes interface {
	IssueCode(what account.Purpose, id, by ident.AccountID, life time.Duration) (string, error)
	OpenCode(text string) (account.Code, error)
	// LoginByCode uses a code up.
	LoginByCode(text string) (token string, s account.Session, err error)
}

// pathOf is where a code is opened.
func pathOf(what account.Purpose, code string) string {
	if what == account.ToReset {
		return "/reset/" + code
	}
	return "/enter/" + code
}

// open reads the code in the address. One that came here faster than what it is about is given
// a moment; false: the answer says what became of it, or leads to where it belongs.
func (q *request) open(what account.Purpose) (c account.Code, ok bool, err error) {
	text := q.R.PathValue("code")
	q.Settle(func(context.Context) bool {
		c, err = q.cfg.Sessions.OpenCode(text)
		return !errors.Is(err, account.ErrCodeEarly)
	})
	switch {
	case err != nil:
		return c, false, q.codeOver(c, err)
	case c.Purpose != what:
		q.Redirect(pathOf(c.Purpose, text))
		return c, false, nil
	}
	return c, true, nil
}

// oneHouseCode is how codes look that a box made that has not been updated yet. They are
// known in its memory alone.
var oneHouseCode = regexp.MustCompile(`^[A-Z2-7]{26}$`)

// fates are what can become of a code, each with the key of its words.
func fates() []fate {
	return []fate{
		{account.ErrCodeText, http.StatusNotFound, "code.part"},
		{account.ErrCodeStranger, http.StatusNotFound, "code.stranger"},
		{account.ErrCodeMaker, http.StatusForbidden, "code.maker"},
		{account.ErrCodeEarly, http.StatusServiceUnavailable, "code.early"},
		{account.ErrCodeLate, http.StatusGone, "code.late"},
		{account.ErrCodeUsed, http.StatusGone, "code.used"},
	}
}

type fate struct {
	err    error
	status int
	key    string
}

// codeOver says what became of a code, and the one thing to do; other errors are returned. To
// whom it has helped already, it is no news.
func (q *request) codeOver(c account.Code, err error) error {
	all := fates()
	i := slices.IndexFunc(all, func(f fate) bool { return errors.Is(err, f.err) })
	switch {
	case i < 0:
		return err
	case q.Who.Account != "" && q.Who.Account == c.Person.ID:
		q.Redirect("/")
		return nil
	}
	f := all[i]
	m := page.Message{Link: "/login", LinkText: q.Say("login.title")}
	switch {
	case f.err == account.ErrCodeText && oneHouseCode.MatchString(q.R.PathValue("code")):
		f.key = "code.one-house"
	case f.err == account.ErrCodeEarly:
		m.Link, m.LinkText = q.R.URL.Path, q.Say("again")
	case c.Purpose == account.ToReset && f.status == http.StatusGone:
		f.key += ".reset"
	}
	about := []any{"name", page.FullName(c.Person), "at", q.When(c.Until), "circle", q.ThisBox().Circle}
	m.Title, m.Text = q.Say(f.key, about...), q.Say(f.key+".text", about...)
	return q.over(f.status, m)
}

// over answers that something holds no more.
func (q *request) over(status int, m page.Message) error {
	q.W.WriteHeader(status)
	return q.Show("message", page.Page{Title: m.Title, Body: m})
}

// somebodyElse is who is logged in at this browser, empty for nobody and for this account: what
// is meant for another person is opened by whoever sends it on, too.
func (q *request) somebodyElse(than ident.AccountID) string {
	if q.Who.Account == "" || q.Who.Account == than {
		return ""
	}
	if acc, err := q.cfg.Circle.Account(q.Who.Name); err == nil {
		return q.called(acc)
	}
	return q.Who.Name
}

// shortly leads from a short address, typed by hand, to the whole one.
func (q *request) shortly() error {
	if to, ok := q.shorts.find(q.R.PathValue("short")); ok {
		q.Redirect(to)
		return nil
	}
	return q.over(http.StatusNotFound, page.Message{
		Title: q.Say("code.short"), Text: q.Say("code.short.text", "house", q.ThisBox().House), Link: "/login", LinkText: q.Say("login.title")})
}
