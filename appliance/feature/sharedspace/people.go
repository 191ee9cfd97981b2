package sharedspace

import (
	"redhen/appliance/account"
	"redhen/provision/ident"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

// People is everybody who has or had an account.
type People struct {
	// Names are what friends call them. Who has left keeps theirs: what they wrote stays.
	Names map[ident.AccountID]string
	// Here are those who have not left, by their names.
	Here []ident.AccountID
}

// People returns those of the circle.
func (s Spaces) People() (p People, err error) {
	err = s.Circle.Directory(func(v circlestate.View) error {
		all := v.Accounts()
		p.Names = account.Called(all)
		for _, a := range all {
			if !a.Removed {
				p.Here = append(p.Here, a.ID)
			}
		}
		return nil
	})
	collation.Sort(p.Here, func(id ident.AccountID) string { return p.Names[id] })
	return p, err
}
