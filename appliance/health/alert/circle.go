package alert

import (
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// Circle is what an Alarm has to know of its circle.
type Circle struct {
	Name, House string // the house is that of this box
	People      []Person
	// Old are the boxes of the first release, which tell nobody.
	Old []ident.BoxID
	// Changes counts those of the roster; ShutOut is the last by which a box was called stolen or has parted.
	Changes, ShutOut uint64
}

// Person is somebody of the circle.
type Person struct {
	ID    ident.AccountID
	Login string
	// Keeper: of any box. Here: of this one. Apps: they have connected one.
	Keeper, Here, Apps bool
}

// ReadCircle returns the circle as a box knows it.
func ReadCircle(v circlestate.View, box ident.BoxID) Circle {
	r := v.Roster()
	if r == nil {
		return Circle{}
	}
	self, _ := r.Box(box)
	house, _ := r.House(self.House)
	c := Circle{Name: r.Name(), House: house.Name, Changes: uint64(r.Len()), ShutOut: r.LastShutOut()}
	for _, acc := range v.Accounts() {
		keeps := slices.ContainsFunc(r.Members(), func(b roster.Box) bool { return b.Keeper == acc.ID })
		if here := acc.ID == self.Keeper; !acc.Removed {
			c.People = append(c.People, Person{acc.ID, acc.Name, keeps || here, here, len(acc.Devices) > 0})
		}
	}
	for _, b := range v.Behind(2) {
		c.Old = append(c.Old, b.ID)
	}
	return c
}
