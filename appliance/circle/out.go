package circle

import (
	"errors"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// ErrOut says that this box has parted from its circle, or was called stolen: it decides nothing there.
var ErrOut = errors.New("this box is out of its circle")

// Newest is the roster with what other boxes have told of it, nil in no circle. A box that is out may never get more than that.
func (c *Circle) Newest() *roster.State { return c.newest() }

// Out reports whether this box has parted from its circle, or was called stolen.
func (c *Circle) Out() bool {
	me, _ := c.newest().Box(c.cfg.Key.BoxID())
	return me.Status.ShutOut()
}

// Companions returns the boxes that parted together with one; none where it did not part.
func Companions(r *roster.State, box ident.BoxID) []roster.Box {
	me, _ := r.Box(box)
	return slices.DeleteFunc(r.Boxes(), func(b roster.Box) bool {
		return me.Status != roster.StatusParted || b.ID == box || b.Status != roster.StatusParted || b.Rev != me.Rev
	})
}
