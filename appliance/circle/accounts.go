package circle

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"slices"
	"strings"
	"time"

	"redhen/appliance/account"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
)

// Replica is the placement's; named here for Node.
type Replica = placement.Replica

// InvitationTTL is how long an invite for a person holds.
const InvitationTTL = 7 * 24 * time.Hour

// invitationCodeBytes is how many random bytes the code of an invitation has.
const invitationCodeBytes = 15

// Account finds an account by its login name, or by a name of its person that nobody else has.
func (c *Circle) Account(login string) (circlestate.Account, error) {
	return c.lookupAccount(login, account.FindByName)
}

// accountByLogin finds an account by its login name alone: where another must not be taken for it.
func (c *Circle) accountByLogin(login string) (circlestate.Account, error) {
	return c.lookupAccount(login, func(v circlestate.View, login string) (circlestate.Account, bool) {
		return v.AccountByName(account.NormalizeLoginName(login))
	})
}

func (c *Circle) lookupAccount(login string, find func(circlestate.View, string) (circlestate.Account, bool)) (acc circlestate.Account, err error) {
	err = c.readState(func(v circlestate.View) error {
		var ok bool
		if acc, ok = find(v, login); !ok {
			return fmt.Errorf("%w: %q", ErrNoAccount, login)
		}
		return nil
	})
	return acc, err
}

// SuggestLogin suggests a login name for a person, which nobody and nothing has in this circle.
func (c *Circle) SuggestLogin(fullName string) (login string) {
	err := c.readState(func(v circlestate.View) error {
		login = account.UnusedLoginName(fullName, func(name string) bool {
			_, hasAccount := v.AccountByName(name)
			_, hasSpace := v.SpaceByName(name)
			return hasAccount || hasSpace
		})
		return nil
	})
	if err != nil {
		return account.SuggestLoginName(fullName)
	}
	return login
}

// Accounts lists the people of the circle by their login names.
func (c *Circle) Accounts() (list []circlestate.Account, err error) {
	err = c.readState(func(v circlestate.View) error {
		for _, a := range v.Accounts() {
			if !a.Removed {
				list = append(list, a)
			}
		}
		return nil
	})
	slices.SortFunc(list, func(a, b circlestate.Account) int { return strings.Compare(a.Name, b.Name) })
	return list, err
}

// AddAccount makes an account and its space.
func (c *Circle) AddAccount(ctx context.Context, by ident.AccountID, p UserDetails) (circlestate.Account, error) {
	acc, space, err := c.newAccount(ctx, by, p)
	if err != nil {
		return circlestate.Account{}, err
	}
	_, err = c.propose(ctx, circlestate.Command{PutAccount: &circlestate.PutAccount{Account: acc, Space: space}})
	return acc, err
}

func (c *Circle) newAccount(ctx context.Context, by ident.AccountID, p UserDetails) (circlestate.Account, *circlestate.SpaceSpec, error) {
	acc, err := c.cfg.Hasher.NewKeeperAccount(ctx, account.NormalizeLoginName(p.Login), p.FullName, p.Password)
	if err != nil {
		return acc, nil, err
	}
	acc.Created, acc.InvitedBy, acc.Space = c.cfg.Now().UnixMilli(), by, ident.NewShardID()
	space, err := c.newSpace(acc)
	return acc, space, err
}

// newSpace is the space of a new account, with the replicas that begin it.
func (c *Circle) newSpace(acc circlestate.Account) (*circlestate.SpaceSpec, error) {
	first, err := c.cfg.Node.InitialReplicas(acc.Space, acc.ID, 0)
	if err != nil {
		return nil, err
	}
	return &circlestate.SpaceSpec{
		Space:    circlestate.Space{ID: acc.Space, Name: acc.Name, Owner: acc.ID, Created: acc.Created},
		Replicas: first,
	}, nil
}

// SetPassword changes a password with the old one, and ends all sessions.
func (c *Circle) SetPassword(ctx context.Context, login, old, password string) error {
	acc, err := c.Account(login)
	if err != nil {
		return err
	}
	put, err := c.cfg.Accounts.ChangePassword(ctx, acc.ID, old, password)
	if err != nil {
		return err
	}
	return c.proposePassword(ctx, put, password, acc.ID)
}

