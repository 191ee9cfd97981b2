// Package clock tells the time by the clocks of friends, and sets that of a box, which has no chip that keeps it.
package clock

import (
	"fmt"
	"slices"
	"syscall"
	"time"
)

// Set sets the clock of this computer.
func Set(t time.Time) error {
	tv := syscall.NsecToTimeval(t.UnixNano())
	if err := syscall.Settimeofday(&tv); err != nil {
		return fmt.Errorf("set the clock: %w", err)
	}
	return nil
}

const (
	// Slack is how far a clock may be behind: an answer of a friend is seconds old.
	Slack = 2 * time.Minute
	// mostAhead bounds how far a clock is set ahead: nobody keeps a box in a drawer for longer.
	mostAhead = 10 * 365 * 24 * time.Hour
	// Zero is 1 January 2026, in seconds since 1970. No box is older: a clock that shows less
	// was never set.
	Zero = 1767225600
)

// Behind tells what time it is, from the clocks of friends, where a clock is behind them.
// The middle one counts, of two in the middle the earlier: a single wrong clock among three decides nothing. A clock
// without a chip is never ahead, as it went on from a time that had been; so it is never
// set back.
func Behind(now time.Time, friends []time.Time) (then time.Time, behind bool) {
	then, set := middle(friends)
	if len(set) == 0 {
		return now, false
	}
	known := now
	if zero := time.Unix(Zero, 0); now.Before(zero) {
		known = zero
	}
	return then, then.Sub(now) > Slack && then.Sub(known) < mostAhead
}

// Agreed tells what time it is without setting a clock: now, unless that was never set, or
// most of all clocks agree on another time. Of two that differ neither gives way.
func Agreed(now time.Time, friends []time.Time) time.Time {
	then, set := middle(append([]time.Time{now}, friends...))
	differs := func(t time.Time) bool { return t.Sub(then).Abs() > Slack }
	if len(set) > 0 && differs(now) && (now.Unix() < Zero || 2*len(slices.DeleteFunc(set, differs)) > len(set)) {
		return then
	}
	return now
}

// middle returns the clocks that were ever set, and the middle one of them, of two the earlier.
func middle(clocks []time.Time) (mid time.Time, set []time.Time) {
	set = slices.DeleteFunc(slices.Clone(clocks), func(t time.Time) bool { return t.Unix() < Zero })
	if len(set) == 0 {
		return mid, nil
	}
	slices.SortFunc(set, time.Time.Compare)
	return set[(len(set)-1)/2], set
}

// Follower keeps a clock from staying behind those of friends, until somebody else sets it: that
// is the internet, which knows better. Else two boxes would hand a wrong time to and fro for ever.
// Now and Set are needed.
type Follower struct {
	Now func() time.Time
	Set func(time.Time) error

	shown  time.Time // by the clock at the last look
	looked time.Time // when that was, for the time that has run since
	told   bool      // somebody else has set it
}

// Follow looks at the clock, and reports whether it had to be set; see Behind.
func (f *Follower) Follow(friends []time.Time) (behind bool, err error) {
	now := f.Now().Round(0)
	f.told = f.told || !f.looked.IsZero() && (now.Sub(f.shown)-time.Since(f.looked)).Abs() > Slack/2
	then, behind := Behind(now, friends)
	if behind = behind && !f.told; behind {
		err = f.Set(then)
	}
	f.shown, f.looked = f.Now(), time.Now()
	return behind, err
}
