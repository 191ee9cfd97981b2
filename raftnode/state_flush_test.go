package raftnode_test

import (
	"testing"
	"time"

	"redhen/raftnode/raftnodetest"
	"redhen/raftnode/storage/kv"
)

// TestStateFlush_DeferredWhilePeersHaveEntries checks that a box defers flushing a state, to spare
// its SD card, only as long as other houses have the state's entries.
func TestStateFlush_DeferredWhilePeersHaveEntries(t *testing.T) {
	const backupUpdateWait = 35 * time.Second // a pending update of the backup copy also flushes the state
	for houses, wantDeferred := range map[int]bool{1: false, 2: true} {
		withCorruptionFixture(t, raftnodetest.Config{}, houses, func(r *corruptionFixture) {
			lags := func(after time.Duration) bool {
				time.Sleep(after)
				applied, _, err := r.box.Node.StateHash(r.space)
				r.must(err)
				written, _ := kv.PeekAppliedPosition(r.statePath(r.space))
				return written < applied
			}
			time.Sleep(backupUpdateWait)
			r.putNextNote() // the deferral starts with this write at the latest
			time.Sleep(backupUpdateWait)
			if r.putNextNote(); lags(time.Minute) != wantDeferred {
				r.Fatalf("%d houses: the state rests: %v", houses, !wantDeferred)
			}
			if lags(130 * time.Second) {
				r.Fatal("it rests for ever")
			}
			r.putNextNote()
			if r.isolateBox(); lags(15 * time.Second) {
				r.Fatal("it rests while the others are away")
			}
		})
	}
}
