package account

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// The password of an account with [circlestate.Account.PasswordOnlyAtHome] is accepted only from a
// home network, or together with a session of that account. For any other client it is checked,
// counted and refused exactly like a wrong password, so that the refusal reveals nothing.

// ErrWrongOrAway is the [ErrWrongCredentials] that a client on the internet gets if any account of
// the circle accepts its password only at home. It depends neither on the name nor on the password.
// A frontend should explain the setting, because the client may be the account's owner.
var ErrWrongOrAway = fmt.Errorf("%w (or the password works only at home)", ErrWrongCredentials)

// WithSession records in the context that the request has a valid session of the account. The
// account's password is then accepted from anywhere.
func WithSession(ctx context.Context, id ident.AccountID) context.Context {
	s := sourceFromContext(ctx)
	s.sessionAccount = id
	return context.WithValue(ctx, requestSourceKey{}, s)
}

// refusesPassword reports whether the user's password does not count for the client that ctx
// records.
func (a *Authenticator) refusesPassword(ctx context.Context, user circlestate.Account) bool {
	return !IsAtHome(ctx) && user.PasswordOnlyAtHome && sourceFromContext(ctx).sessionAccount != user.ID
}

// explainRefusal replaces ErrWrongCredentials with ErrWrongOrAway where that applies. The argument
// name is the login name that the client has sent.
func (a *Authenticator) explainRefusal(ctx context.Context, name string, err error) error {
	if !errors.Is(err, ErrWrongCredentials) || IsAtHome(ctx) {
		return err
	}
	session, applies := sourceFromContext(ctx).sessionAccount, false
	_ = a.readCircleState(func(v circlestate.View) { // without the circle state, the plain error is right too
		own, isLoggedIn := v.Account(session)
		applies = !(isLoggedIn && own.LoginName == name) &&
			slices.ContainsFunc(v.Accounts(), func(u circlestate.Account) bool { return u.PasswordOnlyAtHome && !u.IsRemoved })
	})
	if applies {
		return ErrWrongOrAway
	}
	return err
}

// hasRefusedPassword reports whether password is that of one of the given accounts, which has
// refused it only because the client is not at home.
func (a *Authenticator) hasRefusedPassword(ctx context.Context, accounts []circlestate.Account, password string) bool {
	return slices.ContainsFunc(accounts, func(user circlestate.Account) bool {
		if !a.refusesPassword(ctx, user) {
			return false
		}
		_, err := a.checkAccountPassword(WithSession(ctx, user.ID), user.LoginName, password)
		return !errors.Is(err, ErrWrongCredentials)
	})
}

// NeedsPasswordToRemovePasskey reports whether a session alone must not remove a passkey of the user.
// Whoever holds the user's phone could otherwise lock them out until they are at home. That applies to
// every passkey, because the last one may be on that phone.
func NeedsPasswordToRemovePasskey(user circlestate.Account) bool {
	return user.PasswordOnlyAtHome && len(user.Passkeys) > 0
}
