package circle

import (
	"slices"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
)

// ErrExcluded means that this box has split off from its circle or was declared stolen, so it
// cannot change the circle state.
var ErrExcluded = i18n.Conflict("out", "refusal.out")

// LatestRoster returns the circle's membership list, including changes that other boxes have
// reported but Raft has not delivered, or nil if this box is not in a circle. A box that was
// declared stolen or has split off may never receive those changes in any other way.
func (c *Circle) LatestRoster() *roster.State { return c.latestRoster() }

// IsBoxExcluded reports whether this box has split off from its circle or was declared stolen.
func (c *Circle) IsBoxExcluded() bool {
	me, _ := c.latestRoster().Box(c.cfg.BoxKey.BoxID())
	return me.Status.IsLockedOut()
}

// SplitCompanions returns the boxes that split off together with box. The result is empty if box
// did not split off.
func SplitCompanions(r *roster.State, box ident.BoxID) []roster.Box {
	me, _ := r.Box(box)
	return slices.DeleteFunc(r.AllBoxes(), func(b roster.Box) bool {
		return me.Status != roster.StatusSplitOff || b.ID == box || b.Status != roster.StatusSplitOff || b.StatusRevision != me.StatusRevision
	})
}
