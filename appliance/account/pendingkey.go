package account

import (
	"context"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// UnlockPendingKeeperKey decrypts the replacement key that is pending for a keeper whose password
// was reset without the old one. It returns ErrNoKeeperKey if no key is pending. Wrong passwords
// are throttled as in Login.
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

// CanAuthorizeReset reports whether a link that the user by creates may reset the password of the
// user target. Only keepers may create such links. A keeper who has lost their signing key may be
// an impostor, and so must not reset another keeper's password, which would destroy that keeper's
// key too. Format level 1 is exempt from this rule: a lost key cannot be replaced there, so such a
// keeper could never help again.
func CanAuthorizeReset(v circlestate.View, by, target ident.AccountID) bool {
	_, helperIsKeeper := v.Roster().KeeperKey(by)
	_, targetIsKeeper := v.Roster().KeeperKey(target)
	return helperIsKeeper && (!targetIsKeeper || v.Level() < 2 || v.HasKeeperKey(by))
}
