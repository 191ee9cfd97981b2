package raftnode

import (
	"sync"
	"time"

	"redhen/board/clock"
	"redhen/provision/ident"
)

// wallCounts is for how long the clock of a box counts after its last beat.
const wallCounts = 24 * time.Hour

// walls is what the clocks of other boxes showed in their last beats.
type walls struct {
	mu sync.Mutex // guards of
	of map[ident.BoxID]wall
}

type wall struct{ shown, heard time.Time }

func (w *walls) hear(box ident.BoxID, shown, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.of == nil {
		w.of = map[ident.BoxID]wall{}
	}
	w.of[box] = wall{shown, now}
}

// Date returns the time for what one box dates and another judges, such as a session: that of
// this box, unless its friends know better (see clock.Agreed). It jumps, and measures nothing.
func (n *Node) Date() time.Time {
	n.walls.mu.Lock()
	defer n.walls.mu.Unlock()
	now := n.now()
	var friends []time.Time
	for _, w := range n.walls.of {
		if ran := now.Sub(w.heard); ran < wallCounts {
			friends = append(friends, w.shown.Add(ran))
		}
	}
	return clock.Agreed(now.Round(0), friends)
}
