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

// Exposure is a credential that was made at a stolen box or was known to it.
type Exposure struct {
	circlestate.Origin
	Owner  circlestate.Account
	Stolen roster.Box
	// Title is the name of the app password, passkey or box, if it has one.
	Title string
}

// Exposures lists them, the newest first. It is empty where nothing was stolen.
func (c *Circle) Exposures() (list []Exposure) {
	_ = c.look(func(v circlestate.View) error { // a box without a circle has none
		for _, o := range v.Exposures() {
			e := Exposure{Origin: o, Title: o.Name}
			e.Owner, _ = v.Account(o.Ref.Account)
			e.Stolen, _ = v.Roster().Box(o.Box)
			if b, ok := v.Roster().Box(ident.BoxID(o.Ref.ID)); ok {
				e.Title = b.Name
			}
			if i := slices.IndexFunc(e.Owner.Passkeys, func(p circlestate.Passkey) bool { return bytes.Equal(p.ID, o.Ref.ID) }); i >= 0 {
				e.Title = e.Owner.Passkeys[i].Name
			}
			if o.Ref.Kind == circlestate.CredLink {
				l, _ := v.Link([32]byte(o.Ref.ID))
				e.Time = l.Created
			}
			list = append(list, e)
		}
		return nil
	})
	slices.SortStableFunc(list, func(a, b Exposure) int { return cmp.Compare(b.Time, a.Time) })
	return list
}

// AtRisk is what an account still has from before the last theft.
type AtRisk struct {
	// Password is true unless it is known to have been changed since. The thief has its hash.
	Password bool
	// AppPasswords counts them, and UnknownOrigin those that do not say where they were made.
	AppPasswords, UnknownOrigin int
	// Links counts the share links, whose keys the thief has.
	Links int
}

// AtRisk returns that for an account and a stolen box.
func (c *Circle) AtRisk(id ident.AccountID, stolen roster.Box) (risk AtRisk) {
	_ = c.look(func(v circlestate.View) error { // a box without a circle has none
		set, _ := v.Origin(circlestate.CredentialRef{Kind: circlestate.CredPassword, Account: id})
		risk.Password = set.Roster < stolen.Rev
		a, _ := v.Account(id)
		for _, d := range a.Devices {
			if !v.DigestExposed(id, d.ID) {
				continue
			}
			risk.AppPasswords++
			if _, ok := v.Origin(circlestate.CredentialRef{Kind: circlestate.CredAppPassword, Account: id, ID: []byte(d.ID)}); !ok {
				risk.UnknownOrigin++
			}
		}
		for _, s := range v.SpacesOf(id) {
			for _, l := range v.Links(s.ID) {
				if l.By == id && l.Created <= stolen.Until && !l.Over(c.cfg.Now().UnixMilli()) {
					risk.Links++
				}
			}
		}
		return nil
	})
	return risk
}

// Review commits a keeper's decisions. The password must open the key by which they keep a box: a
// thief who has reset that password cannot approve their own changes. A credential that has gone
// meanwhile is skipped.
func (c *Circle) Review(ctx context.Context, keeper, password string, decisions []circlestate.Review) error {
	acc, err := c.Account(keeper)
	if err != nil {
		return err
	}
	key, err := c.cfg.Accounts.KeeperKey(ctx, acc.ID, password)
	if err != nil {
		return err
	}
	if kept, _ := c.Roster().KeeperKey(acc.ID); !kept.Equal(key.Public()) {
		return ErrNotKeeper
	}
	for _, r := range decisions {
		r.By = acc.ID
		_, err := c.command(ctx, circlestate.Command{Review: &r})
		if no, ok := errors.AsType[*RefusedError](err); err != nil && (!ok || no.Code != circlestate.Missing) {
			return err
		}
	}
	return nil
}
