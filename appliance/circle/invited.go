package circle

import (
	"cmp"
	"context"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// MaxPeople is how many accounts and open invitations a circle has at most: it is
// made for friends, and everybody's files are at everybody's house.
const MaxPeople = 100

// Invitations lists those that hold, the one that ends first first.
func (c *Circle) Invitations() (list []circlestate.Invite, err error) {
	now := c.cfg.Now().UnixMilli()
	err = c.look(func(v circlestate.View) error {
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

// Apart reports whether this box cannot reach enough others to hear what is new.
func (c *Circle) Apart() bool { return c.cfg.Node.Apart() }

// roomForOne returns a refusal when the circle is full.
func (c *Circle) roomForOne() error {
	people, err := c.Accounts()
	if err != nil {
		return err
	}
	open, err := c.Invitations()
	if err != nil {
		return err
	}
	if len(people)+len(open) >= MaxPeople {
		return &RefusedError{circlestate.Full}
	}
	return nil
}

// Uninvite takes an invitation back.
func (c *Circle) Uninvite(ctx context.Context, hash [32]byte, by ident.AccountID) error {
	over := circlestate.Invite{Hash: hash, By: by, Expires: 1}
	_, err := c.command(ctx, circlestate.Command{Invite: &over})
	return err
}

// HelpWithPassword sets the password of somebody who forgot theirs, by the code that a keeper
// who knows them had made (see account.Code), and returns who it was. Everybody reads in the
// diary that it happened. Whoever keeps a box loses their word with the old password, until
// they have asked for it at their box; see AskForWord.
func (c *Circle) HelpWithPassword(ctx context.Context, code, password string) (circlestate.Account, error) {
	put, with, err := c.cfg.Accounts.ResetByCode(ctx, code, password)
	if err != nil {
		return circlestate.Account{}, err
	}
	if err := c.putPassword(ctx, put, password, with.By); err != nil {
		return circlestate.Account{}, err
	}
	about := map[string]string{"name": put.Account.Name}
	if err := c.look(func(v circlestate.View) error {
		if a, ok := v.Account(with.By); ok {
			about["by"] = cmp.Or(a.FullName, a.Name)
		}
		return nil
	}); err != nil {
		return circlestate.Account{}, err
	}
	_, err = c.command(ctx, circlestate.Command{Diary: &circlestate.Entry{What: "password-reset", About: about}})
	return put.Account, err
}
