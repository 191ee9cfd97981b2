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

// resetLife is how long the link to a new password holds: long enough to get to a house of the
// circle, where there is no address that works from everywhere.
const resetLife = 24 * time.Hour

// forgotBody tells a keeper whom nobody can help what to do at their box. Anybody can open the
// page, so it names no person and no other house.
type forgotBody struct {
	page.ThisBox
	Card  bool // this box starts from a card
	Reset bool // it asks for a new password already
}

func (q *request) forgotPage() error {
	body := forgotBody{ThisBox: q.ThisBox(), Card: q.cfg.Care.Disks != nil, Reset: q.start().Doing == firstboot.AskReset}
	return q.Show("forgot", page.Page{Title: q.Say("forgot.title"), Body: body})
}

// helpBody asks a keeper whether they know somebody who forgot their password.
type helpBody struct {
	Name, Login string
	Called      string // Name, and what tells them from others of that name
	Keeps       bool   // that person keeps a box
	Others      bool   // another keeper can say that boxes are gone
	Returns     bool   // a word comes back in this circle
	Two         bool   // it has no third keeper
	Wordless    bool   // whoever looks cannot help that person
	Sites       string // what becomes of that person's without them
}

// helped finds the person that a keeper helps: somebody else.
func (q *request) helped() (acc circlestate.Account, ok bool) {
	acc, err := q.cfg.Circle.Account(q.R.FormValue("who"))
	return acc, err == nil && acc.ID != q.Who.Account
}

func (q *request) helpPage() error { return q.showHelp(q.NewForm()) }

func (q *request) showHelp(f *page.Form) error { return q.showAbout("help", f) }

// showAbout shows a keeper one of the pages about somebody else's account.
func (q *request) showAbout(name string, f *page.Form) error {
	acc, ok := q.helped()
	switch {
	case !q.IsKeeper():
		return q.KeepersOnly()
	case !ok:
		q.Redirect("/circle")
		return nil
	}
	now, returns := q.keepersNow()
	body := helpBody{page.FullName(acc), acc.Name, q.called(acc), q.keeps(acc.ID), q.othersCanSay(acc.ID), returns, len(now.Keepers) == 2, !q.mayHelp(acc.ID), q.sitesAfter(acc.ID)}
	return q.Show(name, page.Page{Title: q.Say(name+".title", "name", body.Called), Tab: "circle", Form: f, Body: body})
}

// keeps reports whether somebody keeps a box of the circle. A key for that has everybody.
func (q *request) keeps(id ident.AccountID) bool {
	_, keeps := q.cfg.Circle.Roster().KeeperKey(id)
	return keeps
}

// othersCanSay reports whether a keeper beside that one can say that a box is gone: one who has
// not lost the key for it with a forgotten password.
func (q *request) othersCanSay(than ident.AccountID) bool {
	accounts, err := q.cfg.Circle.Accounts()
	r := q.cfg.Circle.Roster()
	return err == nil && slices.ContainsFunc(accounts, func(a circlestate.Account) bool {
		key, keeps := r.KeeperKey(a.ID)
		return a.ID != than && keeps && len(a.SealedKey) > 0 && bytes.Equal(key, a.KeeperKey)
	})
}

// stillHere makes sure, by the password in the form, that whoever is logged in is at this screen.
func (q *request) stillHere(f *page.Form) error {
	return q.Who.Confirm(q.R.Context(), q.cfg.Sessions.Login, f.Get("password"))
}

// help makes the link, once the keeper has proved to be at this screen.
func (q *request) help() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	acc, ok := q.helped()
	if !q.IsKeeper() || !ok || !q.mayHelp(acc.ID) || !f.Needs("password") {
		return q.showHelp(f)
	}
	if err := q.stillHere(f); err != nil {
		return q.Blamed(f, err, q.showHelp, "password")
	}
	code, err := q.cfg.Sessions.IssueCode(account.ToReset, acc.ID, q.Who.Account, resetLife)
	if err != nil {
		return err
	}
	shown, err := q.handout(page.FullName(acc), pathOf(account.ToReset, code), "help.letter", resetLife)
	if err != nil {
		return err
	}
	shown.Name = q.called(acc)
	q.Redirect("/circle/help/" + q.Shelf.Put(q.Who.Account, shown, resetLife))
	return nil
}

func (q *request) helpLinkPage() error {
	shown, ok := page.Take[handout](q.Shelf, q.Who.Account, q.R.PathValue("id"))
	if !ok {
		q.Redirect("/circle")
		return nil
	}
	return q.Show("help-link", page.Page{Title: q.Say("help.title", "name", shown.Name), Tab: "circle", Body: shown})
}

// resetBody is where somebody chooses a new password.
type resetBody struct {
	page.ThisBox
	Code, Name, Login string
	Keeps, Others     bool   // as in helpBody
	Returns           bool   // the same
	Else              string // who is logged in here
}

func (q *request) resetPage() error { return q.showReset(q.NewForm()) }

func (q *request) showReset(f *page.Form) error {
	c, ok, err := q.open(account.ToReset)
	if !ok {
		return err
	}
	body := resetBody{ThisBox: q.ThisBox(), Code: q.R.PathValue("code"), Name: page.FullName(c.Person), Login: c.Person.Name,
		Keeps: q.keeps(c.Person.ID), Others: q.othersCanSay(c.Person.ID), Else: q.somebodyElse(c.Person.ID)}
	_, body.Returns = q.keepersNow()
	return q.Show("reset", page.Page{Title: q.Say("reset.title"), Form: f, Body: body})
}

func (q *request) reset() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	if !f.Needs("password") {
		return q.showReset(f)
	}
	c, ok, err := q.open(account.ToReset)
	if !ok {
		return err
	}
	who, err := q.cfg.Circle.HelpWithPassword(q.R.Context(), q.R.PathValue("code"), f.Get("password"))
	if slices.ContainsFunc(fates(), func(f fate) bool { return errors.Is(err, f.err) }) {
		return q.codeOver(c, err)
	}
	if err != nil {
		return q.Blamed(f, err, q.showReset, "password")
	}
	token, session, err := q.cfg.Sessions.Issue(who.ID) // by password, wrong ones of before would make them wait
	if err != nil {
		return err
	}
	q.setCookie(q.Request, token)
	q.Who = session
	q.Tell("/", q.newPassword(q.Say("reset.done", "login", who.Name)))
	return nil
}
