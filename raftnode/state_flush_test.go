package raftnode_test

import (
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/statedir"
	"redhen/provision/testtier"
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

// TestStateFlush_BusySpaceUsesRedoLog counts the flushes of a single box at one write per second,
// and checks that the writes still survive the loss of any one file. Without the redo log, the box
// starts as an earlier release would.
func TestStateFlush_BusySpaceUsesRedoLog(t *testing.T) {
	testtier.LongOnly(t)
	const threshold = 20
	withCorruptionFixture(t, raftnodetest.Config{RetainedLogEntries: 1, CompactionThreshold: threshold}, 1, func(r *corruptionFixture) {
		state := r.statePath(r.space)
		write := func(notes int) (flushes int) {
			last, _ := kv.PeekAppliedPosition(state)
			for range notes {
				r.putNextNote()
				time.Sleep(time.Second)
				synctest.Wait()
				if index, _ := kv.PeekAppliedPosition(state); index != last {
					last, flushes = index, flushes+1
				}
			}
			return flushes
		}
		write(60) // uses up the credit for flushes
		if flushes := write(12 * threshold); flushes < 1 || flushes > 4 {
			r.Fatalf("%d writes caused %d flushes, want 1 to 4", 12*threshold, flushes)
		}
		for _, lose := range []func() error{
			func() error { return os.Remove(state + statedir.SuffixRedoLog) },
			func() error { return os.Remove(state) },
			r.box.DeleteRaftLog,
		} {
			for err := os.ErrNotExist; err != nil; _, err = os.Stat(state + statedir.SuffixRedoLog) {
				write(10)
				time.Sleep(4 * time.Second)
			}
			r.box.Crash()
			r.must(errors.Join(lose(), r.box.Start()))
			time.Sleep(time.Second)
			r.checkServesAllFiles()
		}
	})
}
