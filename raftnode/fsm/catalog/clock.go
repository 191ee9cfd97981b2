package catalog

const (
	hour = int64(60 * 60 * 1000)
	day  = 24 * hour
	// RetentionPeriod is how long old versions and trash entries are kept: 30 days, in milliseconds
	// of catalog time.
	RetentionPeriod = 30 * day
	// maxClockJump limits how far a wall clock can advance the catalog time in one step. Without
	// it, a box with a wrong clock could purge what other users removed yesterday.
	maxClockJump = day
	// maxWriteDelay is how long a write can be in flight in a healthy circle, in milliseconds.
	maxWriteDelay = 60_000
	// earliestTime is a time before all others. Zero cannot be used, because it means that no time
	// is set.
	earliestTime = 1
)

// Clock is a reading of the catalog time together with the wall-clock date. Both are in
// milliseconds.
type Clock struct {
	// Time is the catalog time, by which locks and retained data expire. From level 2 on, only
	// differences between its values are meaningful, and boxes measure those by their own running
	// time.
	Time int64
	// Date is what a wall clock showed at that time. It jumps ahead with a wrong clock, and goes
	// back with the next correct one.
	Date int64
}

// Clock returns the clock reading of the last write. It is zero before the first write.
func (v View) Clock() Clock {
	m := v.readMeta()
	if m.Level < 2 {
		return Clock{m.Time, m.Time}
	}
	return Clock{m.Time, m.Date}
}

// Now returns the current catalog time at a box that has just learned of c and whose wall clock
// shows date. The estimated argument is the box's own estimate of the catalog time, based on its
// running time; it is zero after a restart. Time advances from c only as far as both sources agree,
// and by at most one day.
func (c Clock) Now(estimated, date int64) int64 {
	if c.Time == 0 {
		return date
	}
	elapsed := min(date-c.Date, maxClockJump)
	if estimated != 0 {
		elapsed = min(estimated-c.Time, max(elapsed, maxWriteDelay))
	} else if date-c.Date > RetentionPeriod { // more likely one of the two wall clocks was wrong
		// mutant: a start believes any wall
		elapsed = 0
	}
	return c.Time + max(elapsed, 0)
}

// advanceClock advances the catalog time for this write and sets t.writeDate.
func (t *txn) advanceClock() {
	t.writeDate = t.w.Time
	if t.isLevel1() {
		if t.meta.Time > 0 {
			t.writeDate = min(t.writeDate, t.meta.Time+maxClockJump)
		}
		t.meta.Time = max(t.meta.Time, t.writeDate)
		return
	}
	now := t.w.LeaderTime
	if now == 0 { // no leader has seen the write yet
		now = t.w.AcceptedAt
	}
	elapsed := max(now-t.meta.Time, 0)
	t.meta.Time, t.meta.Date = t.meta.Time+elapsed, t.meta.Date+elapsed
	if !t.w.EarlyAck { // an early-acknowledged write can have any earlier date
		t.meta.Date = t.w.Time
	}
}

// acceptedTime returns the catalog time at which the write was made. Only a write that was
// acknowledged before commit can be much older than its position in the log.
func (t *txn) acceptedTime() int64 {
	if t.w.EarlyAck && t.w.AcceptedAt > 0 {
		return min(t.w.AcceptedAt, t.meta.Time)
	}
	return t.meta.Time
}
