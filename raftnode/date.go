package raftnode

import (
	"time"

	"redhen/board/clock"
)

// Date returns the time for what one box dates and another judges, such as a session: that of
// this box, unless its friends know better (see clock.Agreed). It jumps, and measures nothing.
func (n *Node) Date() time.Time { return clock.Agreed(n.now().Round(0), n.peers.Clocks()) }
