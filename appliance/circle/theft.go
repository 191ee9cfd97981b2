package circle

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// ExposedCredential is a credential that was made at a stolen box or was known to it.
type ExposedCredential struct {
	circlestate.CredentialOrigin
	Owner     circlestate.Account
	StolenBox roster.Box
	// Title is the name of the app password, passkey or box, if it has one.
	Title string
}

// ExposedCredentials lists them, the newest first. It is empty where nothing was stolen.
func (c *Circle) ExposedCredentials() (list []ExposedCredential) {
	_ = c.readState(func(v circlestate.View) error { // a box without a circle has none
		for _, o := range v.ExposedCredentials() {
			e := ExposedCredential{CredentialOrigin: o, Title: o.Name}
			e.Owner, _ = v.Account(o.Ref.Account)
			e.StolenBox, _ = v.Roster().Box(o.Box)
			if b, ok := v.Roster().Box(ident.BoxID(o.Ref.ID)); ok {
				e.Title = b.Name
			}
			if i := slices.IndexFunc(e.Owner.Passkeys, func(p circlestate.Passkey) bool { return bytes.Equal(p.ID, o.Ref.ID) }); i >= 0 {
				e.Title = e.Owner.Passkeys[i].Name
			}
			if o.Ref.Kind == circlestate.CredLink {
				l, _ := v.ShareLink([32]byte(o.Ref.ID))
				e.Time = l.Created
			}
			list = append(list, e)
		}
		return nil
	})
	slices.SortStableFunc(list, func(a, b ExposedCredential) int { return cmp.Compare(b.Time, a.Time) })
	return list
}

// CredentialRisk is what an account still has from before the last theft.
type CredentialRisk struct {
	// Password is true unless it is known to have been changed since. The thief has its hash.
	Password bool
	// AppPasswords counts them, and UnknownOrigin those that do not say where they were made.
	AppPasswords, UnknownOrigin int
	// Links counts the share links, whose keys the thief has.
	Links int
}

// CredentialRisk returns that for an account and a stolen box.
func (c *Circle) CredentialsAtRisk(id ident.AccountID, stolen roster.Box) (risk CredentialRisk) {
	_ = c.readState(func(v circlestate.View) error { // a box without a circle has none
		set, _ := v.CredentialOrigin(circlestate.CredentialRef{Kind: circlestate.CredPassword, Account: id})
		risk.Password = set.RosterLen < stolen.Rev
		a, _ := v.Account(id)
		for _, d := range a.AppPasswords {
			if !v.IsDigestHashExposed(id, d.ID) {
				continue
			}
			risk.AppPasswords++
			if _, ok := v.CredentialOrigin(circlestate.CredentialRef{Kind: circlestate.CredAppPassword, Account: id, ID: []byte(d.ID)}); !ok {
				risk.UnknownOrigin++
			}
		}
		for _, s := range v.SpacesOf(id) {
			for _, l := range v.ShareLinks(s.ID) {
				if l.CreatedBy == id && l.Created <= stolen.Until && !l.IsExpired(c.cfg.Now().UnixMilli()) {
					risk.Links++
				}
			}
		}
		return nil
	})
	return risk
}

// ReviewExposedCredentials commits a keeper's decisions. The password must open the key by which they keep a box: a
// thief who has reset that password cannot approve their own changes. A credential that has gone
// meanwhile is skipped.
func (c *Circle) ReviewExposedCredentials(ctx context.Context, keeper, password string, decisions []circlestate.ReviewCredential) error {
	acc, err := c.Account(keeper)
	if err != nil {
		return err
	}
	key, err := c.cfg.Accounts.UnlockKeeperKey(ctx, acc.ID, password)
	if err != nil {
		return err
	}
	if rosterKey, _ := c.Roster().KeeperKey(acc.ID); !rosterKey.Equal(key.Public()) {
		return ErrNotKeeper
	}
	for _, r := range decisions {
		r.Reviewer = acc.ID
		_, err := c.propose(ctx, circlestate.Command{ReviewCredential: &r})
		if refused, ok := errors.AsType[*RefusedError](err); err != nil && (!ok || refused.Code != circlestate.NotFound) {
			return err
		}
	}
	return nil
}
