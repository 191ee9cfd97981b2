package peer

import "time"

// minPause is the shortest time between two ticks that counts as a pause of this box. A shorter one
// cannot make a punctual box look offline.
const minPause = OfflineTimeout / 2

// pause is the latest time in which this box did not run, for example because it was suspended.
type pause struct {
	began, ended time.Time
	lastTick     time.Time // zero before the first tick
	isNoticed    bool      // the time since lastTick has been recorded as a pause
}

// Tick records that this box is running and can process heartbeats. It must be called several times
// a second.
func (t *Tracker) Tick() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pause.notice(t.now())
	t.pause.lastTick, t.pause.isNoticed = t.now(), false
}

// notice records a pause that ends now if the last tick is too old. It also consults the wall
// clock, because the monotonic clock stands still while a computer is suspended.
func (p *pause) notice(now time.Time) {
	if p.lastTick.IsZero() || max(now.Sub(p.lastTick), now.Round(0).Sub(p.lastTick)) < minPause {
		return
	}
	if !p.isNoticed && !p.isRecent(p.lastTick) { // pauses that follow each other closely count as one
		p.began = p.lastTick
	}
	p.ended, p.isNoticed = now, true
}

func (p *pause) isRecent(now time.Time) bool { return now.Sub(p.ended).Abs() < OfflineTimeout }

// RecentPause returns when the last pause of this box began and ended, and whether it ended within
// [OfflineTimeout]. It notices a pause even before the next tick.
func (t *Tracker) RecentPause() (began, ended time.Time, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.pause.isNoticed {
		t.pause.notice(t.now())
	}
	return t.pause.began, t.pause.ended, t.pause.isRecent(t.now())
}

// HasTimedOut reports whether timeout has passed since the given time. A timeout that would have
// expired during a pause of this box lasts until [OfflineTimeout] after it, because the other boxes
// have had no chance to be heard.
func (t *Tracker) HasTimedOut(since time.Time, timeout time.Duration) bool {
	if t.now().Sub(since) < timeout {
		return false
	}
	began, _, isRecent := t.RecentPause()
	return !isRecent || began.Sub(since) >= timeout
}
