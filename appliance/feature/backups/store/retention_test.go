package store

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"
	"testing"
	"time"

	"redhen/appliance/feature/backups/format"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/storage/vfs"
)

// objectCost is the disk space of one object or header of the fixture.
const objectCost = 4416

func (f *fixture) hasSnapshot(s span) bool {
	all := bytes.Join(testkit.Value(f.Headers(ctx)), nil)
	return bytes.Contains(all, fmt.Appendf(nil, "snapshot\n%d %d\n", s.from, s.to))
}

// newFullFixture returns a store with one snapshot, which a failed run has filled.
func newFullFixture(t *testing.T) *fixture {
	f := newFixture(t, Config{MaxBytes: 20 * objectCost, KeepsMonthly: true})
	f.backUp(span{0, 5})
	wantError(t, f.try(span{0, 5}, span{100, 200}), format.ErrFull)
	return f
}

func TestFull_KeeperFreesTheObjectsOfFailedRuns(t *testing.T) {
	for name, free := range map[string]func(*fixture) error{
		"keep newest": func(f *fixture) error { return f.KeepOnlyNewest(ctx) },
		"confirm":     func(f *fixture) error { return f.RemoveUnfinished(ctx) },
	} {
		f := newFullFixture(t)
		f.reopen()
		want(t, name+": unfinished bytes", f.Usage().UnfinishedBytes, 14*objectCost)
		testkit.Must(t, free(f))
		f.backUp(span{0, 8})
		want(t, name+": snapshots", f.checkSnapshots(), 2)
	}
}

func TestFull_KeeperFreesAFirstBackupThatDidNotFit(t *testing.T) {
	f := newFixture(t, Config{MaxBytes: 20 * objectCost})
	wantError(t, f.try(span{100, 200}), format.ErrFull)
	testkit.Must(t, f.KeepOnlyNewest(ctx))
	f.backUp(span{0, 8})
}

func TestFull_FailedRunsExpireAfterThirtyDaysWithoutCommits(t *testing.T) {
	f := newFullFixture(t)
	for range 30 {
		f.wait(day)
		f.reopen()
		wantError(t, f.try(span{0, 8}), format.ErrFull)
		want(t, "the upload remains", f.has(100), true)
	}
	f.backUpEvery(day, 1, span{0, 8})
	want(t, "the upload remains after 30 days", f.has(100), false)
	want(t, "snapshots", f.checkSnapshots(), 2)
}

func TestFull_AWrongClockFreesNothing(t *testing.T) {
	f := newFullFixture(t)
	for range 40 {
		f.now = f.now.AddDate(1, 0, 0)
		f.uptime += time.Hour
		wantError(t, f.try(span{0, 8}), format.ErrFull)
	}
}

func TestFull_EarlierBackupsExpireButNeverTheLastGoodOne(t *testing.T) {
	for _, isNewestBroken := range []bool{false, true} {
		f := newFixture(t, Config{MaxBytes: 12 * objectCost})
		f.backUp(span{0, 9})
		f.backUpEvery(day, 1, span{1, 10})
		if isNewestBroken {
			testkit.Must(t, f.disk.FlipBit(f.objectPath(nameOf(9)), 0, 0))
		}
		for range 40 {
			f.wait(3 * day)
			wantError(t, f.try(span{1, 50}), format.ErrFull)
		}
		want(t, "the first backup remains", f.hasSnapshot(span{0, 9}) && f.has(0), isNewestBroken)
		want(t, "the newest backup remains", f.hasSnapshot(span{1, 10}), true)
	}
}

func TestPrune_KeepsASlowUploadThatWasRefusedOnce(t *testing.T) {
	f := newFixture(t, Config{MaxBytes: 3 * objectCost, IsOftenAway: true})
	wantError(t, f.try(span{0, 20}), format.ErrFull)
	f.SetQuota(1 << 30)
	for week := range 10 {
		f.wait(7 * day)
		testkit.Must(t, errors.Join(f.Put(ctx, nameOf(3+week), f.content(3+week)), f.Maintain(ctx)))
	}
	want(t, "objects", f.checkNames(), 13)
}

