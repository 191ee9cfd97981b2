package catalog

const (
	hour = int64(60 * 60 * 1000)
	day  = 24 * hour
	// RetentionPeriod is for how long old versions and removed files stay: 30 days in
	// milliseconds of the catalog's time.
	RetentionPeriod = 30 * day
	// maxClockJump is how far a clock on the wall may move the catalog's time on at once: a
	// box whose clock is wrong must not purge what others removed yesterday.
	maxClockJump = day
	// maxWriteDelay is how long a write may be on its way in good health, in milliseconds.
	maxWriteDelay = 60_000
	// earliestTime is a time before all others; zero is none.
	earliestTime = 1
)

// Clock is the time of a catalog, in milliseconds.
type Clock struct {
	// Time is that by which locks end and kept things go. From level 2 on only its
	// differences mean something: boxes measure them by the time that they run.
	Time int64
	// Date is what a clock on the wall showed then. It goes ahead with one that is wrong,
	// and back with the next one that is right.
	Date int64
}

// Clock returns the time of the last write; zero before the first.
func (v View) Clock() Clock {
	m := v.readMeta()
	if m.Level < 2 {
		return Clock{m.Time, m.Time}
	}
	return Clock{m.Time, m.Date}
}

// Now returns the catalog's time at a box that learns of c, whose wall shows date. Reckoned
// is what the box made of the catalog's time so far, by the time that it ran; zero after
// a start. Time has passed since c as far as both say so, and a day at most.
func (c Clock) Now(estimated, date int64) int64 {
	if c.Time == 0 {
		return date
	}
	elapsed := min(date-c.Date, maxClockJump)
	if estimated != 0 {
		elapsed = min(estimated-c.Time, max(elapsed, maxWriteDelay))
	} else if date-c.Date > RetentionPeriod { // more likely one of the two walls was wrong
		// mutant: a start believes any wall
		elapsed = 0
	}
	return c.Time + max(elapsed, 0)
}

// advanceClock moves the catalog's time on.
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
	if now == 0 { // no leader has seen it yet
		now = t.w.AcceptedAt
	}
	elapsed := max(now-t.meta.Time, 0)
	t.meta.Time, t.meta.Date = t.meta.Time+elapsed, t.meta.Date+elapsed
	if !t.w.EarlyAck { // else its date may be of any day before
		t.meta.Date = t.w.Time
	}
}

// acceptedTime returns the catalog's time at which the write was made. Only one that was
// answered before it was decided can be much older than its place in the log.
func (t *txn) acceptedTime() int64 {
	if t.w.EarlyAck && t.w.AcceptedAt > 0 {
		return min(t.w.AcceptedAt, t.meta.Time)
	}
	return t.meta.Time
}
