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

// meant returns whom a login name stands for, if it was somebody's before their circle came; else nil.
func (a *Accounts) meant(typed string) (people []circlestate.Account) {
	name := CleanName(bare(typed))
	_ = a.look(func(v circlestate.View) { people = v.Meant(name, a.cfg.Key.BoxID()) }) // whoever looks next is told
	if len(people) == 1 && people[0].Name == name {
		return nil
	}
	return people
}

// Namesakes returns the login names of now of those who had this one before their circle came.
func (a *Accounts) Namesakes(name string) (logins []string) {
	for _, p := range a.meant(name) {
		if p.Name != name {
			logins = append(logins, p.Name)
		}
	}
	return logins
}

// precedence says whom a name opens where two have the same password, too.
type precedence int

const (
	// holderFirst is for people, who can read a page: who has the name now gets their own account at every box.
	holderFirst precedence = iota
	// asEverHere is for programs, which must not go on with another's files: whom it always meant at this box.
	asEverHere
)

// check finds the account and checks its own password.
func (a *Accounts) check(ctx context.Context, name, password string, first precedence) (circlestate.Account, error) {
	if len(name) > maxPassword {
		return circlestate.Account{}, ErrWrong
	}
	people := a.meant(name)
	if len(people) == 0 {
		return a.checkOne(ctx, name, password)
	}
	holds := func(p circlestate.Account) bool { return p.Name == CleanName(bare(name)) }
	if i := slices.IndexFunc(people, holds); i > 0 && first == holderFirst {
		people = slices.Concat(people[i:i+1], people[:i], people[i+1:])
	}
	last := ErrWrong
	for _, p := range people {
		person, err := a.checkOne(ctx, p.Name, password)
		if err == nil {
			return person, nil
		}
		if !errors.Is(err, ErrWrong) {
			last = err
		}
	}
	return circlestate.Account{}, last
}

// Confirm checks, by a login such as Accounts.Login, that a password is that of whoever has the session, and not a namesake's.
func (s Session) Confirm(ctx context.Context, login func(ctx context.Context, name, password string) (string, Session, error), password string) error {
	_, opened, err := login(ctx, s.Name, password)
	if err == nil && opened.Account != s.Account {
		return ErrWrong
	}
	return err
}

// namesakeWith returns which of those whom a name stands for has the password of a device.
func (a *Accounts) namesakeWith(name, secret string) (ident.AccountID, error) {
	if len(name) <= maxPassword {
		for _, p := range a.meant(name) {
			if matchDevice(p.Devices, secret) {
				return p.ID, nil
			}
		}
	}
	return "", ErrWrong
}