// newYearFixture returns a store with 400 days of backups, each of which has one object of its own.
func newYearFixture(t *testing.T) *fixture {
	f := newFixture(t, Config{KeepsMonthly: true, IsOftenAway: true})
	for n := 0; n <= 400; n += 10 {
		f.backUp(span{1000 + n, 1001 + n}, span{0, 3})
		f.wait(10 * day)
	}
	return f
}

func TestMonthly_StaysForAYearAndGivesWayFirst(t *testing.T) {
	f := newYearFixture(t)
	for n := 0; n <= 400; n += 10 {
		want(t, fmt.Sprint("the object of day ", n), f.has(1000+n), n >= 370 || n >= 34 && n%30 == 0)
	}
	want(t, "snapshots", f.checkSnapshots(), 11+4)
	want(t, "held", f.Usage().NeedsConfirmation(), false)

	f.SetQuota(f.Usage().Bytes)
	want(t, "room for too much", testkit.Value(f.MakeRoom(ctx, 1<<30)), 2*12*objectCost)
	want(t, "the oldest month remains if that would not help", f.has(1060), true)
	f.backUp(span{0, 6})
	want(t, "the oldest month remains", f.has(1060), false)
	want(t, "the third month remains", f.has(1120), true)
	want(t, "room", testkit.Value(f.MakeRoom(ctx, 3*objectCost)), 4*objectCost)
	f.checkSnapshots()

	wantError(t, f.try(span{0, 100}), format.ErrFull)
	want(t, "snapshots of the last 30 days", f.checkSnapshots(), 4)
}

func TestMonthly_OutlastsTheLossOfTheIndex(t *testing.T) {
	f := newYearFixture(t)
	testkit.Must(t, errors.Join(f.Close(), f.disk.Remove("/backup/index")))
	f.open()
	f.backUp(span{0, 3})
	testkit.Must(t, f.ConfirmPruning(ctx))
	f.backUpEvery(31*day, 2, span{0, 3})
	want(t, "a month remains", f.hasSnapshot(span{1300, 1301}), true)
	f.checkSnapshots()
}

func TestMonthly_KeepsAnObjectThatWasLostOrReleasedAndCameBack(t *testing.T) {
	f := newFixture(t, Config{KeepsMonthly: true, IsOftenAway: true})
	f.backUp(span{0, 20})
	testkit.Must(t, f.disk.Remove(f.objectPath(nameOf(1))))
	f.backUpEvery(day, 1, span{1, 20})
	testkit.Must(t, f.ConfirmPruning(ctx))
	f.backUpEvery(day, 1, span{0, 20})
	f.backUpEvery(31*day, 3, span{2, 20})
	want(t, "the first month remains", f.hasSnapshot(span{0, 20}), true)
	f.checkSnapshots()
}

func TestPin_KeepsABackupAgainstTimeFullnessAndKeepNewest(t *testing.T) {
	f := newFixture(t, Config{IsOftenAway: true})
	f.backUp(span{0, 20})
	f.backUpEvery(day, 1, span{1, 20})
	pins := []format.Name{format.HeaderDigest(testkit.Value(f.Headers(ctx))[1])}
	testkit.Must(t, f.Pin(ctx, pins))
	f.reopen()
	f.backUpEvery(200*day, 3, span{2, 20})
	want(t, "the backup before the pinned one remains", f.hasSnapshot(span{0, 20}), true)
	f.SetQuota(f.Usage().Bytes)
	wantError(t, f.try(span{2, 100}), format.ErrFull)
	testkit.Must(t, f.KeepOnlyNewest(ctx))
	want(t, "the pinned backup remains", f.hasSnapshot(span{1, 20}), true)
	want(t, "snapshots", f.checkSnapshots(), 2)
	testkit.Must(t, f.Pin(ctx, nil))
	f.backUpEvery(day, 1, span{2, 20})
	want(t, "the object remains after the pin", f.has(1), false)
}

func TestKeepOnlyNewest_KeepsEarlierBackupsIfTheNewestIsBroken(t *testing.T) {
	for name, damage := range map[string]func(*fixture) error{
		"missing": func(f *fixture) error { return f.disk.Remove(f.objectPath(nameOf(5))) },
		"flipped": func(f *fixture) error { return f.disk.FlipBit(f.objectPath(nameOf(5)), 0, 0) },
		"does not decrypt": func(f *fixture) error {
			f.VerifyWith(func(name format.Name, _ []byte) bool { return name != nameOf(5) })
			return nil
		},
	} {
		f := newFixture(t, Config{})
		f.backUp(span{0, 5})
		f.backUp(span{1, 6})
		testkit.Must(t, damage(f))
		wantError(t, f.KeepOnlyNewest(ctx), format.ErrIncomplete)
		want(t, name+": the first backup remains", f.hasSnapshot(span{0, 5}) && f.has(0), true)
	}
}

