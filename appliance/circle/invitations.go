package circle

import (
	"cmp"
	"context"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// MaxUsers is how many accounts and open invitations a circle has at most: it is
// made for friends, and everybody's files are at everybody's house.
const MaxUsers = 100

// Invitations lists those that hold, the one that ends first first.
func (c *Circle) Invitations() (list []circlestate.Invite, err error) {
	now := c.cfg.Now().UnixMilli()
	err = c.readState(func(v circlestate.View) error {
		for _, i := range v.Invites() {
			if i.Expires > now {
				list = append(list, i)
			}
		}
		return v.Err()
	})
	slices.SortFunc(list, func(a, b circlestate.Invite) int { return int(a.Expires - b.Expires) })
	return list, err
}

// Partitioned reports whether this box cannot reach enough others to hear what is new.
func (c *Circle) Partitioned() bool { return c.cfg.Node.Partitioned() }

// checkUserLimit returns a refusal when the circle is full.
func (c *Circle) checkUserLimit() error {
	accounts, err := c.Accounts()
	if err != nil {
		return err
	}
	open, err := c.Invitations()
	if err != nil {
		return err
	}
	if len(accounts)+len(open) >= MaxUsers {
		return &RefusedError{circlestate.LimitReached}
	}
	return nil
}

// RevokeInvitation takes an invitation back.
func (c *Circle) RevokeInvitation(ctx context.Context, hash [32]byte, by ident.AccountID) error {
	expired := circlestate.Invite{Hash: hash, InvitedBy: by, Expires: 1}
	_, err := c.propose(ctx, circlestate.Command{Invite: &expired})
	return err
}

// ResetPasswordWithCode sets the password of somebody who forgot theirs, by the code that a keeper
// who knows them had made (see account.OneTimeCode), and returns who it was. Everybody reads in the
// diary that it happened. Whoever keeps a box loses their word with the old password, until
// they have asked for it at their box; see RequestRekey.
func (c *Circle) ResetPasswordWithCode(ctx context.Context, code, password string) (circlestate.Account, error) {
	put, resetCode, err := c.cfg.Accounts.ResetPasswordByCode(ctx, code, password)
	if err != nil {
		return circlestate.Account{}, err
	}
	if err := c.proposePassword(ctx, put, password, resetCode.IssuedBy); err != nil {
		return circlestate.Account{}, err
	}
	about := map[string]string{"name": put.Account.Name}
	if err := c.readState(func(v circlestate.View) error {
		if a, ok := v.Account(resetCode.IssuedBy); ok {
			about["by"] = cmp.Or(a.FullName, a.Name)
		}
		return nil
	}); err != nil {
		return circlestate.Account{}, err
	}
	_, err = c.propose(ctx, circlestate.Command{LogEvent: &circlestate.Event{Type: "password-reset", Attrs: about}})
	return put.Account, err
}
