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
	"unicode"

	"redhen/appliance/account"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
)

// Replica is an alias of [placement.Replica] for use in [RaftNode].
type Replica = placement.Replica

// UserInvitationTTL is how long an invitation for a user is valid.
const UserInvitationTTL = 7 * 24 * time.Hour

// invitationCodeBytes is the number of random bytes in an invitation code.
const invitationCodeBytes = 15

// Account finds an account by its login name, or by a personal name that only one user has.
func (c *Circle) Account(login string) (circlestate.Account, error) {
	return c.lookupAccount(login, account.FindByName)
}

// AccountIncludingRemoved is like [Circle.Account], but also finds a removed account by its login
// name. That name takes precedence over the similar name of another user.
func (c *Circle) AccountIncludingRemoved(login string) (circlestate.Account, error) {
	return c.lookupAccount(login, func(v circlestate.View, login string) (circlestate.Account, bool) {
		sp, _ := v.SpaceByName(account.NormalizeLoginName(login))
		if a, _ := v.Account(sp.OwnerID); a.IsRemoved && a.PersonalSpace == sp.ID {
			return a, true
		}
		return account.FindByName(v, login)
	})
}

// accountByLogin finds an account by its login name only. It is for operations that must not hit
// another account by mistake.
func (c *Circle) accountByLogin(login string) (circlestate.Account, error) {
	return c.lookupAccount(login, func(v circlestate.View, login string) (circlestate.Account, bool) {
		return v.AccountByName(account.NormalizeLoginName(login))
	})
}

func (c *Circle) lookupAccount(login string, find func(circlestate.View, string) (circlestate.Account, bool)) (acc circlestate.Account, err error) {
	err = c.readState(func(v circlestate.View) error {
		var ok bool
		if acc, ok = find(v, login); !ok {
			return fmt.Errorf("%w: %q", ErrAccountNotFound, login)
		}
		return nil
	})
	return acc, err
}

// SuggestLogin suggests a login name for a user. No account or space of this circle has the name.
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

// Accounts lists the accounts of the circle, sorted by login name.
func (c *Circle) Accounts() (list []circlestate.Account, err error) {
	err = c.readState(func(v circlestate.View) error {
		for _, a := range v.Accounts() {
			if !a.IsRemoved {
				list = append(list, a)
			}
		}
		return nil
	})
	slices.SortFunc(list, func(a, b circlestate.Account) int { return strings.Compare(a.LoginName, b.LoginName) })
	return list, err
}

// AddAccount creates an account and its space.
func (c *Circle) AddAccount(ctx context.Context, by ident.AccountID, p UserDetails) (circlestate.Account, error) {
	acc, space, err := c.newAccount(ctx, by, p)
	if err != nil {
		return circlestate.Account{}, err
	}
	_, err = c.propose(ctx, circlestate.Command{PutAccount: &circlestate.PutAccount{Account: acc, Space: space}})
	return acc, err
}

func (c *Circle) newAccount(ctx context.Context, by ident.AccountID, p UserDetails) (circlestate.Account, *circlestate.SpaceSpec, error) {
	acc, err := c.cfg.Hasher.NewKeeperAccount(ctx, account.NormalizeLoginName(p.LoginName), p.FullName, p.Password)
	if err != nil {
		return acc, nil, err
	}
	acc.CreatedAt, acc.InvitedBy, acc.PersonalSpace = c.cfg.Now().UnixMilli(), by, ident.NewShardID()
	space, err := c.newAccountSpaceSpec(acc)
	return acc, space, err
}

// newAccountSpaceSpec returns the space of a new account together with its initial replicas.
func (c *Circle) newAccountSpaceSpec(acc circlestate.Account) (*circlestate.SpaceSpec, error) {
	first, err := c.cfg.RaftNode.InitialReplicas(acc.PersonalSpace, acc.ID, 0)
	if err != nil {
		return nil, err
	}
	return &circlestate.SpaceSpec{
		Space:    circlestate.Space{ID: acc.PersonalSpace, Name: acc.LoginName, OwnerID: acc.ID, CreatedAt: acc.CreatedAt},
		Replicas: first,
	}, nil
}

// ChangePassword changes a password, given the old one, and ends all sessions of the account.
func (c *Circle) ChangePassword(ctx context.Context, login, old, password string) error {
	acc, err := c.Account(login)
	if err != nil {
		return err
	}
	put, err := c.cfg.Authenticator.ChangePassword(ctx, acc.ID, old, password)
	if err != nil {
		return err
	}
	return c.proposePasswordChange(ctx, put, password, acc.ID)
}

// ResetPassword sets a password without the old one. The authorization is physical access to this
// box. The reset destroys the user's signing key, which is encrypted with the old password. If the
// user is the keeper of this box, ResetPassword therefore also asks the circle to accept a new key.
func (c *Circle) ResetPassword(ctx context.Context, login, password string) error {
	acc, err := c.Account(login)
	if err != nil {
		return err
	}
	put, err := c.cfg.Authenticator.ResetPassword(ctx, acc.ID, password)
	if err != nil {
		return err
	}
	if err := c.proposePasswordReset(ctx, put, password, ""); err != nil {
		return err
	}
	err = c.recordPasswordReset(ctx, acc)
	c.requestRekeyAfterReset(ctx, acc.ID, password)
	return err
}

