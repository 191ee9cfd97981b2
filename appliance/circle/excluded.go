package circle

import (
	"errors"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// ErrExcluded says that this box has parted from its circle, or was called stolen: it decides nothing there.
var ErrExcluded = errors.New("this box is out of its circle")

// LatestRoster is the roster with what other boxes have told of it, nil in no circle. A box that is out may never get more than that.
func (c *Circle) LatestRoster() *roster.State { return c.latestRoster() }

// IsExcluded reports whether this box has parted from its circle, or was called stolen.
func (c *Circle) IsExcluded() bool {
	me, _ := c.latestRoster().Box(c.cfg.Key.BoxID())
	return me.Status.IsLockedOut()
}

// SplitCompanions returns the boxes that parted together with one; none where it did not part.
func SplitCompanions(r *roster.State, box ident.BoxID) []roster.Box {
	me, _ := r.Box(box)
	return slices.DeleteFunc(r.Boxes(), func(b roster.Box) bool {
		return me.Status != roster.StatusSplitOff || b.ID == box || b.Status != roster.StatusSplitOff || b.Rev != me.Rev
	})
}
