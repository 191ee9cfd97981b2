package web

import (
	"redhen/appliance/account"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/fsm/circlestate"
)

// inviteePage is where a person is invited by name. Of whom that name may mean and who has an
// account, or is invited, it asks first: a second account would be an empty one.
type inviteePage struct {
	Name     string // as it was looked for
	Accounts []namesake
	Open     []openInvitation
}

// Known reports whether the name may mean somebody who is here already.
func (p inviteePage) Known() bool { return len(p.Accounts)+len(p.Open) > 0 }

// namesake is an account that the invited person may have.
type namesake struct {
	Name, Login, Since string
	You                bool
}

// namesakes looks for whom a name may mean.
func (q *request) namesakes(name string) (inviteePage, error) {
	b := inviteePage{Name: name}
	accounts, err := q.cfg.Circle.Accounts()
	if err != nil {
		return b, err
	}
	names := page.People(accounts)
	for _, a := range account.Namesakes(accounts, name) {
		b.Accounts = append(b.Accounts, namesake{names[a.ID], a.Name, q.When(timeOf(a.Created)), a.ID == q.Who.Account})
	}
	open, err := q.openInvitations()
	for _, i := range open {
		if account.MayBe(name, i.Name) {
			b.Open = append(b.Open, i)
		}
	}
	return b, err
}

// takeBack ends the open invitation with that hashID, if there is one.
func (q *request) takeBack(which string) error {
	open, err := q.cfg.Circle.Invitations()
	for _, i := range open {
		if err == nil && hashID(i) == which {
			err = q.cfg.Circle.Uninvite(q.R.Context(), i.Hash, q.Who.Account)
		}
	}
	return err
}

// called is what the pages call an account: with its login name where another has its name.
func (q *request) called(a circlestate.Account) string {
	if name := q.people()[a.ID]; name != "" {
		return name
	}
	return page.FullName(a)
}
