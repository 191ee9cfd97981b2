package web

import (
	"errors"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/fsm/circlestate"
)

// inviteUserBody is the template data of the page on which a keeper invites a user by name. If the
// name may refer to someone who has an account or an invitation, the page first asks whether this
// is the same person, because a second account would be empty.
type inviteUserBody struct {
	Name                string // the name that was searched for
	MatchingAccounts    []matchingAccount
	MatchingInvitations []pendingInvitation
	IsHomeOnly          bool // the invitation will not work away from home
}

// HasMatches reports whether the name may refer to someone who already has an account or an invitation.
func (b inviteUserBody) HasMatches() bool {
	return len(b.MatchingAccounts)+len(b.MatchingInvitations) > 0
}

// matchingAccount is an existing account that may belong to the invited user.
type matchingAccount struct {
	Name, Login, CreatedAt string
	IsCurrentUser          bool
}

// findNameMatches finds the accounts and pending invitations that a name may refer to.
func (q *request) findNameMatches(name string) (inviteUserBody, error) {
	b := inviteUserBody{Name: name}
	accounts, err := q.cfg.CircleRecords.Accounts()
	if err != nil {
		return b, err
	}
	names := account.DisplayNames(accounts)
	for _, a := range account.AccountsWithSimilarName(accounts, name) {
		b.MatchingAccounts = append(b.MatchingAccounts, matchingAccount{names[a.ID], a.LoginName, q.FormatTime(time.UnixMilli(a.CreatedAt)), a.ID == q.UserSession.Account})
	}
	open, err := q.listPendingInvitations()
	for _, i := range open {
		if account.MayBeSamePerson(name, i.InviteeName) {
			b.MatchingInvitations = append(b.MatchingInvitations, i)
		}
	}
	return b, err
}

// revokeInvitation revokes the pending invitation with the given ID, if there is one.
func (q *request) revokeInvitation(id string) (wasOpen bool, _ error) {
	err := page.Run(q.Request, boxapi.RevokeUserInvitation, boxapi.UserInvitationRequest{ID: id})
	if errors.Is(err, ops.ErrInvitationNotOpen) {
		return false, nil
	}
	return true, err
}

// displayName returns the name under which pages show an account. It includes the login name if
// another account has the same full name.
func (q *request) displayName(a circlestate.Account) string {
	if name := q.userDisplayNames()[a.ID]; name != "" {
		return name
	}
	return account.FullName(a)
}
