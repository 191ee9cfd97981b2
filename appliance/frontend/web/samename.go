package web

import (
	"redhen/appliance/account"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/fsm/circlestate"
)

// inviteUserBody is where a person is invited by name. Of whom that name may mean and who has an
// account, or is invited, it asks first: a second account would be an empty one.
type inviteUserBody struct {
	Name     string // as it was looked for
	Accounts []matchingAccount
	Open     []pendingInvitation
}

// Known reports whether the name may mean somebody who is here already.
func (p inviteUserBody) Known() bool { return len(p.Accounts)+len(p.Open) > 0 }

// matchingAccount is an account that the invited person may have.
type matchingAccount struct {
	Name, Login, Since string
	You                bool
}

// findNameMatches looks for whom a name may mean.
func (q *request) findNameMatches(name string) (inviteUserBody, error) {
	b := inviteUserBody{Name: name}
	accounts, err := q.cfg.Circle.Accounts()
	if err != nil {
		return b, err
	}
	names := page.DisplayNames(accounts)
	for _, a := range account.AccountsWithSimilarName(accounts, name) {
		b.Accounts = append(b.Accounts, matchingAccount{names[a.ID], a.Name, q.FormatTime(fromUnixMilli(a.Created)), a.ID == q.User.Account})
	}
	open, err := q.listPendingInvitations()
	for _, i := range open {
		if account.MayBeSamePerson(name, i.Name) {
			b.Open = append(b.Open, i)
		}
	}
	return b, err
}

// revokeInvitation ends the open invitation with that invitationID, if there is one.
func (q *request) revokeInvitation(id string) error {
	open, err := q.cfg.Circle.Invitations()
	for _, i := range open {
		if err == nil && invitationID(i) == id {
			err = q.cfg.Circle.RevokeInvitation(q.R.Context(), i.Hash, q.User.Account)
		}
	}
	return err
}

// displayName is what the pages call an account: with its login name where another has its name.
func (q *request) displayName(a circlestate.Account) string {
	if name := q.userDisplayNames()[a.ID]; name != "" {
		return name
	}
	return page.FullName(a)
}
