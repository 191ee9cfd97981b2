package circle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/text/cases"
	"golang.org/x/text/language"

	"redhen/appliance/account"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/provision/text/translit"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// The values of [JoinError.Reason].
const (
	ReasonHouseExists = "house-there" // a house of that name already has a box
	ReasonNoSuchHouse = "no-house"    // the box should be added to an existing house, but no house has that name
	ReasonLoginExists = "login-there" // an account with that login exists and has another password
	ReasonNoKeeperKey = "login-bare"  // an account with that login exists but has no keeper key
	ReasonNoSuchLogin = "no-login"    // the user wants to keep their account, but none has that name
)

// JoinError means that a box cannot join with the details that the user entered. It is returned
// before any keeper is asked for approval.
type JoinError struct {
	Reason           string
	HouseOrLoginName string          // the house name or the login name
	CircleInfo       pair.CircleInfo // the existing houses and keepers of the circle
}

// Error returns a message that contains the reason.
func (e *JoinError) Error() string { return fmt.Sprintf("join: %s: %q", e.Reason, e.HouseOrLoginName) }

// Unwrap returns the message for the user.
func (e *JoinError) Unwrap() error {
	houses := func(tr *i18n.Translator) string {
		var names []string
		for _, h := range e.CircleInfo.Houses {
			names = append(names, h.Name)
		}
		return tr.JoinList(names)
	}
	field := "login"
	if e.Reason == ReasonHouseExists || e.Reason == ReasonNoSuchHouse {
		field = "house"
	}
	return i18n.InField(field, i18n.Conflict(e.Reason, "refusal.join."+e.Reason, "name", e.HouseOrLoginName, "houses", houses))
}

// circleInfoForJoiner describes the circle to a joining box that has proved that it holds a ticket.
// Package pair calls it.
func (c *Circle) circleInfoForJoiner(login string) (g pair.CircleInfo) {
	err := c.readState(func(v circlestate.View) error {
		r := v.Roster()
		for _, h := range r.ActiveHouses() {
			if len(h.ActiveBoxIDs) > 0 {
				g.Houses = append(g.Houses, pair.House{ID: h.ID, Name: h.Name})
			}
		}
		for _, b := range r.ActiveBoxes() {
			if a, ok := v.Account(b.KeeperID); ok && !slices.Contains(g.KeeperLogins, a.LoginName) {
				g.KeeperLogins = append(g.KeeperLogins, a.LoginName)
			}
		}
		slices.Sort(g.KeeperLogins)
		if a, ok := findJoinerAccount(v, login); ok {
			a = v.WithEffectiveKey(a)
			g.RequestedAccount = &pair.ExistingAccount{ID: a.ID, KeeperKey: a.KeeperKey, SealedKey: a.SealedKeeperKey}
		}
		return nil
	})
	if err != nil {
		c.log.Warn("cannot collect circle information for a joining box", "err", err)
	}
	return g
}

// accountLookupName returns the name under which a joining box asks the circle for an existing account of
// its keeper. A login name that was generated from the user's full name is capitalized, which tells
// findJoinerAccount to match it against full names too. Boxes of the first release still treat it
// as a login name.
func (d UserDetails) accountLookupName() string {
	login := account.NormalizeLoginName(d.LoginName)
	if d.IsLoginGenerated {
		return cases.Title(language.Und).String(login)
	}
	return login
}

// findJoinerAccount finds the existing account that a joining box asks about for its keeper. A name
// in normalized, lower-case form matches only the account with that login name. Any other name is
// treated as a person's name and matches the account that could log in with it. Creating a new
// account instead would stop the existing user from logging in with that name.
func findJoinerAccount(v circlestate.View, name string) (circlestate.Account, bool) {
	if name == account.NormalizeLoginName(name) {
		return v.AccountByName(name)
	}
	return account.FindByName(v, name)
}

// joinApplicationBuilder builds this box's application to join a circle, by matching the house and
// keeper details that the user entered against that circle's existing houses and accounts.
type joinApplicationBuilder struct {
	circle     *Circle
	location   BoxLocation
	keeper     UserDetails
	newAccount *circlestate.Account // created once, if the login is new to that circle
}

