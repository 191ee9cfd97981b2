package monitor

import (
	"sync"
	"time"

	"redhen/appliance/health/facts"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// joinTimes records when this box first saw each box in its circle. The time of admission in the
// roster cannot serve, because it is by the clock of the new box, which is often not set yet.
type joinTimes struct {
	mu    sync.Mutex                // guards byBox
	byBox map[ident.BoxID]time.Time // replaced instead of modified; zero for the members at startup
}

// newJoinTimes returns a joinTimes in which the current members have no time.
func newJoinTimes(node RaftNode) *joinTimes {
	j := &joinTimes{byBox: map[ident.BoxID]time.Time{}}
	circlestate.Inspect(node, func(v circlestate.View) {
		if r := v.Roster(); r != nil {
			for _, b := range r.ActiveBoxes() {
				j.byBox[b.ID] = time.Time{}
			}
		}
	})
	return j
}

// update records now for the members that are new, forgets former members, and returns all times.
// The caller must not modify the result.
func (j *joinTimes) update(members []facts.Box, now time.Time) map[ident.BoxID]time.Time {
	j.mu.Lock()
	defer j.mu.Unlock()
	next := make(map[ident.BoxID]time.Time, len(members))
	for _, b := range members {
		joined, isKnown := j.byBox[b.ID]
		if !isKnown {
			joined = now
		}
		next[b.ID] = joined
	}
	j.byBox = next
	return next
}
