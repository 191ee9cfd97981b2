package catalog

const (
	millisPerHour = int64(60 * 60 * 1000)
	millisPerDay  = 24 * millisPerHour
	// RetentionPeriod is how long old versions and trash entries are kept: 30 days, in milliseconds
	// of catalog time.
	RetentionPeriod = 30 * millisPerDay
	// maxClockJump limits how far a wall clock can advance the catalog time in one step. Without
	// it, a box with a wrong clock could purge what other users removed yesterday.
	maxClockJump = millisPerDay
	// maxWriteDelay is how long a write can be in flight in a healthy circle, in milliseconds.
	maxWriteDelay = 60_000
	// earliestTime is a time before all others. Zero cannot be used, because it means that no time
	// is set.
	earliestTime = 1
)

// Clock is a reading of the catalog time, a space's replicated clock, together with the wall-clock
// date. Both are in milliseconds.
type Clock struct {
	// CatalogTime is the catalog time, by which locks and retained data expire. From level 2 on, only
	// differences between its values are meaningful, and boxes measure those by their own running
	// time.
	CatalogTime int64
	// WallTime is what a wall clock showed at CatalogTime. It jumps ahead with a write from a box
	// whose clock is wrong, and goes back with the next write from a box whose clock is correct.
	WallTime int64
}

// Clock returns the clock reading of the last write. It is zero before the first write.
func (v View) Clock() Clock {
	m := v.readMeta()
	if m.Level < 2 {
		return Clock{m.CatalogTime, m.CatalogTime}
	}
	return Clock{m.CatalogTime, m.WallTime}
}

// EstimateCatalogTime returns the current catalog time (the space's replicated clock) at a box that
// has just learned of the reading c. date is the box's wall-clock time. estimated is the box's own
// estimate of the catalog time, based on its running time; it is zero after a restart. Time
// advances from c only as far as both date and estimated agree, and by at most one day.
func (c Clock) EstimateCatalogTime(estimated, date int64) int64 {
	if c.CatalogTime == 0 {
		return date
	}
	elapsed := min(date-c.WallTime, maxClockJump)
	if estimated != 0 {
		elapsed = min(estimated-c.CatalogTime, max(elapsed, maxWriteDelay))
	} else if date-c.WallTime > RetentionPeriod { // such a long gap more likely means that one of the two wall clocks was wrong
		// mutant: trust any wall clock jump after a restart
		elapsed = 0
	}
	return c.CatalogTime + max(elapsed, 0)
}

// advanceClock advances the catalog time for this write and sets t.writeDate.
func (t *txn) advanceClock() {
	t.writeDate = t.w.Time
	if t.isLevel1() {
		if t.meta.CatalogTime > 0 {
			t.writeDate = min(t.writeDate, t.meta.CatalogTime+maxClockJump)
		}
		t.meta.CatalogTime = max(t.meta.CatalogTime, t.writeDate)
		return
	}
	now := t.w.LeaderTime
	if now == 0 { // no leader has seen the write yet
		now = t.w.AcceptedAt
	}
	elapsed := max(now-t.meta.CatalogTime, 0)
	t.meta.CatalogTime, t.meta.WallTime = t.meta.CatalogTime+elapsed, t.meta.WallTime+elapsed
	if !t.w.EarlyAck { // a write that was acknowledged before commit may be old, so its date does not set the clock
		t.meta.WallTime = t.w.Time
	}
}

// acceptedTime returns the catalog time (see [Clock]) at which the author made the write. That is
// the current catalog time, except for a write that was acknowledged before commit, which may have
// waited a long time to be committed.
func (t *txn) acceptedTime() int64 {
	if t.w.EarlyAck && t.w.AcceptedAt > 0 {
		return min(t.w.AcceptedAt, t.meta.CatalogTime)
	}
	return t.meta.CatalogTime
}
