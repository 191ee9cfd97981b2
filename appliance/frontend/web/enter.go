package web

import (
	"time"

	"redhen/appliance/account"
	"redhen/appliance/frontend/page"
)

// enterLife is how long the code for one more phone holds: long enough to type an address, and
// for houses whose clocks differ.
const enterLife = 10 * time.Minute

// another makes a code by which this person logs in on one more phone or computer.
func (q *request) another() error {
	code, err := q.cfg.Sessions.IssueCode(account.ToEnter, q.Who.Account, q.Who.Account, enterLife)
	if err != nil {
		return err
	}
	shown, err := q.handout(q.Who.Name, pathOf(account.ToEnter, code), "another.letter", enterLife)
	if err != nil {
		return err
	}
	q.Redirect("/me/another/" + q.Shelf.Put(q.Who.Account, shown, enterLife))
	return nil
}

func (q *request) anotherPage() error {
	shown, ok := page.Take[handout](q.Shelf, q.Who.Account, q.R.PathValue("id"))
	if !ok {
		q.Redirect("/me")
		return nil
	}
	return q.Show("another", page.Page{Title: q.Say("another.title"), Tab: "me", Body: shown})
}

// enterBody asks before somebody is logged in: a link alone does nothing.
type enterBody struct {
	page.ThisBox
	Code, Name string
	Else       string // who is logged in here, and then no more
}

func (q *request) enterPage() error {
	c, ok, err := q.open(account.ToEnter)
	if !ok {
		return err
	}
	if q.Who.Account == c.Person.ID {
		q.Redirect("/")
		return nil
	}
	return q.Show("enter", page.Page{Title: q.Say("enter.title"), Body: enterBody{
		q.ThisBox(), q.R.PathValue("code"), page.FullName(c.Person), q.somebodyElse(c.Person.ID)}})
}

func (q *request) enterByCode() error {
	c, ok, err := q.open(account.ToEnter)
	if !ok {
		return err
	}
	if q.Who.Account != c.Person.ID {
		token, _, err := q.cfg.Sessions.LoginByCode(q.R.PathValue("code"))
		if err != nil {
			return q.codeOver(c, err)
		}
		q.setCookie(q.Request, token)
	}
	q.Redirect("/")
	return nil
}