// proposePasswordReset is like proposePasswordChange, and reports the outcome to OnPasswordReset.
func (c *Circle) proposePasswordReset(ctx context.Context, put circlestate.PutAccount, password string, helper ident.AccountID) error {
	err := c.proposePasswordChange(ctx, put, password, helper)
	if c.cfg.OnPasswordReset != nil {
		accounts, _ := c.Accounts() // the reset is reported even without the helper's name
		c.cfg.OnPasswordReset(put.Account.ID, account.DisplayNames(accounts)[helper], err)
	}
	return err
}

// recordPasswordReset records in the event log that a password was set without the old one. The
// account's owner then learns of it at whichever box they log in next.
func (c *Circle) recordPasswordReset(ctx context.Context, acc circlestate.Account) error {
	r := c.Roster()
	me, _ := r.Box(c.cfg.BoxKey.BoxID())
	house, _ := r.House(me.House)
	_, err := c.propose(ctx, circlestate.Command{LogEvent: &circlestate.Event{
		Type: "password-reset", Attrs: map[string]string{"name": acc.LoginName, "box": me.Name, "house": house.Name},
	}})
	return err
}

// RemoveAccount removes an account. Its space remains.
func (c *Circle) RemoveAccount(ctx context.Context, login string) error {
	acc, err := c.accountByLogin(login)
	if err != nil {
		return err
	}
	_, err = c.propose(ctx, circlestate.Command{RemoveAccount: &circlestate.RemoveAccount{ID: acc.ID, IfVersion: acc.ModifiedAtIndex}})
	return err
}

// Invitation allows one user to create an account. The code is its only secret.
type Invitation struct {
	Code    string
	Expires time.Time
}

// InviteUser creates an invitation for a user. The login name is a suggestion and may be empty.
func (c *Circle) InviteUser(ctx context.Context, by ident.AccountID, login, fullName string) (Invitation, error) {
	if err := c.checkUserLimit(); err != nil {
		return Invitation{}, err
	}
	var secret [invitationCodeBytes]byte
	rand.Read(secret[:])
	code := strings.ToLower(base32.StdEncoding.EncodeToString(secret[:]))
	now := c.cfg.Now()
	inv := circlestate.Invite{
		SecretHash: hashInvitationCode(code), LoginName: account.NormalizeLoginName(login), FullName: fullName, InvitedBy: by,
		CreatedAt: now.UnixMilli(), ExpiresAt: now.Add(UserInvitationTTL).UnixMilli(),
	}
	if _, err := c.propose(ctx, circlestate.Command{Time: inv.CreatedAt, Invite: &inv}); err != nil {
		return Invitation{}, err
	}
	return Invitation{code, now.Add(UserInvitationTTL)}, nil
}

// LookupInvitation returns the invitation that has the given code. It returns false if the
// invitation is unknown, used or expired.
func (c *Circle) LookupInvitation(code string) (inv circlestate.Invite, ok bool) {
	err := c.readState(func(v circlestate.View) error {
		inv, ok = v.Invite(hashInvitationCode(code))
		return nil
	})
	return inv, err == nil && ok && inv.ExpiresAt > c.cfg.Now().UnixMilli()
}

// AwaitInvitation is like [Circle.LookupInvitation], but if this box does not know the invitation,
// it first catches up with the circle. isCurrent is false if that failed, so that the invitation
// may exist at another box.
func (c *Circle) AwaitInvitation(ctx context.Context, code string) (inv circlestate.Invite, ok, isCurrent bool) {
	if inv, ok = c.LookupInvitation(code); inv.InvitedBy != "" || !IsInvitationCode(code) {
		return inv, ok, true
	}
	isCurrent = c.isCaughtUp(ctx)
	inv, ok = c.LookupInvitation(code)
	return inv, ok, isCurrent
}

// RedeemInvitation creates an account from an invitation and uses the invitation up.
func (c *Circle) RedeemInvitation(ctx context.Context, code string, p UserDetails) (circlestate.Account, error) {
	inv, ok, isCurrent := c.AwaitInvitation(ctx, code)
	if !ok && !isCurrent {
		return circlestate.Account{}, ErrNoQuorum
	} else if !ok {
		return circlestate.Account{}, &RefusedError{circlestate.InviteExpired}
	}
	acc, space, err := c.newAccount(ctx, inv.InvitedBy, p)
	if err != nil {
		return acc, err
	}
	_, err = c.propose(ctx, circlestate.Command{Time: c.cfg.Now().UnixMilli(), UseInvite: &circlestate.UseInvite{InviteHash: inv.SecretHash, Account: acc, Space: space}})
	return acc, err
}

// IsInvitationCode reports whether text has the format of an invitation code.
func IsInvitationCode(text string) bool {
	secret, err := base32.StdEncoding.DecodeString(strings.ToUpper(normalizeInvitationCode(text)))
	return err == nil && len(secret) == invitationCodeBytes
}

// normalizeInvitationCode returns a typed invitation code in the form in which it was generated.
func normalizeInvitationCode(typed string) string {
	return strings.ToLower(strings.Map(func(r rune) rune {
		if r == '-' || unicode.IsSpace(r) {
			return -1
		}
		return r
	}, typed))
}

func hashInvitationCode(code string) [32]byte {
	return sha256.Sum256([]byte("redhen invite " + normalizeInvitationCode(code)))
}
