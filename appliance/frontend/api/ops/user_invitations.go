package ops

import (
	"cmp"
	"context"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/i18n"
)

// ErrInvitationNotOpen refuses to revoke an invitation that is unknown, used, revoked or expired.
var ErrInvitationNotOpen = i18n.Refusal(boxapi.CodeNoInvitation, "invite.not-open")

func (s Accounts) listInvitations(context.Context, api.Caller, api.None) ([]boxapi.OpenUserInvitation, error) {
	open, err := s.Circle.UserInvitations()
	if err != nil {
		return nil, err
	}
	logins, err := LoginNamesByID(s.Circle)
	list := []boxapi.OpenUserInvitation{}
	for _, i := range open {
		list = append(list, boxapi.OpenUserInvitation{
			ID:           circle.UserInvitationID(i),
			Name:         cmp.Or(i.FullName, i.LoginName),
			InviterLogin: logins[i.InvitedBy],
			Expires:      time.UnixMilli(i.ExpiresAt),
		})
	}
	return list, err
}

func (s Accounts) revokeInvitation(ctx context.Context, by api.Caller, in boxapi.UserInvitationRequest) error {
	open, err := s.Circle.UserInvitations()
	if err != nil {
		return err
	}
	for _, i := range open {
		if circle.UserInvitationID(i) == in.ID {
			return s.Circle.RevokeUserInvitation(ctx, i.SecretHash, by.Account)
		}
	}
	return ErrInvitationNotOpen
}