// complete completes this box's application to join a circle. [pair.Join] calls it. If the circle
// already has an account with the keeper's login name, the user must have entered its password and
// the account is reused. A second account with the same login is never created.
func (a *joinApplicationBuilder) complete(ctx context.Context, g pair.CircleInfo, app pair.JoinApplication) (pair.JoinApplication, ident.Key, error) {
	if !g.IsJoinerAlreadyAdmitted { // a box that was already admitted is in its house already
		if err := a.assignHouse(g, &app); err != nil {
			return app, ident.Key{}, err
		}
	}
	if g.RequestedAccount == nil && a.keeper.HasAccount {
		return app, ident.Key{}, &JoinError{ReasonNoSuchLogin, account.NormalizeLoginName(app.KeeperName), g}
	}
	if g.RequestedAccount == nil || a.newAccount != nil && a.newAccount.ID == g.RequestedAccount.ID { // equal IDs mean that the circle has just added the account from this box's own application
		return a.attachNewAccount(ctx, app)
	}
	login := account.NormalizeLoginName(app.KeeperName)
	if len(g.RequestedAccount.KeeperKey) == 0 || len(g.RequestedAccount.SealedKey) == 0 {
		return app, ident.Key{}, &JoinError{ReasonNoKeeperKey, login, g}
	}
	key, err := a.circle.cfg.Hasher.DecryptKeeperKey(ctx, g.RequestedAccount.SealedKey, a.keeper.Password)
	if errors.Is(err, account.ErrWrongCredentials) {
		return app, ident.Key{}, &JoinError{ReasonLoginExists, login, g}
	}
	if err != nil {
		return app, ident.Key{}, err
	}
	app.KeeperID, app.KeeperKey, app.NewAccountRecord = g.RequestedAccount.ID, g.RequestedAccount.KeeperKey, nil
	return app, key, nil
}

// assignHouse checks the house name and, for an existing house, enters that house in the
// application.
func (a *joinApplicationBuilder) assignHouse(g pair.CircleInfo, app *pair.JoinApplication) error {
	i := slices.IndexFunc(g.Houses, func(h pair.House) bool { return strings.EqualFold(h.Name, a.location.HouseName) })
	if i < 0 && (a.location.IsExistingHouse || a.location.IsReplacement) {
		i = slices.IndexFunc(g.Houses, func(h pair.House) bool { return translit.NamesMatch(a.location.HouseName, h.Name) })
	}
	switch {
	case a.location.IsExistingHouse && i < 0:
		return &JoinError{ReasonNoSuchHouse, a.location.HouseName, g}
	case a.location.IsReplacement && i >= 0:
		app.HouseID, app.HouseName = g.Houses[i].ID, g.Houses[i].Name
		if app.BoxName == a.location.HouseName { // the box being replaced is still a member and usually has the house's name, so the new box needs another name
			app.BoxName = app.HouseName + replacementSuffix
		}
	case a.location.IsExistingHouse:
		app.HouseID, app.HouseName = g.Houses[i].ID, g.Houses[i].Name
	case i >= 0:
		return &JoinError{ReasonHouseExists, g.Houses[i].Name, g}
	}
	return nil
}

// attachNewAccount creates the keeper's account and attaches it to the application, to be added to
// the circle.
func (a *joinApplicationBuilder) attachNewAccount(ctx context.Context, app pair.JoinApplication) (pair.JoinApplication, ident.Key, error) {
	app.KeeperName = account.NormalizeLoginName(app.KeeperName)
	if a.newAccount == nil {
		acc, err := a.circle.cfg.Hasher.NewKeeperAccount(ctx, app.KeeperName, a.keeper.FullName, a.keeper.Password)
		if err != nil {
			return app, ident.Key{}, err
		}
		acc.CreatedAt, acc.PersonalSpace = a.circle.cfg.Now().UnixMilli(), ident.NewShardID()
		a.newAccount = &acc
	}
	record, err := wire.Marshal(*a.newAccount)
	app.KeeperID, app.KeeperKey, app.NewAccountRecord = a.newAccount.ID, a.newAccount.KeeperKey, record
	return app, ident.Key{}, err
}
