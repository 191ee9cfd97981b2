package account

import (
	"context"
	"errors"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// When two circles become one, a login name may be taken. Who brought it gets another, and goes on with
// the old one, too: browsers and programs have it saved. The password tells which of the two is meant.

// loginCandidates returns whom a login name stands for, if it was somebody's before their circle came; else nil.
func (a *Authenticator) loginCandidates(typed string) (candidates []circlestate.Account) {
	name := NormalizeLoginName(stripDomain(typed))
	_ = a.readCircleState(func(v circlestate.View) { candidates = v.AccountsForLogin(name, a.cfg.Key.BoxID()) }) // whoever looks next is told
	if len(candidates) == 1 && candidates[0].Name == name {
		return nil
	}
	return candidates
}

// RenamedLogins returns the login names of now of those who had this one before their circle came.
func (a *Authenticator) RenamedLogins(name string) (logins []string) {
	for _, p := range a.loginCandidates(name) {
		if p.Name != name {
			logins = append(logins, p.Name)
		}
	}
	return logins
}

// loginPrecedence says whom a name opens where two have the same password, too.
type loginPrecedence int

const (
	// preferCurrentOwner is for people, who can read a page: who has the name now gets their own account at every box.
	preferCurrentOwner loginPrecedence = iota
	// preferOriginalOwner is for programs, which must not go on with another's files: whom it always meant at this box.
	preferOriginalOwner
)

// authenticate finds the account and checks its own password.
func (a *Authenticator) authenticate(ctx context.Context, name, password string, precedence loginPrecedence) (circlestate.Account, error) {
	if len(name) > maxPasswordBytes {
		return circlestate.Account{}, ErrWrongCredentials
	}
	candidates := a.loginCandidates(name)
	if len(candidates) == 0 {
		return a.checkAccountPassword(ctx, name, password)
	}
	ownsName := func(p circlestate.Account) bool { return p.Name == NormalizeLoginName(stripDomain(name)) }
	if i := slices.IndexFunc(candidates, ownsName); i > 0 && precedence == preferCurrentOwner {
		candidates = slices.Concat(candidates[i:i+1], candidates[:i], candidates[i+1:])
	}
	lastErr := ErrWrongCredentials
	for _, p := range candidates {
		user, err := a.checkAccountPassword(ctx, p.Name, password)
		if err == nil {
			return user, nil
		}
		if !errors.Is(err, ErrWrongCredentials) {
			lastErr = err
		}
	}
	return circlestate.Account{}, lastErr
}

// ConfirmPassword checks, by a login such as Authenticator.Login, that a password is that of whoever has the session, and not a namesake's.
func (s Session) ConfirmPassword(ctx context.Context, login func(ctx context.Context, name, password string) (string, Session, error), password string) error {
	_, opened, err := login(ctx, s.LoginName, password)
	if err == nil && opened.Account != s.Account {
		return ErrWrongCredentials
	}
	return err
}

// candidateWithAppPassword returns which of those whom a name stands for has the password of a device.
func (a *Authenticator) candidateWithAppPassword(name, secret string) (ident.AccountID, error) {
	if len(name) <= maxPasswordBytes {
		for _, p := range a.loginCandidates(name) {
			if matchesAppPassword(p.AppPasswords, secret) {
				return p.ID, nil
			}
		}
	}
	return "", ErrWrongCredentials
}
