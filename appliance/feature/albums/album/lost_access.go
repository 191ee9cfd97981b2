package album

import (
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// ActingAs is like [sharedspace.Spaces.ActingAs].
func (albums Albums) ActingAs(user ident.AccountID) Albums {
	albums.Spaces = albums.Spaces.ActingAs(user)
	return albums
}

// LostAccess returns the albums and shares that others have taken from a user, oldest first.
func (albums Albums) LostAccess(user ident.AccountID) (list []circlestate.LostAccess, err error) {
	err = albums.CircleState.ViewCircleState(func(v circlestate.View) error {
		list = v.LostAccess(user)
		return nil
	})
	return list, err
}
