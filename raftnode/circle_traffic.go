package raftnode

import (
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// isTransferHeldBack reports whether a traffic cap holds back content between two boxes. The
// argument isNewContent means that a write needs the transfer in order to commit.
func (c *circleReader) isTransferHeldBack(a, b ident.BoxID, isNewContent bool) (held bool) {
	_ = c.ViewCircleState(func(v circlestate.View) error { // a box without a circle has no cap
		hold := v.TrafficHoldBetween(a, b)
		held = hold == circlestate.HoldNewContent || hold == circlestate.HoldExtraCopies && !isNewContent
		return nil
	})
	return held
}
