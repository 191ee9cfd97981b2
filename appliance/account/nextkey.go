package account

import (
	"context"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// NextKey opens the key that waits for a keeper who got a new password without the old one;
// ErrNotKeeper when none does. Guesses are counted as those of Login are.
func (a *Accounts) NextKey(ctx context.Context, id ident.AccountID, password string) (ident.Key, error) {
	if _, err := a.checkID(ctx, id, password); err != nil {
		return ident.Key{}, err
	}
	var next circlestate.NextKey
	waits := false
	if err := a.look(func(v circlestate.View) { next, waits = v.NextKey(id) }); err != nil {
		return ident.Key{}, err
	}
	if !waits {
		return ident.Key{}, ErrNotKeeper
	}
	return a.cfg.Hasher.OpenKeeper(ctx, next.SealedKey, password)
}

// MayHelp reports whether a link by somebody leads another to a new password. It is for keepers to
// make. One who has lost their word may not be who they seem, and takes that of no other keeper;
// but at level 1, where no word comes back, they could never help again.
func MayHelp(v circlestate.View, by, whom ident.AccountID) bool {
	_, helperKeeps := v.Roster().KeeperKey(by)
	_, keeps := v.Roster().KeeperKey(whom)
	return helperKeeps && (!keeps || v.Level() < 2 || v.HasWord(by))
}
