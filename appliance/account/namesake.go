package account

import (
	"context"
	"errors"

	"redhen/provision/ident"
	"redhen/raftnode/directory"
)

// When two circles become one, a login name may be taken. Who brought it gets another, and goes on with
// the old one, too: browsers and programs have it saved. The password tells which of the two is meant.

// meant returns whom a login name stands for, if it was somebody's before their circle came; else nil.
func (a *Accounts) meant(typed string) (people []directory.Account) {
	name := CleanName(bare(typed))
	_ = a.look(func(v directory.View) { people = v.Meant(name, a.cfg.Key.BoxID()) }) // whoever looks next is told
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

// check finds the account and checks its own password.
func (a *Accounts) check(ctx context.Context, name, password string) (directory.Account, error) {
	if len(name) > maxPassword {
		return directory.Account{}, ErrWrong
	}
	people := a.meant(name)
	if len(people) == 0 {
		return a.checkOne(ctx, name, password)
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
	return directory.Account{}, last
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
