package spaceprovider

import (
	"redhen/appliance/account"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

// OrganizerCircle returns the component through which the organizer reaches the calendars and
// address books that users share with each other.
func (p Provider) OrganizerCircle() organizer.Circle { return organizerCircle{p} }

type organizerCircle struct{ provider Provider }

// Users implements [organizer.Circle].
func (c organizerCircle) Users() (users []organizer.User, err error) {
	err = c.provider.raftNode.ViewCircleState(func(v circlestate.View) error {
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

// PersonalSpace implements [organizer.Circle].
func (c organizerCircle) PersonalSpace(owner, actor ident.AccountID, readOnly bool) (*space.FS, error) {
	find := func(v circlestate.View) (circlestate.Space, bool) {
		a, _ := v.Account(owner)
		return v.Space(a.PersonalSpace)
	}
	return c.provider.openView(find, func(circlestate.Space) (ident.AccountID, circlestate.Permission) {
		if readOnly {
			return actor, circlestate.PermissionView
		}
		return actor, circlestate.PermissionManage
	})
}

// FormatLevel implements [organizer.Circle]. It returns zero while the circle state is unavailable.
func (c organizerCircle) FormatLevel() (level uint64) {
	_ = c.provider.raftNode.ViewCircleState(func(v circlestate.View) error {
		level = v.FormatLevel()
		return nil
	})
	return level
}
