package alert

import (
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// CircleInfo is what an Alarm has to know of its circle.
type CircleInfo struct {
	Name, House string // the house is that of this box
	Users       []User
	// OutdatedBoxes are the boxes of the first release, which tell nobody.
	OutdatedBoxes []ident.BoxID
	// RosterRevision counts those of the roster; LastExclusionRevision is the last by which a box was called stolen or has parted.
	RosterRevision, LastExclusionRevision uint64
}

// User is somebody of the circle.
type User struct {
	ID    ident.AccountID
	Login string
	// IsKeeper: of any box. Here: of this one. Apps: they have connected one.
	IsKeeper, IsLocalKeeper, HasApps bool
}

// ReadCircleInfo returns the circle as a box knows it.
func ReadCircleInfo(v circlestate.View, box ident.BoxID) CircleInfo {
	r := v.Roster()
	if r == nil {
		return CircleInfo{}
	}
	self, _ := r.Box(box)
	house, _ := r.House(self.House)
	c := CircleInfo{Name: r.Name(), House: house.Name, RosterRevision: uint64(r.Len()), LastExclusionRevision: r.LastLockoutRev()}
	for _, acc := range v.Accounts() {
		keepsBox := slices.ContainsFunc(r.Members(), func(b roster.Box) bool { return b.Keeper == acc.ID })
		if keepsThisBox := acc.ID == self.Keeper; !acc.Removed {
			c.Users = append(c.Users, User{acc.ID, acc.Name, keepsBox || keepsThisBox, keepsThisBox, len(acc.AppPasswords) > 0})
		}
	}
	for _, b := range v.BoxesBelowLevel(2) {
		c.OutdatedBoxes = append(c.OutdatedBoxes, b.ID)
	}
	return c
}
