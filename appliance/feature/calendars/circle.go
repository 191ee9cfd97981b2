package calendars

import (
	"redhen/appliance/account"
	"redhen/appliance/circle/spaceprovider"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/provision/text/collation"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// organizerCircle lets the organizer reach the calendars and address books that users share with each
// other.
type organizerCircle struct {
	spaceprovider.Provider
	node *raftnode.Node
}

// Users implements [organizer.Circle].
func (c organizerCircle) Users() (users []organizer.User, err error) {
	err = c.node.ViewCircleState(func(v circlestate.View) error {
		accounts := v.Accounts()
		names := account.DisplayNames(accounts)
		for _, a := range accounts {
			users = append(users, organizer.User{ID: a.ID, Name: names[a.ID], Login: a.LoginName, IsRemoved: a.IsRemoved})
		}
		return nil
	})
	collation.Sort(users, func(u organizer.User) string { return u.Name })
	return users, err
}

// FormatLevel implements [organizer.Circle]. It returns zero while the circle state is unavailable.
func (c organizerCircle) FormatLevel() uint64 {
	return circlestate.ReadFormatLevel(c.node)
}
