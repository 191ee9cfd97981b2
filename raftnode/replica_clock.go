package raftnode

import (
	"sync"
	"time"

	"redhen/raftnode/fsm/catalog"
)

// reckoning is what a replica of a space knows of its catalog without reading it: its level,
// and its time, which goes on here by the time that the box runs, whatever its wall shows.
type reckoning struct {
	mu    sync.Mutex // guards what follows
	rules catalog.Rules
	last  catalog.Clock
	time  int64     // the catalog's at that moment:
	at    time.Time // zero before the first look
	began time.Time // of the first look
	due   int64     // of the next Tidy, if one is wanted
	wants bool
}

// learn looks at a state that has changed, and reports whether that has ended its switch to level 2.
func (k *reckoning) learn(v catalog.View, wall time.Time) (switched bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	before := k.rules
	k.rules = v.Rules()
	k.due, k.wants = v.Due()
	if c := v.Clock(); c != k.last || k.rules.Level < 2 { // at level 1 time may stand still
		k.set(c, wall)
	}
	return k.rules.Final() && !before.Final()
}

// set goes on from the time of a write. It is called with k.mu held.
func (k *reckoning) set(c catalog.Clock, wall time.Time) {
	var reckoned int64
	if k.last.Time != 0 {
		ran := wall.Sub(k.at).Truncate(time.Millisecond) // what is left counts next time
		reckoned, k.at = k.time+ran.Milliseconds(), k.at.Add(ran)
	} else {
		k.at, k.began = wall, wall
	}
	if wall.Sub(k.began) < catchUpFor && reckoned < c.Time-time.Minute.Milliseconds() {
		reckoned = 0 // the box was off for longer than it believed at its start
	}
	k.last, k.time = c, c.Now(reckoned, wall.UnixMilli())
}

// clock returns the catalog's time now, and the date here.
func (r *replica) clock() catalog.Clock {
	k, wall := &r.reckoning, r.now()
	k.mu.Lock()
	defer k.mu.Unlock()
	c := catalog.Clock{Date: wall.UnixMilli()}
	if !k.at.IsZero() {
		c.Time = max(k.time+wall.Sub(k.at).Milliseconds(), 0)
	}
	return c
}

// level returns that of the state, or what it was a moment ago.
func (r *replica) level() uint64 {
	r.reckoning.mu.Lock()
	defer r.reckoning.mu.Unlock()
	return max(r.reckoning.rules.Level, 1)
}

// untidy reports whether the catalog waits for a Tidy.
func (r *replica) untidy() bool {
	k, now := &r.reckoning, r.clock().Time
	k.mu.Lock()
	defer k.mu.Unlock()
	return !k.rules.Final() || k.wants && k.due <= now
}
