package store

import (
	"errors"
	"testing"
	"time"

	"redhen/appliance/feature/backups/format"
	"redhen/provision/testtier/testkit"
)

// newPruningFixture returns a store in which object 0 has just become unused.
func newPruningFixture(t *testing.T, cfg Config) *fixture {
	f := newFixture(t, cfg)
	f.backUp(span{0, 8})
	f.backUpEvery(day, 1, span{1, 8})
	return f
}

func TestPrune_RemovesAfterThirtyDays(t *testing.T) {
	f := newPruningFixture(t, Config{})
	f.backUpEvery(day, 29, span{1, 8})
	want(t, "snapshots", f.checkSnapshots(), 31)
	want(t, "the object remains for 30 days", f.has(0), true)
	f.reopen()
	f.backUpEvery(day, 1, span{1, 8})
	want(t, "snapshots", f.checkSnapshots(), 31)
	want(t, "the object remains", f.has(0), false)
}

func TestPrune_CannotBeHurried(t *testing.T) {
	for name, pass := range map[string]func(*fixture, int){
		"burst":             func(f *fixture, _ int) { f.wait(time.Minute) },
		"fast wall clock":   func(f *fixture, _ int) { f.now, f.uptime = f.now.AddDate(1, 0, 0), f.uptime+time.Hour },
		"jumping clock":     func(f *fixture, i int) { f.now, f.uptime = f.now.AddDate(i%2*100-50, 0, 0), f.uptime+time.Hour },
		"two boxes in turn": func(f *fixture, i int) { f.now, f.uptime = f.now.Add(time.Hour), time.Duration(i%2)*999*day },
	} {
		f := newPruningFixture(t, Config{IsOftenAway: true})
		for i := range 12 {
			pass(f, i)
			f.backUp(span{1, 8})
		}
		want(t, name+" keeps the object", f.has(0), true)
	}
}

func TestPrune_CountsALongPauseOnlyIfOftenAway(t *testing.T) {
	for _, isOftenAway := range []bool{false, true} {
		f := newPruningFixture(t, Config{IsOftenAway: isOftenAway})
		f.wait(400 * day)
		testkit.Must(t, f.Prune(ctx))
		want(t, "the object remains without a commit", f.has(0), !isOftenAway)
		f.backUp(span{1, 8})
		want(t, "the object remains", f.has(0), !isOftenAway)
		f.checkSnapshots()
	}
}

func TestPrune_KeepsAnUploadOfWeeks(t *testing.T) {
	f := newFixture(t, Config{IsOftenAway: true})
	for week := range 10 {
		testkit.Must(t, errors.Join(f.Put(ctx, nameOf(week), f.content(week)), f.Maintain(ctx), f.KeepOnlyNewest(ctx)))
		f.wait(7 * day)
	}
	f.backUp(span{20, 21}) // another sender
	f.backUpEvery(29*day, 1, span{20, 21})
	want(t, "objects", f.checkNames(), 11)
	f.backUpEvery(31*day, 1, span{20, 21})
	want(t, "objects after the upload was abandoned", f.checkNames(), 1)
}

func TestPrune_FortyDaysOfEmptySnapshotsKeepTheLastGoodOne(t *testing.T) {
	f := newFixture(t, Config{})
	f.backUp(span{0, 8})
	f.backUpEvery(day, 40)
	f.reopen()
	want(t, "held", f.Usage().HasLostTooMuch, true)
	want(t, "snapshots", f.checkSnapshots(), 41)

	returned := f.clone(1)
	returned.backUp(span{0, 8})
	want(t, "held after the data has returned", returned.Usage().NeedsConfirmation(), false)

	testkit.Must(t, errors.Join(f.ConfirmPruning(ctx), f.Prune(ctx)))
	want(t, "objects", f.checkNames(), 0)
	want(t, "snapshots", f.checkSnapshots(), 31)
}

