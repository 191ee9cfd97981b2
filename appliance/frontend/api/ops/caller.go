package ops

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// AccountByID returns an account that has not been removed.
func AccountByID(c *circle.Circle, id ident.AccountID) (circlestate.Account, error) {
	all, err := c.Accounts()
	if i := slices.IndexFunc(all, func(a circlestate.Account) bool { return a.ID == id }); i >= 0 {
		return all[i], nil
	}
	return circlestate.Account{}, cmp.Or(err, circle.ErrAccountNotFound)
}

// LoginNamesByID returns the login names of all accounts, by account ID.
func LoginNamesByID(c *circle.Circle) (map[ident.AccountID]string, error) {
	all, err := c.Accounts()
	names := map[ident.AccountID]string{}
	for _, a := range all {
		names[a.ID] = a.LoginName
	}
	return names, err
}

// IsActiveKeeper reports whether an account is the keeper of an active box.
func IsActiveKeeper(c *circle.Circle, id ident.AccountID) bool {
	return slices.ContainsFunc(c.Roster().ActiveBoxes(), func(b roster.Box) bool { return b.KeeperID == id })
}

// ConfirmingUser returns the user who has confirmed a request, either in a session or with the
// given login name and password. That user needs no signing key.
func ConfirmingUser(ctx context.Context, c *circle.Circle, by api.Caller, login, password string) (ident.AccountID, error) {
	if by.IsConfirmed {
		return by.Account, nil
	}
	user, err := c.Account(login)
	if user.ID != by.Account && !by.IsBoxKeeper {
		return "", ErrOtherUser
	}
	if err == nil {
		_, err = c.KeeperKey(ctx, login, password)
	}
	if errors.Is(err, account.ErrNoKeeperKey) {
		err = nil
	}
	return user.ID, err
}

var errNoUserNamed = i18n.Refusal(api.CodeBadRequest, "ops.no-user")

// ActingUser returns the user for whom a request acts. That is the one with the given login name,
// or else fallback, or else the only user of the circle.
func ActingUser(c *circle.Circle, login string, fallback ident.AccountID) (ident.AccountID, error) {
	if login != "" {
		acc, err := c.Account(login)
		return acc.ID, err
	}
	if fallback != "" {
		return fallback, nil
	}
	all, err := c.Accounts()
	if err != nil || len(all) != 1 {
		return "", cmp.Or[error](err, errNoUserNamed)
	}
	return all[0].ID, nil
}
