package raftnode

import (
	"sync"
	"time"

	"redhen/raftnode/fsm/catalog"
)

// catalogInfo caches facts about a space's catalog (its file tree), so that they are available
// without a read transaction: the format level, and the catalog time, the replicated clock by which
// locks and trash expire. Between writes, the cached time advances with the box's running time,
// whatever the wall clock shows.
type catalogInfo struct {
	mu                 sync.Mutex // guards the fields below
	formatState        catalog.FormatState
	nameCount          int64 // files and directories
	lastWriteClock     catalog.Clock
	baseCatalogTime    int64     // the catalog's time at the moment baseWallTime
	baseWallTime       time.Time // zero before the first update
	firstUpdateTime    time.Time // time of the first update
	nextCleanupAt      int64     // catalog time at which the next Cleanup write is due, if isCleanupScheduled is set
	isCleanupScheduled bool
}

// update refreshes the cache from the catalog v after that has changed. wall is the current time.
// update reports whether the change completed the upgrade to format level 2.
func (ci *catalogInfo) update(v catalog.View, wall time.Time) (upgraded bool) {
	ci.mu.Lock()
	defer ci.mu.Unlock()
	before := ci.formatState
	ci.formatState = v.FormatState()
	stats := v.Stats()
	ci.nameCount = stats.FileCount + stats.DirCount
	ci.nextCleanupAt, ci.isCleanupScheduled = v.NextCleanupTime()
	if c := v.LastWriteClock(); c != ci.lastWriteClock || ci.formatState.FormatLevel < 2 { // at format level 1, the catalog time may stand still across writes, so always update the estimate
		ci.setClock(c, wall)
	}
	return ci.formatState.IsFullyUpgraded() && !before.IsFullyUpgraded()
}

// setClock updates this box's estimate of the catalog time (the space's replicated clock) from c,
// the clock reading of the latest write. wall is the current time. The caller must hold ci.mu.
func (ci *catalogInfo) setClock(c catalog.Clock, wall time.Time) {
	var estimated int64
	if ci.lastWriteClock.CatalogTime != 0 {
		elapsed := wall.Sub(ci.baseWallTime).Truncate(time.Millisecond) // the fraction of a millisecond is carried over to the next call
		estimated, ci.baseWallTime = ci.baseCatalogTime+elapsed.Milliseconds(), ci.baseWallTime.Add(elapsed)
	} else {
		ci.baseWallTime, ci.firstUpdateTime = wall, wall
	}
	if wall.Sub(ci.firstUpdateTime) < startupCatchUpPeriod && estimated < c.CatalogTime-time.Minute.Milliseconds() {
		estimated = 0 // discard the estimate made at startup, which underestimated how long the box was off
	}
	ci.lastWriteClock, ci.baseCatalogTime = c, c.EstimateCatalogTime(estimated, wall.UnixMilli())
}

// catalogClock returns the current catalog time and the local wall-clock date.
func (r *replica) catalogClock() catalog.Clock {
	k, wall := &r.catalogInfo, r.core.now()
	k.mu.Lock()
	defer k.mu.Unlock()
	c := catalog.Clock{WallTime: wall.UnixMilli()}
	if !k.baseWallTime.IsZero() {
		c.CatalogTime = max(k.baseCatalogTime+wall.Sub(k.baseWallTime).Milliseconds(), 0)
	}
	return c
}

// formatLevel returns the format level of the state. The value may be a moment out of date.
func (r *replica) formatLevel() uint64 {
	r.catalogInfo.mu.Lock()
	defer r.catalogInfo.mu.Unlock()
	return max(r.catalogInfo.formatState.FormatLevel, 1)
}

// indexableNameCount returns the number of files and directories in the space. It returns 0 until
// the space has a format that supports a name index.
func (r *replica) indexableNameCount() int64 {
	r.catalogInfo.mu.Lock()
	defer r.catalogInfo.mu.Unlock()
	if !r.catalogInfo.formatState.IsFullyUpgraded() {
		return 0
	}
	return r.catalogInfo.nameCount
}

// needsCleanupWrite reports whether the space is due for a Cleanup write, which continues a format upgrade
// or purges expired data. circleLevel is the format level of the circle.
func (r *replica) needsCleanupWrite(circleLevel uint64) bool {
	k, now := &r.catalogInfo, r.catalogClock().CatalogTime
	level := catalog.LevelForCircle(circleLevel)
	k.mu.Lock()
	defer k.mu.Unlock()
	return !k.formatState.IsFullyUpgraded() || k.formatState.FormatLevel < level || k.isCleanupScheduled && k.nextCleanupAt <= now
}