func TestPrune_HoldsAgainstAHostileSender(t *testing.T) {
	t.Run("inflating first", func(t *testing.T) {
		f := newFixture(t, Config{IsOftenAway: true})
		f.size = 300_000
		f.backUp(span{0, 4})
		f.backUpEvery(31*day, 3, span{0, 24})
		f.backUpEvery(31*day, 3, span{4, 24})
		want(t, "the data remains", f.has(0), true)
	})
	t.Run("inflating a thousandfold", func(t *testing.T) {
		x := &index{}
		commit := func(s span) {
			needed := &format.NameSet{}
			for n := s.from; n < s.to; n++ {
				needed.Add(nameOf(n))
				x.add(newObject(nameOf(n), format.MaxObjectSize))
			}
			x.record(snapshot{Clock: x.Clock + day}, needed)
		}
		commit(span{0, 2})
		commit(span{0, 2000})
		want(t, "held after the growth", x.hasLostTooMuch(), false)
		commit(span{2, 2000})
		want(t, "held after the loss", x.hasLostTooMuch(), true)
	})
	t.Run("removing slowly", func(t *testing.T) {
		f := newFixture(t, Config{IsOftenAway: true})
		for month := range 12 {
			f.backUpEvery(31*day, 1, span{month * 2, 24})
		}
		want(t, "half of the data remains", f.has(12), true)
		want(t, "the first month was pruned", f.has(0), false)
	})
	t.Run("flooding with headers", func(t *testing.T) {
		f := newPruningFixture(t, Config{MaxBytes: 1 << 30})
		var err error
		for i := 0; i < 10 && err == nil; i++ {
			err = f.Commit(ctx, make([]byte, format.MaxHeaderSize), &format.NameSet{})
		}
		wantError(t, err, ErrTooManyCommits)
		f.backUpEvery(day, 1, span{1, 8})
		want(t, "snapshots", f.checkSnapshots(), 6)
	})
}

func TestPrune_DoesNotHoldForTheChangingRecordsOfASmallCircle(t *testing.T) {
	f := newFixture(t, Config{})
	for n := range 8 {
		f.backUpEvery(6*time.Hour, 1, span{n * 3, n*3 + 3})
	}
	want(t, "held", f.Usage().NeedsConfirmation(), false)
}

func TestPrune_ObeysTheKeeper(t *testing.T) {
	f := newPruningFixture(t, Config{IsOftenAway: true})
	testkit.Must(t, errors.Join(f.SetKeepEverything(true), f.SuspendPruning()))
	f.backUpEvery(40*day, 1, span{1, 8})
	f.reopen()
	for i, end := range []func(*fixture) error{
		func(f *fixture) error { return f.SetKeepEverything(false) },
		func(f *fixture) error { return f.ConfirmPruning(ctx) },
	} {
		alone := f.clone(i)
		testkit.Must(t, errors.Join(end(alone), alone.Prune(ctx)))
		want(t, "the object remains", alone.has(0), true)
	}
	testkit.Must(t, errors.Join(f.SetKeepEverything(false), f.ConfirmPruning(ctx), f.Prune(ctx)))
	want(t, "the object remains", f.has(0), false)
}

func TestPrune_LostBookkeepingLosesNoSnapshot(t *testing.T) {
	base := newPruningFixture(t, Config{IsOftenAway: true})
	testkit.Must(t, base.disk.Rename("/backup/index", "/old-index"))
	base.backUpEvery(20*day, 1, span{0, 9})
	for name, lose := range map[string]func(*fixture) error{
		"no index":       func(f *fixture) error { return f.disk.Remove("/backup/index") },
		"damaged index":  func(f *fixture) error { return f.disk.FlipBit("/backup/index", 900, 0) },
		"outdated index": func(f *fixture) error { return f.disk.Rename("/old-index", "/backup/index") },
		"no status":      func(f *fixture) error { return f.disk.Remove("/backup/status") },
	} {
		f := base.clone(1)
		testkit.Must(t, lose(f))
		f.open()
		f.fileSystem.clusterSize = 4096
		f.backUpEvery(15*day, 1, span{1, 9})
		want(t, name+": snapshots", f.checkSnapshots(), 4)
		want(t, name+": suspended", f.Usage().IsSuspended, name == "no status")
		testkit.Must(t, f.ConfirmPruning(ctx))
		f.backUpEvery(31*day, 2, span{1, 9})
		want(t, name+": the object remains", f.has(0), false)
		f.checkSnapshots()
	}
}
