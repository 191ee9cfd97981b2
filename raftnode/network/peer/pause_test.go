package peer

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTracker_PauseDoesNotMakeBoxesOffline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tracker := NewTracker("self", time.Now)
		run := func(d time.Duration) {
			for range d / time.Second {
				tracker.Tick()
				time.Sleep(time.Second)
			}
		}
		check := func(when string, want bool) {
			t.Helper()
			if got := tracker.MayBeOnline("friend"); got != want || tracker.MayBeOnline("gone") {
				t.Errorf("%s: the friend may be online: %v; the box that left earlier: %v", when, got, tracker.MayBeOnline("gone"))
			}
		}
		tracker.RecordHeartbeat("gone", time.Now(), 0)
		run(time.Minute)
		tracker.RecordHeartbeat("friend", time.Now(), 0)
		time.Sleep(time.Hour)
		check("before the first tick after a pause", true)
		run(time.Second)
		time.Sleep(time.Hour)
		check("after a second pause", true)
		run(OfflineTimeout)
		check("after the timeout", false)

		tracker.RecordHeartbeat("friend", time.Now(), 0)
		run(time.Second)
		time.Sleep(time.Minute)
		check("when the ticks have stopped", true)
		time.Sleep(OfflineTimeout)
		check("when the ticks do not resume", false)
	})
}
