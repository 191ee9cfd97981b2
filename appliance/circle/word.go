package circle

import (
	"context"
	"errors"

	"redhen/appliance/account"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// putPassword has the circle take a new password. For a keeper who has lost their key it puts a
// new one aside, with who may know the password (see directory.ResetKeeper). Where that cannot
// be told there is no such key: the password has to be set again at their own box.
func (c *Circle) putPassword(ctx context.Context, put circlestate.PutAccount, password string, helper ident.AccountID) (err error) {
	if len(put.Account.SealedKey) == 0 && c.level() >= 2 { // who keeps no box has got a key already
		reset := circlestate.ResetKeeper{Account: put.Account.ID, If: put.If, Password: put.Account.Password, Helper: helper}
		if reset.Key, reset.SealedKey, err = c.cfg.Hasher.NewKeeper(ctx, password); err != nil {
			return err
		}
		_, err = c.command(ctx, circlestate.Command{ResetKeeper: &reset})
		if no, ok := errors.AsType[*RefusedError](err); !ok || no.Code != circlestate.NotYours {
			return err
		}
	}
	_, err = c.command(ctx, circlestate.Command{PutAccount: &put})
	return err
}

// askAtOnce asks for the word of this box's keeper, whose password was set here a moment ago. The
// password holds whatever comes of it, and the pages offer to ask again.
func (c *Circle) askAtOnce(ctx context.Context, id ident.AccountID, password string) {
	next, err := c.nextKey(id)
	if err != nil || next.Helper != "" {
		return
	}
	key, err := c.cfg.Hasher.OpenKeeper(ctx, next.SealedKey, password)
	if err == nil {
		_, err = c.AskForWord(ctx, id, key)
	}
	if err != nil {
		c.log.Warn("ask for a keeper's word", "err", err)
	}
}

func (c *Circle) nextKey(id ident.AccountID) (next circlestate.NextKey, err error) {
	err = c.look(func(v circlestate.View) error {
		var waits bool
		if next, waits = v.NextKey(id); !waits {
			return account.ErrNotKeeper
		}
		return nil
	})
	return next, err
}

// AskForWord has this box and the key that waits for its keeper sign that it is to count, and
// returns how many keepers must confirm that. That somebody is at the box is for the caller to know.
func (c *Circle) AskForWord(ctx context.Context, id ident.AccountID, key ident.Key) (more int, err error) {
	next, err := c.nextKey(id)
	if err != nil {
		return 0, err
	}
	if !c.keepsThis(id) {
		return 0, ErrNotKeeper
	}
	r := c.Roster()
	me, _ := r.Box(c.cfg.Key.BoxID())
	return c.SignPetition(ctx, roster.NewRekey(roster.KeeperBody{
		Circle: r.Circle(), Box: me.ID, Rev: me.KeeperRev(), Keeper: id, KeeperKey: key.Public(), Helper: next.Helper, Time: c.cfg.Now().UnixMilli(),
	}, key, c.cfg.Key), key)
}

// SignPetition submits a change that key has signed, and returns how many more signatures are needed.
func (c *Circle) SignPetition(ctx context.Context, change roster.Change, key ident.Key) (more int, err error) {
	out, err := c.sign(ctx, change, key)
	return out.Needs, err
}

func (c *Circle) sign(ctx context.Context, change roster.Change, key ident.Key) (circlestate.Outcome, error) {
	return circlestate.Sign(change, key, c.look, func(cmd circlestate.Command) (circlestate.Outcome, error) { return c.command(ctx, cmd) })
}

// EndPetition has somebody end a petition in which they have a part.
func (c *Circle) EndPetition(ctx context.Context, id [32]byte, by ident.AccountID) error {
	_, err := c.command(ctx, circlestate.Command{DropPetition: &circlestate.DropPetition{ID: id, Account: by}})
	return err
}