// outageFS fails to open files for reading, as a network drive does with EIO after a timeout; see the
// option "soft" in nfs(5).
type outageFS struct {
	vfs.FS
	prefix string // of the paths that fail; empty for none
}

func (o *outageFS) OpenFile(name string, flag int) (vfs.File, error) {
	f, err := o.FS.OpenFile(name, flag)
	if err == nil && o.prefix != "" && strings.HasPrefix(name, o.prefix) {
		f.Close()
		return nil, &fs.PathError{Op: "open", Path: name, Err: syscall.EIO}
	}
	return f, err
}

func TestScrub_APassingReadErrorDeletesNothing(t *testing.T) {
	for _, losesIndex := range []bool{false, true} {
		for _, prefix := range []string{"/backup/snapshots/00000001", "/backup/objects/"} {
			f := newPruningFixture(t, Config{})
			testkit.Must(t, f.Close())
			if losesIndex {
				testkit.Must(t, f.disk.Remove("/backup/index"))
			}
			f.open()
			outage := &outageFS{FS: f.disk, prefix: prefix}
			f.fs = outage
			testkit.Must(t, f.Scrub(ctx))
			outage.prefix = ""
			want(t, "snapshots that a restore can read", f.checkSnapshots(), 2)
			f.reopen()
			want(t, "objects that are moved back", f.checkNames(), 8)
			want(t, "snapshots that are moved back", f.Usage().Snapshots, 2)
		}
	}
}

func TestReplace_KeepsTheOldBytesAsLongAsTheirBackups(t *testing.T) {
	f := newFixture(t, Config{MaxBytes: 1 << 30})
	f.backUp(span{0, 8})
	hasOriginal := func() bool {
		data, _ := f.GetSetAside(ctx, nameOf(0), 1)
		return bytes.Equal(data, f.content(0))
	}
	for i := range format.MaxSetAside {
		junk := []byte{byte(i)}
		testkit.Must(t, errors.Join(f.Replace(ctx, nameOf(0), junk), f.Replace(ctx, nameOf(0), junk)))
		want(t, "content", string(testkit.Value(f.Get(ctx, nameOf(0)))), string(junk))
	}
	wantError(t, f.Replace(ctx, nameOf(0), nil), errNoSlot)
	want(t, "bytes", f.Usage().Bytes, (9+format.MaxSetAside)*objectCost)
	for range 20 {
		f.wait(3 * day)
		f.reopen()
		testkit.Must(t, f.Prune(ctx))
	}
	f.backUpEvery(day, 30, span{0, 8})
	want(t, "the original remains while its backup does", hasOriginal(), true)
	f.backUpEvery(day, 1, span{0, 8})
	want(t, "the original remains", hasOriginal(), false)
}

func TestReplace_HoldsPruningIfMuchIsReplaced(t *testing.T) {
	f := newFixture(t, Config{})
	f.size = 1_000_000
	f.backUp(span{0, 9})
	for n := range 9 {
		testkit.Must(t, f.Replace(ctx, nameOf(n), nil))
	}
	want(t, "held", f.Usage().NeedsConfirmation(), true)
	testkit.Must(t, f.ConfirmPruning(ctx))
	want(t, "held after the confirmation", f.Usage().NeedsConfirmation(), false)
}

func FuzzParseObjectFile(f *testing.F) {
	for _, suffix := range []string{"", ".1", ".01", ".9", ".1/../x", " (1)"} {
		f.Add(nameOf(1).String() + suffix)
	}
	f.Fuzz(func(t *testing.T, file string) {
		name, slot, ok := parseObjectFile(file)
		if ok && file != name.String() && (slot == 0 || file != withSlot(name.String(), slot)) {
			t.Errorf("%q is taken for slot %d of %s", file, slot, name)
		}
	})
}
