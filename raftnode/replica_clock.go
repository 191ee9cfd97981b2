package raftnode

import (
	"sync"
	"time"

	"redhen/raftnode/fsm/catalog"
)

// catalogInfo is what a replica of a space knows of its catalog without reading it: its level,
// and its time, which goes on here by the time that the box runs, whatever its wall shows.
type catalogInfo struct {
	mu          sync.Mutex // guards what follows
	rules       catalog.FormatState
	lastClock   catalog.Clock
	baseTime    int64     // the catalog's at that moment:
	baseAt      time.Time // zero before the first look
	firstUpdate time.Time // of the first look
	tidyDue     int64     // of the next Tidy, if one is wanted
	wantsTidy   bool
}

// update looks at a state that has changed, and reports whether that has ended its switch to level 2.
func (k *catalogInfo) update(v catalog.View, wall time.Time) (upgraded bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	before := k.rules
	k.rules = v.FormatState()
	k.tidyDue, k.wantsTidy = v.NextCleanupTime()
	if c := v.Clock(); c != k.lastClock || k.rules.Level < 2 { // at level 1 time may stand still
		k.setClock(c, wall)
	}
	return k.rules.IsFullyUpgraded() && !before.IsFullyUpgraded()
}

// setClock goes on from the time of a write. It is called with k.mu held.
func (k *catalogInfo) setClock(c catalog.Clock, wall time.Time) {
	var estimated int64
	if k.lastClock.Time != 0 {
		elapsed := wall.Sub(k.baseAt).Truncate(time.Millisecond) // what is left counts next time
		estimated, k.baseAt = k.baseTime+elapsed.Milliseconds(), k.baseAt.Add(elapsed)
	} else {
		k.baseAt, k.firstUpdate = wall, wall
	}
	if wall.Sub(k.firstUpdate) < startupCatchUpPeriod && estimated < c.Time-time.Minute.Milliseconds() {
		estimated = 0 // the box was off for longer than it believed at its start
	}
	k.lastClock, k.baseTime = c, c.Now(estimated, wall.UnixMilli())
}

// catalogClock returns the catalog's time now, and the date here.
func (r *replica) catalogClock() catalog.Clock {
	k, wall := &r.catalogInfo, r.now()
	k.mu.Lock()
	defer k.mu.Unlock()
	c := catalog.Clock{Date: wall.UnixMilli()}
	if !k.baseAt.IsZero() {
		c.Time = max(k.baseTime+wall.Sub(k.baseAt).Milliseconds(), 0)
	}
	return c
}

// level returns that of the state, or what it was a moment ago.
func (r *replica) level() uint64 {
	r.catalogInfo.mu.Lock()
	defer r.catalogInfo.mu.Unlock()
	return max(r.catalogInfo.rules.Level, 1)
}

// needsTidy reports whether the catalog waits for a Tidy.
func (r *replica) needsTidy() bool {
	k, now := &r.catalogInfo, r.catalogClock().Time
	k.mu.Lock()
	defer k.mu.Unlock()
	return !k.rules.IsFullyUpgraded() || k.wantsTidy && k.tidyDue <= now
}
