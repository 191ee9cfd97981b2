package circle

import (
	"context"
	"errors"

	"redhen/appliance/account"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// proposePassword proposes a new password. For a keeper who has lost their key, it also stores a
// pending key and records the helper who may know the password; see
// [circlestate.ResetKeeperPassword]. If the helper cannot be determined, no pending key is stored
// and the keeper has to set the password again at their own box.
func (c *Circle) proposePassword(ctx context.Context, put circlestate.PutAccount, password string, helper ident.AccountID) (err error) {
	if len(put.Account.SealedKeeperKey) == 0 && c.formatLevel() >= 2 { // a user who keeps no box has been given a new key already
		reset := circlestate.ResetKeeperPassword{Account: put.Account.ID, IfVersion: put.IfVersion, Password: put.Account.PasswordRecord, HelperAccount: helper}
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

// requestRekeyAfterReset requests a new keeper key for the keeper of this box, whose password has
// just been reset on it. The new password is valid even if the request fails, and the web interface
// offers to repeat the request.
func (c *Circle) requestRekeyAfterReset(ctx context.Context, id ident.AccountID, password string) {
	next, err := c.pendingKeeperKey(id)
	if err != nil || next.HelperAccount != "" {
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

// pendingKeeperKey returns the key that is waiting to become a keeper's key, or
// [account.ErrNoKeeperKey] if there is none.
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

// RequestRekey submits a petition, signed by this box and by its keeper's pending key, to make that
// key the keeper key. It returns how many keepers must confirm the petition. The caller must check
// that the user is physically at the box.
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
		Circle: r.Circle(), Box: me.ID, Rev: me.KeeperRev(), Keeper: id, KeeperKey: key.Public(), ResetHelper: next.HelperAccount, Time: c.cfg.Now().UnixMilli(),
	}, key, c.cfg.Key), key)
}

// SignPetition submits a roster change that key has signed, and returns how many more signatures
// are needed.
func (c *Circle) SignPetition(ctx context.Context, change roster.Change, key ident.Key) (remaining int, err error) {
	out, err := c.submitSignature(ctx, change, key)
	return out.MissingSignatureCount, err
}

func (c *Circle) submitSignature(ctx context.Context, change roster.Change, key ident.Key) (circlestate.Outcome, error) {
	return circlestate.SubmitPetition(change, key, c.readState, func(cmd circlestate.Command) (circlestate.Outcome, error) { return c.propose(ctx, cmd) })
}

// CancelPetition cancels a petition on behalf of a user who is involved in it.
func (c *Circle) CancelPetition(ctx context.Context, id [32]byte, by ident.AccountID) error {
	_, err := c.propose(ctx, circlestate.Command{DropPetition: &circlestate.DropPetition{ID: id, Account: by}})
	return err
}