// ResetPassword sets a password without the old one: by presence at this box. Its own
// keeper asks for their word in the same go.
func (c *Circle) ResetPassword(ctx context.Context, login, password string) error {
	acc, err := c.Account(login)
	if err != nil {
		return err
	}
	put, err := c.cfg.Accounts.ResetPassword(ctx, acc.ID, password)
	if err != nil {
		return err
	}
	if err := c.proposePassword(ctx, put, password, ""); err != nil {
		return err
	}
	err = c.recordPasswordReset(ctx, acc)
	c.requestRekeyAfterReset(ctx, acc.ID, password)
	return err
}

// recordPasswordReset has the diary say at every box that a password was set without the old
// one, so that its owner hears of it wherever they log in next.
func (c *Circle) recordPasswordReset(ctx context.Context, acc circlestate.Account) error {
	r := c.Roster()
	me, _ := r.Box(c.cfg.Key.BoxID())
	house, _ := r.House(me.House)
	_, err := c.propose(ctx, circlestate.Command{LogEvent: &circlestate.Event{
		Type: "password-reset", Attrs: map[string]string{"name": acc.Name, "box": me.Name, "house": house.Name},
	}})
	return err
}

// RemoveAccount ends an account; its space stays.
func (c *Circle) RemoveAccount(ctx context.Context, login string) error {
	acc, err := c.accountByLogin(login)
	if err != nil {
		return err
	}
	_, err = c.propose(ctx, circlestate.Command{RemoveAccount: &circlestate.RemoveAccount{ID: acc.ID, IfVersion: acc.Version}})
	return err
}

// Invitation lets one person make an account; the code is its only secret.
type Invitation struct {
	Code    string
	Expires time.Time
}

// InviteAccount invites a person. The login name is a proposal and may be empty.
func (c *Circle) InviteAccount(ctx context.Context, by ident.AccountID, login, fullName string) (Invitation, error) {
	if err := c.checkUserLimit(); err != nil {
		return Invitation{}, err
	}
	var secret [invitationCodeBytes]byte
	rand.Read(secret[:])
	code := strings.ToLower(base32.StdEncoding.EncodeToString(secret[:]))
	now := c.cfg.Now()
	inv := circlestate.Invite{
		Hash: hashInvitationCode(code), Name: account.NormalizeLoginName(login), FullName: fullName, InvitedBy: by,
		Created: now.UnixMilli(), Expires: now.Add(InvitationTTL).UnixMilli(),
	}
	if _, err := c.propose(ctx, circlestate.Command{Time: inv.Created, Invite: &inv}); err != nil {
		return Invitation{}, err
	}
	return Invitation{code, now.Add(InvitationTTL)}, nil
}

// LookupInvitation returns what an invitation says, false when it does not hold (any more).
func (c *Circle) LookupInvitation(code string) (inv circlestate.Invite, ok bool) {
	err := c.readState(func(v circlestate.View) error {
		inv, ok = v.Invite(hashInvitationCode(code))
		return nil
	})
	return inv, err == nil && ok && inv.Expires > c.cfg.Now().UnixMilli()
}

// RedeemInvitation makes an account by an invitation, which is used up.
func (c *Circle) RedeemInvitation(ctx context.Context, code string, p UserDetails) (circlestate.Account, error) {
	inv, ok := c.LookupInvitation(code)
	if !ok {
		return circlestate.Account{}, &RefusedError{circlestate.InviteExpired}
	}
	acc, space, err := c.newAccount(ctx, inv.InvitedBy, p)
	if err != nil {
		return acc, err
	}
	_, err = c.propose(ctx, circlestate.Command{Time: c.cfg.Now().UnixMilli(), UseInvite: &circlestate.UseInvite{Hash: inv.Hash, Account: acc, Space: space}})
	return acc, err
}

// IsInvitationCode reports whether a text has the form of the code of an invitation.
func IsInvitationCode(text string) bool {
	secret, err := base32.StdEncoding.DecodeString(strings.ToUpper(normalizeInvitationCode(text)))
	return err == nil && len(secret) == invitationCodeBytes
}

// normalizeInvitationCode returns a typed code as it was made.
func normalizeInvitationCode(typed string) string {
	return strings.ToLower(strings.Map(func(r rune) rune {
		if r == '-' || r == ' ' {
			return -1
		}
		return r
	}, typed))
}

func hashInvitationCode(code string) [32]byte {
	return sha256.Sum256([]byte("redhen invite " + normalizeInvitationCode(code)))
}
