package sharedspace

import (
	"redhen/appliance/account"
	"redhen/provision/ident"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

// UserList is everybody who has or had an account.
type UserList struct {
	// DisplayNames are what friends call them. Who has left keeps theirs: what they wrote stays.
	DisplayNames map[ident.AccountID]string
	// ActiveIDs are those who have not left, by their names.
	ActiveIDs []ident.AccountID
}

// Users returns those of the circle.
func (s Spaces) Users() (p UserList, err error) {
	err = s.Circle.ViewCircleState(func(v circlestate.View) error {
		all := v.Accounts()
		p.DisplayNames = account.DisplayNames(all)
		for _, a := range all {
			if !a.Removed {
				p.ActiveIDs = append(p.ActiveIDs, a.ID)
			}
		}
		return nil
	})
	collation.Sort(p.ActiveIDs, func(id ident.AccountID) string { return p.DisplayNames[id] })
	return p, err
}
