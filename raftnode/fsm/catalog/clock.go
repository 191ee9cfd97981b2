package catalog

const (
	hour = int64(60 * 60 * 1000)
	day  = 24 * hour
	// Keep is for how long old versions and removed files stay: 30 days in
	// milliseconds of the catalog's time.
	Keep = 30 * day
	// maxAhead is how far a clock on the wall may move the catalog's time on at once: a
	// box whose clock is wrong must not purge what others removed yesterday.
	maxAhead = day
	// maxLate is how long a write may be on its way in good health, in milliseconds.
	maxLate = 60_000
	// longAgo is a time before all others; zero is none.
	longAgo = 1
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
	m := v.meta()
	if m.Level < 2 {
		return Clock{m.Time, m.Time}
	}
	return Clock{m.Time, m.Date}
}

// Now returns the catalog's time at a box that learns of c, whose wall shows date. Reckoned
// is what the box made of the catalog's time so far, by the time that it ran; zero after
// a start. Time has passed since c as far as both say so, and a day at most.
func (c Clock) Now(reckoned, date int64) int64 {
	if c.Time == 0 {
		return date
	}
	passed := min(date-c.Date, maxAhead)
	if reckoned != 0 {
		passed = min(reckoned-c.Time, max(passed, maxLate))
	} else if date-c.Date > Keep { // more likely one of the two walls was wrong
		// mutant: a start believes any wall
		passed = 0
	}
	return c.Time + max(passed, 0)
}

// tick moves the catalog's time on.
func (t *txn) tick() {
	t.when = t.w.Time
	if t.old() {
		if t.meta.Time > 0 {
			t.when = min(t.when, t.meta.Time+maxAhead)
		}
		t.meta.Time = max(t.meta.Time, t.when)
		return
	}
	now := t.w.Now
	if now == 0 { // no leader has seen it yet
		now = t.w.Accepted
	}
	passed := max(now-t.meta.Time, 0)
	t.meta.Time, t.meta.Date = t.meta.Time+passed, t.meta.Date+passed
	if !t.w.Promised { // else its date may be of any day before
		t.meta.Date = t.w.Time
	}
}

// accepted returns the catalog's time at which the write was made. Only one that was
// answered before it was decided can be much older than its place in the log.
func (t *txn) accepted() int64 {
	if t.w.Promised && t.w.Accepted > 0 {
		return min(t.w.Accepted, t.meta.Time)
	}
	return t.meta.Time
}
