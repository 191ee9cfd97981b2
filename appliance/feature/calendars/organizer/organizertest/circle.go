// Package organizertest provides an in-memory circle for tests of shared calendars and address
// books.
package organizertest

import (
	"testing"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/provision/ident"
)

// Circle implements [organizer.Circle]. A test may change its fields between calls.
type Circle struct {
	Accounts []organizer.User
	// Stores holds the personal space of each user.
	Stores map[ident.AccountID]space.Store
	Level  uint64
}

// NewCircle returns a circle of users with empty spaces. Each name also serves as the account ID.
func NewCircle(t testing.TB, names ...string) *Circle {
	c := &Circle{Stores: map[ident.AccountID]space.Store{}, Level: organizer.SharingMinFormatLevel}
	for _, name := range names {
		c.Accounts = append(c.Accounts, organizer.User{ID: ident.AccountID(name), Name: name, Login: name})
		c.Stores[ident.AccountID(name)] = spacetest.New(t)
	}
	return c
}

// Files returns a user's view of their own space.
func (c *Circle) Files(user ident.AccountID) *space.FS {
	return space.New(space.Config{Store: c.Stores[user], Account: user})
}

// Users implements [organizer.Circle].
func (c *Circle) Users() ([]organizer.User, error) { return c.Accounts, nil }

// FormatLevel implements [organizer.Circle].
func (c *Circle) FormatLevel() uint64 { return c.Level }

// PersonalSpace implements [organizer.Circle].
func (c *Circle) PersonalSpace(owner, actor ident.AccountID, readOnly bool) (*space.FS, error) {
	if c.Stores[owner] == nil {
		return nil, space.ErrNotFound
	}
	return space.New(space.Config{Store: c.Stores[owner], Account: actor, ReadOnly: readOnly}), nil
}
