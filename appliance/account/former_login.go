package account

import (
	"context"
	"errors"
	"slices"

	"redhen/raftnode/fsm/circlestate"
)

// When two circles merge, a login name may already be taken. The incoming user then gets a new
// login name, but can also keep using the old one, because browsers and clients have saved it. The
// password determines which of the two users is meant.

// accountsForAmbiguousLogin returns the accounts that a login name may refer to, if some user had that name
// before a circle merge. Otherwise it returns nil.
func (a *Authenticator) accountsForAmbiguousLogin(typed string) (candidates []circlestate.Account) {
	name := NormalizeLoginName(stripDomain(typed))
	_ = a.readCircleState(func(v circlestate.View) { candidates = v.AccountsForLogin(name, a.cfg.BoxKey.BoxID()) }) // ignore the error, because the next read of the circle state reports it too
	if len(candidates) == 1 && candidates[0].LoginName == name {
		return nil
	}
	return candidates
}

// RenamedLogins returns the current login names of the users who had the given login name before a
// circle merge.
func (a *Authenticator) RenamedLogins(name string) (logins []string) {
	for _, p := range a.accountsForAmbiguousLogin(name) {
		if p.LoginName != name {
			logins = append(logins, p.LoginName)
		}
	}
	return logins
}

// ambiguousLoginPrecedence selects which account an ambiguous login name refers to if both accounts also
// have the same password.
type ambiguousLoginPrecedence int

const (
	// preferCurrentLoginNameOwner selects, on every box, the account that currently has the login
	// name, and not one that had it before two circles merged. It is for interactive logins, where
	// the user can see on the page which account is open.
	preferCurrentLoginNameOwner ambiguousLoginPrecedence = iota
	// preferOriginalLoginNameOwner selects the account that the login name referred to on this box
	// before two circles merged. It is for clients that log in automatically, which must not
	// continue with another user's files.
	preferOriginalLoginNameOwner
)

// authenticate finds the account that name refers to and checks its account password. If the name
// is ambiguous after a circle merge, it tries each candidate.
func (a *Authenticator) authenticate(ctx context.Context, name, password string, precedence ambiguousLoginPrecedence) (circlestate.Account, error) {
	if len(name) > maxPasswordBytes {
		return circlestate.Account{}, ErrWrongCredentials
	}
	candidates := a.accountsForAmbiguousLogin(name)
	if len(candidates) == 0 {
		user, err := a.checkAccountPassword(ctx, name, password)
		return user, a.explainRefusal(ctx, name, err)
	}
	ownsName := func(p circlestate.Account) bool { return p.LoginName == NormalizeLoginName(stripDomain(name)) }
	if i := slices.IndexFunc(candidates, ownsName); i > 0 && precedence == preferCurrentLoginNameOwner {
		candidates = slices.Concat(candidates[i:i+1], candidates[:i], candidates[i+1:])
	}
	lastErr := ErrWrongCredentials
	for i, p := range candidates {
		user, err := a.checkAccountPassword(ctx, p.LoginName, password)
		if err == nil && a.hasRefusedPassword(ctx, candidates[:i], password) {
			break // the name must not open another account than it does at home
		}
		if err == nil {
			return user, nil
		}
		if !errors.Is(err, ErrWrongCredentials) {
			lastErr = err
		}
	}
	return circlestate.Account{}, a.explainRefusal(ctx, name, lastErr)
}

// ConfirmPassword uses a login function such as [Authenticator.Login] to check that password
// belongs to the session's user. It rejects the password of another user who shares the login name
// after a circle merge.
func (s Session) ConfirmPassword(ctx context.Context, login func(ctx context.Context, name, password string) (string, Session, error), password string) error {
	_, opened, err := login(WithSession(ctx, s.Account), s.LoginName, password)
	if err == nil && opened.Account != s.Account {
		return ErrWrongCredentials
	}
	return err
}

// candidateWithAppPassword returns the account that has the given app password, among the accounts
// that an ambiguous login name may refer to.
func (a *Authenticator) candidateWithAppPassword(name, secret string) (circlestate.Account, error) {
	if len(name) <= maxPasswordBytes {
		for _, p := range a.accountsForAmbiguousLogin(name) {
			if matchesAppPassword(p.AppPasswords, secret) {
				return p, nil
			}
		}
	}
	return circlestate.Account{}, ErrWrongCredentials
}
