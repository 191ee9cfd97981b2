package account

import (
	"context"
	"crypto/ed25519"
	"fmt"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// NewAccount draws an ID and makes the record of a person with a login name and a
// password, which are checked by the rules of this package.
func (h *Hasher) NewAccount(ctx context.Context, name, fullName, password string) (circlestate.Account, error) {
	if err := CheckLoginName(name); err != nil {
		return circlestate.Account{}, err
	}
	if err := CheckNewPassword(name, password); err != nil {
		return circlestate.Account{}, err
	}
	record, err := h.HashPassword(ctx, password)
	if err != nil {
		return circlestate.Account{}, err
	}
	return circlestate.Account{ID: ident.NewAccountID(), Name: name, FullName: roster.NormalizeName(fullName), Password: record}, nil
}

// NewKeeperAccount is NewAccount with a keeper's key, sealed with the password.
func (h *Hasher) NewKeeperAccount(ctx context.Context, name, fullName, password string) (circlestate.Account, error) {
	user, err := h.NewAccount(ctx, name, fullName, password)
	if err != nil {
		return circlestate.Account{}, err
	}
	user.KeeperKey, user.SealedKey, err = h.NewKeeperKey(ctx, password)
	return user, err
}

// ChangePassword checks the old password and makes the change that sets the new
// one, seals the keeper's key with it, and ends all sessions. The caller proposes it.
func (a *Authenticator) ChangePassword(ctx context.Context, id ident.AccountID, old, password string) (circlestate.PutAccount, error) {
	user, err := a.checkPasswordByID(ctx, id, old)
	if err != nil {
		return circlestate.PutAccount{}, err
	}
	change, err := a.buildPasswordChange(ctx, user, password)
	if err != nil || len(user.SealedKey) == 0 {
		return change, err // without a key, or with a new one
	}
	change.Account.SealedKey, err = a.cfg.Hasher.ReencryptKeeperKey(ctx, user.SealedKey, old, password)
	if err != nil {
		return circlestate.PutAccount{}, fmt.Errorf("account: seal the keeper's key again: %w", err)
	}
	return change, nil
}

// ResetPassword makes the change that sets a password without the old one, after a
// keeper or presence at the box proved the person. The sealed key is lost with the
// old password; who keeps no box at the moment gets a new one.
func (a *Authenticator) ResetPassword(ctx context.Context, id ident.AccountID, password string) (circlestate.PutAccount, error) {
	user, err := a.accountByID(id)
	if err != nil {
		return circlestate.PutAccount{}, err
	}
	user.SealedKey = nil
	return a.buildPasswordChange(ctx, user, password)
}

func (a *Authenticator) buildPasswordChange(ctx context.Context, user circlestate.Account, password string) (circlestate.PutAccount, error) {
	if err := CheckNewPassword(user.Name, password); err != nil {
		return circlestate.PutAccount{}, err
	}
	record, err := a.cfg.Hasher.HashPassword(ctx, password)
	if err != nil {
		return circlestate.PutAccount{}, err
	}
	user.Password = record
	user.SessionEpoch++
	if err := a.ensureKeeperKey(ctx, &user, password); err != nil {
		return circlestate.PutAccount{}, err
	}
	return circlestate.PutAccount{Account: user, IfVersion: user.Version}, nil
}

// ensureKeeperKey gives a person without a sealed key one, for the box that they may bring
// one day; unless they keep a box now, whose roster knows them by the lost one.
func (a *Authenticator) ensureKeeperKey(ctx context.Context, user *circlestate.Account, password string) (err error) {
	if len(user.SealedKey) > 0 {
		return nil
	}
	isKeeper := false
	err = a.readCircleState(func(v circlestate.View) {
		if r := v.Roster(); r != nil {
			_, isKeeper = r.KeeperKey(user.ID)
		}
	})
	if err == nil && !isKeeper {
		user.KeeperKey, user.SealedKey, err = a.cfg.Hasher.NewKeeperKey(ctx, password)
	}
	return err
}

// EndAllSessions makes the change that ends all sessions of an account, at every box.
func (a *Authenticator) EndAllSessions(id ident.AccountID) (circlestate.PutAccount, error) {
	user, err := a.accountByID(id)
	if err != nil {
		return circlestate.PutAccount{}, err
	}
	user.SessionEpoch++
	return circlestate.PutAccount{Account: user, IfVersion: user.Version}, nil
}

// UnlockKeeperKey opens the keeper's key of an account, to sign one thing. Guesses are
// counted as those of Login are.
func (a *Authenticator) UnlockKeeperKey(ctx context.Context, id ident.AccountID, password string) (ident.Key, error) {
	user, err := a.checkPasswordByID(ctx, id, password)
	if err != nil {
		return ident.Key{}, err
	}
	if len(user.SealedKey) == 0 {
		return ident.Key{}, ErrNoKeeperKey
	}
	key, err := a.cfg.Hasher.DecryptKeeperKey(ctx, user.SealedKey, password)
	if err == nil && !key.Public().Equal(ed25519.PublicKey(user.KeeperKey)) {
		return ident.Key{}, ErrInvalidRecord
	}
	return key, err
}

// checkPasswordByID checks the own password of an account that is known by its ID.
func (a *Authenticator) checkPasswordByID(ctx context.Context, id ident.AccountID, password string) (circlestate.Account, error) {
	user, err := a.accountByID(id)
	if err != nil {
		return circlestate.Account{}, err
	}
	if user, err = a.checkAccountPassword(ctx, user.Name, password); err == nil {
		a.cfg.OnUserActivity(id)
	}
	return user, err
}
