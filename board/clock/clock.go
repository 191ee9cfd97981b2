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
	// MaxSkew is how far a clock may be behind: an answer of a friend is seconds old.
	MaxSkew = 2 * time.Minute
	// maxForwardJump bounds how far a clock is set ahead: nobody keeps a box in a drawer for longer.
	maxForwardJump = 10 * 365 * 24 * time.Hour
	// MinValidUnixTime is 1 January 2026, in seconds since 1970. No box is older: a clock that shows less
	// was never set.
	MinValidUnixTime = 1767225600
)

// CheckBehind tells what time it is, from the clocks of friends, where a clock is behind them.
// The middle one counts, of two in the middle the earlier: a single wrong clock among three decides nothing. A clock
// without a chip is never ahead, as it went on from a time that had been; so it is never
// set back.
func CheckBehind(now time.Time, peerTimes []time.Time) (peerTime time.Time, behind bool) {
	peerTime, valid := medianTime(peerTimes)
	if len(valid) == 0 {
		return now, false
	}
	earliestPossible := now
	if zero := time.Unix(MinValidUnixTime, 0); now.Before(zero) {
		earliestPossible = zero
	}
	return peerTime, peerTime.Sub(now) > MaxSkew && peerTime.Sub(earliestPossible) < maxForwardJump
}

// MajorityTime tells what time it is without setting a clock: now, unless that was never set, or
// most of all clocks agree on another time. Of two that differ neither gives way.
func MajorityTime(now time.Time, peerTimes []time.Time) time.Time {
	median, valid := medianTime(append([]time.Time{now}, peerTimes...))
	differs := func(t time.Time) bool { return t.Sub(median).Abs() > MaxSkew }
	if len(valid) > 0 && differs(now) && (now.Unix() < MinValidUnixTime || 2*len(slices.DeleteFunc(valid, differs)) > len(valid)) {
		return median
	}
	return now
}

// medianTime returns the clocks that were ever set, and the middle one of them, of two the earlier.
func medianTime(clocks []time.Time) (mid time.Time, valid []time.Time) {
	valid = slices.DeleteFunc(slices.Clone(clocks), func(t time.Time) bool { return t.Unix() < MinValidUnixTime })
	if len(valid) == 0 {
		return mid, nil
	}
	slices.SortFunc(valid, time.Time.Compare)
	return valid[(len(valid)-1)/2], valid
}

// PeerSyncer keeps a clock from staying behind those of friends, until somebody else sets it: that
// is the internet, which knows better. Else two boxes would hand a wrong time to and fro for ever.
// Now and Set are needed.
type PeerSyncer struct {
	Now func() time.Time
	Set func(time.Time) error

	lastReading   time.Time // by the clock at the last look
	lastCheckedAt time.Time // when that was, for the time that has run since
	setExternally bool      // somebody else has set it
}

// Sync looks at the clock, and reports whether it had to be set; see Behind.
func (f *PeerSyncer) Sync(peerTimes []time.Time) (behind bool, err error) {
	now := f.Now().Round(0)
	f.setExternally = f.setExternally || !f.lastCheckedAt.IsZero() && (now.Sub(f.lastReading)-time.Since(f.lastCheckedAt)).Abs() > MaxSkew/2
	peerTime, behind := CheckBehind(now, peerTimes)
	if behind = behind && !f.setExternally; behind {
		err = f.Set(peerTime)
	}
	f.lastReading, f.lastCheckedAt = f.Now(), time.Now()
	return behind, err
}
