package web

import (
	"errors"

	"redhen/appliance/account"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/user/connectui"
	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/circlestate"
)

// meBody is the page of one's own account.
type meBody struct {
	Name, Login string
	Devices     []connectui.Device
	// Which form has something wrong: "password" or "copies".
	Which  string
	Copies int
	Counts []int  // of copies that can be chosen
	Box    string // the box that answers, when the person keeps it
	// Languages can be chosen, Language is the code of the one that was.
	Languages []*i18n.Words
	Language  string
	// Passkeys is where they are added, empty while the circle has no public name.
	Passkeys    string
	HasPasskeys int  // how many the account has
	Tells       bool // the circle can call people
}

func (q *request) mePage() error { return q.showMe(q.NewForm(), "") }

func (q *request) showMe(f *page.Form, which string) error {
	acc, err := q.cfg.Circle.Account(q.Who.Name)
	if err != nil {
		return err
	}
	body := meBody{Name: page.FullName(acc), Login: acc.Name, Which: which, Tells: q.cfg.Alarm != nil, HasPasskeys: len(acc.Passkeys), Devices: connectui.DevicesOf(q.Request, acc)}
	if body.Copies, err = q.cfg.Circle.Copies(acc.Name); err != nil {
		return err
	}
	if body.Languages = q.Languages; len(body.Languages) > 1 {
		if chosen := q.cfg.Tongues.Of(q.R.Context(), q.Who.Account); chosen != nil {
			body.Language = chosen.Lang()
		}
	}
	if name := q.domain(); name != "" {
		body.Passkeys = "https://" + name + "/passkey"
	}
	for n := range circlestate.MaxCopies {
		body.Counts = append(body.Counts, n+1)
	}
	if q.KeepsThis() {
		body.Box = q.ThisBox().Box
	}
	return q.Show("me", page.Page{Title: q.Say("me.title"), Tab: "me", Form: f, Body: body})
}

func (q *request) changePassword() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	again := func(f *page.Form) error { return q.showMe(f, "password") }
	if !f.Needs("old-password", "password") {
		return again(f)
	}
	switch err := q.cfg.Circle.SetPassword(q.R.Context(), q.Who.Name, f.Get("old-password"), f.Get("password")); {
	case errors.Is(err, account.ErrWrong):
		f.Wrong("old-password", "error.old-password")
		return again(f)
	case err != nil:
		return q.Blamed(f, err, again, "password")
	}
	// All sessions have ended, this one too.
	if err := q.enter(q.Who.Name, f.Get("password")); err != nil {
		q.Redirect("/login")
		return nil
	}
	q.Tell("/me", q.newPassword(q.Say("me.password.done")))
	return nil
}

// logOutElsewhere ends all sessions of the person, and gives this browser a new one.
func (q *request) logOutElsewhere() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	acc, err := q.cfg.Circle.Account(q.Who.Name)
	if err != nil {
		return err
	}
	removes := f.Get("passkeys") != ""
	for i := 0; removes && i < len(acc.Passkeys); i++ { // first, or one could log in again meanwhile
		if err := q.cfg.Circle.RemovePasskey(q.R.Context(), acc.ID, acc.Passkeys[i].ID); err != nil {
			return err
		}
	}
	if err := q.cfg.Circle.EndSessions(q.R.Context(), q.Who.Name); err != nil {
		return err
	}
	token, _, err := q.cfg.Sessions.Issue(q.Who.Account)
	if err != nil {
		return err
	}
	q.setCookie(q.Request, token)
	n := q.newPassword(q.Say("me.elsewhere.done"))
	if removes {
		n.Lines = append(n.Lines, q.Say("me.elsewhere.passkeys.done"))
	} else if len(acc.Passkeys) > 0 {
		n.Lines = append(n.Lines, q.Say("me.elsewhere.passkeys.left"))
	}
	n.Lines = append(n.Lines, q.Say("me.elsewhere.password"))
	q.Tell("/me", n)
	return nil
}

// newPassword is the note after a new password, which apps do not notice: whoever changes it
// because a phone is gone must hear that.
func (q *request) newPassword(text string) page.Note {
	n := page.Note{Text: text}
	if acc, err := q.cfg.Circle.Account(q.Who.Name); err == nil && len(acc.Devices) > 0 {
		n.Lines, n.Link, n.LinkText = []string{q.Say("me.password.apps", "n", len(acc.Devices))}, "/me#connected", q.Say("me.password.apps.link")
	}
	return n
}
