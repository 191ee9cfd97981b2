package circle

import (
	"context"
	"errors"

	"redhen/appliance/account"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// proposePassword has the circle take a new password. For a keeper who has lost their key it puts a
// new one aside, with who may know the password (see directory.ResetKeeperPassword). Where that cannot
// be told there is no such key: the password has to be set again at their own box.
func (c *Circle) proposePassword(ctx context.Context, put circlestate.PutAccount, password string, helper ident.AccountID) (err error) {
	if len(put.Account.SealedKey) == 0 && c.formatLevel() >= 2 { // who keeps no box has got a key already
		reset := circlestate.ResetKeeperPassword{Account: put.Account.ID, IfVersion: put.IfVersion, Password: put.Account.Password, Helper: helper}
		if reset.Key, reset.SealedKey, err = c.cfg.Hasher.NewKeeperKey(ctx, password); err != nil {
			return err
		}
		_, err = c.propose(ctx, circlestate.Command{ResetKeeperPassword: &reset})
		if refused, ok := errors.AsType[*RefusedError](err); !ok || refused.Code != circlestate.NotAuthorized {
			return err
		}
	}
	_, err = c.propose(ctx, circlestate.Command{PutAccount: &put})
	return err
}

// requestRekeyAfterReset asks for the word of this box's keeper, whose password was set here a moment ago. The
// password holds whatever comes of it, and the pages offer to ask again.
func (c *Circle) requestRekeyAfterReset(ctx context.Context, id ident.AccountID, password string) {
	next, err := c.pendingKeeperKey(id)
	if err != nil || next.Helper != "" {
		return
	}
	key, err := c.cfg.Hasher.DecryptKeeperKey(ctx, next.SealedKey, password)
	if err == nil {
		_, err = c.RequestRekey(ctx, id, key)
	}
	if err != nil {
		c.log.Warn("ask for a keeper's word", "err", err)
	}
}

func (c *Circle) pendingKeeperKey(id ident.AccountID) (next circlestate.PendingKeeperKey, err error) {
	err = c.readState(func(v circlestate.View) error {
		var pending bool
		if next, pending = v.PendingKeeperKey(id); !pending {
			return account.ErrNoKeeperKey
		}
		return nil
	})
	return next, err
}

// RequestRekey has this box and the key that waits for its keeper sign that it is to count, and
// returns how many keepers must confirm that. That somebody is at the box is for the caller to know.
func (c *Circle) RequestRekey(ctx context.Context, id ident.AccountID, key ident.Key) (remaining int, err error) {
	next, err := c.pendingKeeperKey(id)
	if err != nil {
		return 0, err
	}
	if !c.isKeeperOfThisBox(id) {
		return 0, ErrNotKeeper
	}
	r := c.Roster()
	me, _ := r.Box(c.cfg.Key.BoxID())
	return c.SignPetition(ctx, roster.NewRekey(roster.KeeperChangeBody{
		Circle: r.Circle(), Box: me.ID, Rev: me.KeeperRev(), Keeper: id, KeeperKey: key.Public(), ResetHelper: next.Helper, Time: c.cfg.Now().UnixMilli(),
	}, key, c.cfg.Key), key)
}

// SignPetition submits a change that key has signed, and returns how many more signatures are needed.
func (c *Circle) SignPetition(ctx context.Context, change roster.Change, key ident.Key) (remaining int, err error) {
	out, err := c.submitSignature(ctx, change, key)
	return out.MissingSignatures, err
}

func (c *Circle) submitSignature(ctx context.Context, change roster.Change, key ident.Key) (circlestate.Outcome, error) {
	return circlestate.SubmitPetition(change, key, c.readState, func(cmd circlestate.Command) (circlestate.Outcome, error) { return c.propose(ctx, cmd) })
}

// CancelPetition has somebody end a petition in which they have a part.
func (c *Circle) CancelPetition(ctx context.Context, id [32]byte, by ident.AccountID) error {
	_, err := c.propose(ctx, circlestate.Command{DropPetition: &circlestate.DropPetition{ID: id, Account: by}})
	return err
}
