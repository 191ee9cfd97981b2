package account

import (
	"context"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// UnlockPendingKeeperKey opens the key that waits for a keeper who got a new password without the old one;
// ErrNoKeeperKey when none does. Guesses are counted as those of Login are.
func (a *Authenticator) UnlockPendingKeeperKey(ctx context.Context, id ident.AccountID, password string) (ident.Key, error) {
	if _, err := a.checkPasswordByID(ctx, id, password); err != nil {
		return ident.Key{}, err
	}
	var next circlestate.PendingKeeperKey
	pending := false
	if err := a.readCircleState(func(v circlestate.View) { next, pending = v.PendingKeeperKey(id) }); err != nil {
		return ident.Key{}, err
	}
	if !pending {
		return ident.Key{}, ErrNoKeeperKey
	}
	return a.cfg.Hasher.DecryptKeeperKey(ctx, next.SealedKey, password)
}

// CanAuthorizeReset reports whether a link by somebody leads another to a new password. It is for keepers to
// make. One who has lost their word may not be who they seem, and takes that of no other keeper;
// but at level 1, where no word comes back, they could never help again.
func CanAuthorizeReset(v circlestate.View, by, target ident.AccountID) bool {
	_, helperIsKeeper := v.Roster().KeeperKey(by)
	_, targetIsKeeper := v.Roster().KeeperKey(target)
	return helperIsKeeper && (!targetIsKeeper || v.Level() < 2 || v.HasKeeperKey(by))
}
