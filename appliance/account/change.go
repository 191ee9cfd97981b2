package account

import (
	"context"
	"crypto/ed25519"
	"fmt"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// NewAccount returns the record of a new account with a random ID. It checks the login name and the
// password against the rules of this package.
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
	return circlestate.Account{ID: ident.NewAccountID(), LoginName: name, FullName: roster.NormalizeName(fullName), PasswordRecord: record}, nil
}

// NewKeeperAccount is like NewAccount, but also generates a keeper key, with which a keeper signs
// membership changes, and encrypts it with the password.
func (h *Hasher) NewKeeperAccount(ctx context.Context, name, fullName, password string) (circlestate.Account, error) {
	user, err := h.NewAccount(ctx, name, fullName, password)
	if err != nil {
		return circlestate.Account{}, err
	}
	user.KeeperKey, user.SealedKeeperKey, err = h.NewKeeperKey(ctx, password)
	return user, err
}

// ChangePassword checks the old password and returns an account update that sets the new one. The
// update also encrypts the user's signing key (the keeper key) with the new password and ends all
// sessions. It takes effect only when the caller proposes it through Raft.
func (a *Authenticator) ChangePassword(ctx context.Context, id ident.AccountID, old, password string) (circlestate.PutAccount, error) {
	user, err := a.checkPasswordByID(ctx, id, old)
	if err != nil {
		return circlestate.PutAccount{}, err
	}
	change, err := a.buildPasswordChange(ctx, user, password)
	if err != nil || len(user.SealedKeeperKey) == 0 {
		return change, err // the user had no signing key to re-encrypt, or a new one was just generated with the new password
	}
	change.Account.SealedKeeperKey, err = a.cfg.PasswordHasher.ReencryptKeeperKey(ctx, user.SealedKeeperKey, old, password)
	if err != nil {
		return circlestate.PutAccount{}, fmt.Errorf("account: re-encrypt keeper key: %w", err)
	}
	return change, nil
}

// ResetPassword returns an account update that sets a password without the old one. The caller must
// have established the user's identity, through a keeper or by physical presence at the box. The
// user's signing key (the keeper key) is encrypted with the old password, and is therefore lost. A
// user who is not currently the keeper of a box gets a new key.
func (a *Authenticator) ResetPassword(ctx context.Context, id ident.AccountID, password string) (circlestate.PutAccount, error) {
	user, err := a.accountByID(id)
	if err != nil {
		return circlestate.PutAccount{}, err
	}
	user.SealedKeeperKey = nil
	return a.buildPasswordChange(ctx, user, password)
}

func (a *Authenticator) buildPasswordChange(ctx context.Context, user circlestate.Account, password string) (circlestate.PutAccount, error) {
	if err := CheckNewPassword(user.LoginName, password); err != nil {
		return circlestate.PutAccount{}, err
	}
	record, err := a.cfg.PasswordHasher.HashPassword(ctx, password)
	if err != nil {
		return circlestate.PutAccount{}, err
	}
	user.PasswordRecord = record
	user.SessionEpoch++
	if err := a.ensureKeeperKey(ctx, &user, password); err != nil {
		return circlestate.PutAccount{}, err
	}
	return circlestate.PutAccount{Account: user, IfVersion: user.ModifiedAtIndex}, nil
}

// ensureKeeperKey generates a signing key (keeper key) for a user who has none, in case the user
// becomes the keeper of a box later. It does nothing for a user who is already a keeper and has
// lost their key, because the circle's membership list still identifies that user by the lost key.
func (a *Authenticator) ensureKeeperKey(ctx context.Context, user *circlestate.Account, password string) (err error) {
	if len(user.SealedKeeperKey) > 0 {
		return nil
	}
	isKeeper := false
	err = a.readCircleState(func(v circlestate.View) {
		if r := v.Roster(); r != nil {
			_, isKeeper = r.KeeperKey(user.ID)
		}
	})
	if err == nil && !isKeeper {
		user.KeeperKey, user.SealedKeeperKey, err = a.cfg.PasswordHasher.NewKeeperKey(ctx, password)
	}
	return err
}

// EndAllSessions returns a change that ends all sessions of an account on every box.
func (a *Authenticator) EndAllSessions(id ident.AccountID) (circlestate.PutAccount, error) {
	user, err := a.accountByID(id)
	if err != nil {
		return circlestate.PutAccount{}, err
	}
	now := a.cfg.CircleTime()
	err = a.readCircleState(func(v circlestate.View) { user.SessionEpoch += v.SessionEpochStep(now) })
	if err != nil {
		return circlestate.PutAccount{}, err
	}
	return circlestate.PutAccount{Account: user, IfVersion: user.ModifiedAtIndex}, nil
}

// UnlockKeeperKey decrypts an account's keeper key, with which a keeper signs membership changes,
// so that the caller can make one signature. Wrong passwords are throttled as in Login.
func (a *Authenticator) UnlockKeeperKey(ctx context.Context, id ident.AccountID, password string) (ident.Key, error) {
	user, err := a.checkPasswordByID(ctx, id, password)
	if err != nil {
		return ident.Key{}, err
	}
	if len(user.SealedKeeperKey) == 0 {
		return ident.Key{}, ErrNoKeeperKey
	}
	key, err := a.cfg.PasswordHasher.DecryptKeeperKey(ctx, user.SealedKeeperKey, password)
	if err == nil && !key.Public().Equal(ed25519.PublicKey(user.KeeperKey)) {
		return ident.Key{}, ErrInvalidRecord
	}
	return key, err
}

// checkPasswordByID checks the account password of the account with the given ID.
func (a *Authenticator) checkPasswordByID(ctx context.Context, id ident.AccountID, password string) (circlestate.Account, error) {
	user, err := a.accountByID(id)
	if err != nil {
		return circlestate.Account{}, err
	}
	if user, err = a.checkAccountPassword(ctx, user.LoginName, password); err == nil {
		a.cfg.OnUserActivity(id)
	}
	return user, err
}
