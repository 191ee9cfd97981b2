package raftnodetest

import (
	"time"
	"unsafe"
)

// now is the box's clock. SetClockOffset moves its wall alone, as a correction by NTP does: the
// differences of two times, which Go takes from the monotonic clock, are always true.
func (b *Box) now() time.Time {
	return shiftWallClock(time.Now(), b.clockOffset.Load())
}

// SetClockOffset has the box's clock on the wall jump to so many seconds from the truth.
func (b *Box) SetClockOffset(seconds int64) { b.clockOffset.Store(seconds) }

// shiftWallClock moves the wall of a time of a synctest bubble, which has no monotonic reading,
// and gives it one. The time package has no way to do that: its first word is a flag, 33
// bits of seconds since 1885 and 30 of nanoseconds, its second the monotonic clock.
func shiftWallClock(t time.Time, seconds int64) time.Time {
	const hasMonotonic, secondsFrom1885To1970 = 1 << 63, 62135596800 - 59453308800
	words := (*struct {
		wall uint64
		ext  int64
	})(unsafe.Pointer(&t))
	*words = struct {
		wall uint64
		ext  int64
	}{hasMonotonic | uint64(t.Unix()+secondsFrom1885To1970+seconds)<<30 | uint64(t.Nanosecond()), t.UnixNano()}
	return t
}
