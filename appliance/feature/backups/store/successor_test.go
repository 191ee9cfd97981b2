package store

import (
	"testing"

	"redhen/appliance/feature/backups/format"
	"redhen/provision/testtier/testkit"
)

// newLargeFixture returns a store that takes the paths of a large one.
func newLargeFixture(t *testing.T, cfg Config) *fixture {
	cfg.IsOftenAway = true
	cfg.MaxSmallBytes = 1
	return newFixture(t, cfg)
}

// corrupt damages an object without the store's knowledge.
func (f *fixture) corrupt(n int) { testkit.Must(f.t, f.disk.FlipBit(f.objectPath(nameOf(n)), 0, 0)) }

// recordReads returns the names of the objects that the store reads before it removes snapshots.
func (f *fixture) recordReads() *format.NameSet {
	names := new(format.NameSet)
	f.VerifyWith(func(name format.Name, _ []byte) bool {
		names.Add(name)
		return true
	})
	return names
}

func TestPrune_KeepsTheLastRestorableBackupOfALargeStore(t *testing.T) {
	good := span{0, 20}
	histories := map[string]func(*fixture){
		"a new object": func(f *fixture) {
			f.backUp(good)
			f.wait(day)
		},
		"a new object of the same day": func(f *fixture) { f.backUp(good) },
		"an object that has returned": func(f *fixture) {
			f.backUp(span{0, 21})
			f.backUpEvery(day, 1, good)
			f.wait(day)
		},
	}
	removals := map[string]func(*fixture){
		"time": func(f *fixture) { f.backUpEvery(16*day, 26, span{0, 21}) },
		"room": func(f *fixture) {
			f.backUpEvery(16*day, 3, span{0, 21})
			f.SetQuota(f.Usage().Bytes)
			testkit.Value(f.MakeRoom(ctx, objectCost))
			wantError(f.t, f.try(span{0, 99}), format.ErrFull)
		},
		"keep newest": func(f *fixture) {
			f.backUpEvery(day, 1, span{0, 21})
			testkit.Must(f.t, ignore(f.KeepOnlyNewest(ctx), format.ErrIncomplete))
		},
	}
	for history, begin := range histories {
		for removal, remove := range removals {
			t.Run(history+"/"+removal, func(t *testing.T) {
				f := newLargeFixture(t, Config{KeepsMonthly: true})
				begin(f)
				f.backUp(span{0, 21})
				f.reopen()
				f.VerifyWith(func(name format.Name, _ []byte) bool { return name != nameOf(20) })
				remove(f)
				want(t, "the restorable backup remains", f.hasSnapshot(good), true)
			})
		}
	}
}

func TestPrune_RemovesAnOldBackupOnceItsSuccessorIsRepaired(t *testing.T) {
	f := newLargeFixture(t, Config{})
	f.backUp(span{0, 20})
	f.backUpEvery(day, 1, span{0, 21})
	f.corrupt(20)
	f.backUpEvery(31*day, 1, span{0, 21})
	want(t, "the restorable backup remains", f.hasSnapshot(span{0, 20}), true)
	f.backUpEvery(day, 1, span{0, 21})
	want(t, "it remains after the repair", f.hasSnapshot(span{0, 20}), false)
	f.checkSnapshots()
}

func TestPrune_ReadsOnlyWhatTheNextBackupHasAdded(t *testing.T) {
	f := newLargeFixture(t, Config{})
	for n := range 31 {
		f.backUpEvery(day, 1, span{0, 20 + n})
	}
	for n := range 3 {
		f.reopen()
		reads := f.recordReads()
		f.backUpEvery(day, 1, span{0, 60})
		want(t, "the oldest backup remains", f.hasSnapshot(span{0, 20 + n}), false)
		want(t, "objects that were read", reads.Len(), 1)
		want(t, "the added object was read", reads.Has(nameOf(20+n)), true)
	}
}

func TestPrune_StopsReadingAnObjectThatReturnedLongAgo(t *testing.T) {
	f := newLargeFixture(t, Config{})
	f.backUp(span{0, 21})
	f.backUpEvery(day, 1, span{0, 20})
	f.backUpEvery(10*day, 8, span{0, 21})
	reads := f.recordReads()
	f.backUpEvery(10*day, 2, span{0, 21})
	want(t, "objects that were read", reads.Len(), 0)
	want(t, "snapshots", f.checkSnapshots(), 4)
}

// After the loss of its index, the store cannot tell which objects the earlier backups lack.
func TestPrune_DoesNotRelyOnABackupFromBeforeTheIndexWasLost(t *testing.T) {
	f := newLargeFixture(t, Config{})
	f.backUp(span{0, 20})
	f.backUpEvery(day, 1, span{0, 21})
	testkit.Must(t, f.Close())
	testkit.Must(t, f.disk.Remove("/backup/index"))
	testkit.Must(t, f.disk.Remove(f.objectPath(nameOf(20))))
	f.open()
	f.backUpEvery(day, 1, span{0, 19}, span{30, 31})
	f.corrupt(30)
	f.wait(40 * day)
	testkit.Must(t, f.Prune(ctx))
	want(t, "the restorable backup remains", f.hasSnapshot(span{0, 20}), true)
}

// An index of format level 4 does not say what two backups share, so each removal reads a whole backup.
func TestPrune_RemovesTheBackupsOfAnOlderReleaseTogether(t *testing.T) {
	f := newLargeFixture(t, Config{})
	f.backUpEvery(5*day, 4, span{0, 20})
	for i := range f.index.Snapshots {
		f.index.Snapshots[i].HasExactDays = false
	}
	fullReads := 0
	for range 10 {
		reads := f.recordReads()
		f.backUpEvery(5*day, 1, span{0, 20})
		fullReads += reads.Len() / 20
	}
	want(t, "full reads", fullReads, 1)
	want(t, "snapshots", f.checkSnapshots(), 7)
}
