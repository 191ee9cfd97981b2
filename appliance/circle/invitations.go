package circle

import (
	"cmp"
	"context"
	"encoding/hex"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// MaxUsers is the maximum number of accounts and open invitations in a circle. A circle is meant
// for friends, because everybody's files are stored in everybody's house.
const MaxUsers = 100

// UserInvitations lists the invitations that have not expired, the earliest expiry first.
func (c *Circle) UserInvitations() (list []circlestate.Invite, err error) {
	now := c.cfg.Now().UnixMilli()
	err = c.readState(func(v circlestate.View) error {
		for _, i := range v.Invites() {
			if i.ExpiresAt > now {
				list = append(list, i)
			}
		}
		return v.Err()
	})
	slices.SortFunc(list, func(a, b circlestate.Invite) int { return int(a.ExpiresAt - b.ExpiresAt) })
	return list, err
}

// UserInvitationID returns the ID by which forms and commands refer to an invitation. It does not
// reveal the invitation's code.
func UserInvitationID(i circlestate.Invite) string { return hex.EncodeToString(i.SecretHash[:8]) }

// Partitioned reports whether this box reaches too few other boxes to receive updates.
func (c *Circle) Partitioned() bool { return c.cfg.RaftNode.Partitioned() }

// checkUserLimit returns a [*RefusedError] if the circle has no room for another user.
func (c *Circle) checkUserLimit() error {
	accounts, err := c.Accounts()
	if err != nil {
		return err
	}
	open, err := c.UserInvitations()
	if err != nil {
		return err
	}
	if len(accounts)+len(open) >= MaxUsers {
		return &RefusedError{circlestate.LimitReached}
	}
	return nil
}

// RevokeUserInvitation revokes the invitation for a user whose code has the given hash, on behalf
// of the account by.
func (c *Circle) RevokeUserInvitation(ctx context.Context, hash [32]byte, by ident.AccountID) error {
	expired := circlestate.Invite{SecretHash: hash, InvitedBy: by, ExpiresAt: 1}
	_, err := c.propose(ctx, circlestate.Command{Invite: &expired})
	return err
}

// ResetPasswordWithCode sets a new password for a user who forgot theirs, and returns the account.
// The code was issued by a keeper who knows the user; see [account.OneTimeCode]. The reset is
// recorded in the event log, which all users can read.
//
// If the user is a keeper, their signing key is lost, because it is encrypted with the old
// password. They cannot sign membership changes until they request a new key at their own box; see
// [Circle.RequestRekey].
func (c *Circle) ResetPasswordWithCode(ctx context.Context, code, password string) (circlestate.Account, error) {
	put, resetCode, err := c.cfg.Authenticator.ResetPasswordByCode(ctx, code, password)
	if err != nil {
		return circlestate.Account{}, err
	}
	if err := c.proposePasswordReset(ctx, put, password, resetCode.IssuedBy); err != nil {
		return circlestate.Account{}, err
	}
	about := map[string]string{"name": put.Account.LoginName}
	if err := c.readState(func(v circlestate.View) error {
		if a, ok := v.Account(resetCode.IssuedBy); ok {
			about["by"] = cmp.Or(a.FullName, a.LoginName)
		}
		return nil
	}); err != nil {
		return circlestate.Account{}, err
	}
	_, err = c.propose(ctx, circlestate.Command{LogEvent: &circlestate.Event{Type: "password-reset", Attrs: about}})
	return put.Account, err
}
