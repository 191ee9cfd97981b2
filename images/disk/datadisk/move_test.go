package datadisk

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/board/disk"
	"redhen/board/disk/fscrypt"
	"redhen/images/disk/flash"
	"redhen/images/layout"
	"redhen/provision/statedir"
	"redhen/provision/statedir/clearkey"
	"redhen/provision/testtier"
)

// The copier syncs whole file systems, which is fast only in memory.
func TestMain(m *testing.M) { os.Exit(testtier.RunSimulations(m)) }

const secretText = "SECRET PHOTO" // part of the content of every file

var errPowerCut = errors.New("the power was cut")

// moveRig is a box that is about to move to a new disk.
type moveRig struct {
	t *testing.T
	Mounts
	move     Move
	key      *fscrypt.Key // nil unless the box is encrypted
	cutPower func()
	want     map[string]string // the box's files, as of its last write
	writes   int
}

func newMoveRig(t *testing.T, at Mounts, key *fscrypt.Key) *moveRig {
	r := &moveRig{t: t, Mounts: at, key: key, cutPower: func() {}, move: Move{PartitionID: "new", DiskName: "New", Box: "hen", IsEncrypted: key != nil}}
	must(t, os.Mkdir(stateDirIn(at.Source), 0o700))
	if key != nil {
		dir := filepath.Join(stateDirIn(at.Source), statedir.EncryptedDir)
		must(t, errors.Join(os.Mkdir(dir, 0o700), fscrypt.Kernel{}.Encrypt(dir, *key)))
	}
	if at.Source != at.Card {
		must(t, DiskAssignment{PartitionID: "old", DiskName: "Old", MoveComplete: true}.Write(at.Card))
	}
	must(t, r.move.Write(at.Card))
	r.serve(at.Source)
	return r
}

func newDiskToDiskRig(t *testing.T) *moveRig {
	return newMoveRig(t, Mounts{t.TempDir(), t.TempDir(), t.TempDir()}, nil)
}

func stateDirIn(dir string) string { return filepath.Join(dir, layout.DataDiskStateDir) }

// serve adds a chunk, deletes one, and changes a database without changing its size or its time.
func (r *moveRig) serve(dir string) {
	r.writes++
	data := statedir.DataDir(stateDirIn(dir))
	for _, name := range []string{"shards/1.db", "chunks/ab/abcd", fmt.Sprintf("chunks/ab/ab%02x", r.writes)} {
		if path := filepath.Join(data, name); name != "chunks/ab/abcd" || r.writes == 1 {
			must(r.t, os.MkdirAll(filepath.Dir(path), 0o700))
			must(r.t, errors.Join(os.WriteFile(path, fmt.Appendf(nil, "%s %02d", secretText, r.writes), 0o600), os.Chtimes(path, marchDate, marchDate)))
		}
	}
	must(r.t, os.RemoveAll(filepath.Join(data, fmt.Sprintf("chunks/ab/ab%02x", r.writes-1))))
	must(r.t, disk.SyncFileSystem(dir))
	r.want = snapshotDir(r.t, data)
}

// attempt runs both phases of the move. The box writes between them.
func (r *moveRig) attempt(proceed func() error) error {
	c, err := r.move.newCopier(stateDirIn(r.Source), r.Target, r.key)
	must(r.t, err)
	c.isLive, c.meter, c.proceed = true, new(Meter), proceed
	if err := c.run(); err != nil {
		return err
	}
	if r.serve(r.Source); r.key != nil {
		must(r.t, clearkey.Write(stateDirIn(r.Source), *r.key))
	}
	return r.move.complete(r.Mounts, new(Meter), proceed)
}

// boot chooses the partition with the box's data as init does, and checks that it has the last write.
// It returns "" if the box waits for the unplugged disk.
func (r *moveRig) boot(unplugged string) (dir string) {
	r.t.Helper()
	a, isOnDisk, err := ReadAssignment(r.Card)
	must(r.t, err)
	for dir = r.Card; isOnDisk; {
		if dir = map[string]string{"old": r.Source, "new": r.Target}[a.PartitionID]; dir == unplugged {
			return ""
		}
		next, err := a.Resolve(r.Card, dir)
		must(r.t, err)
		a, isOnDisk = next, next != a
	}
	r.checkIsCurrent("the box starts", dir)
	return dir
}

func (r *moveRig) checkIsCurrent(what, dir string) {
	r.t.Helper()
	_, err := unlockForCopy(stateDirIn(dir), r.key)
	must(r.t, err)
	if diff := cmp.Diff(r.want, snapshotDir(r.t, statedir.DataDir(stateDirIn(dir)))); diff != "" {
		r.t.Fatalf("%s with outdated data:\n%s", what, diff)
	}
}

// checkNoStaleState checks each disk on which another card or an older release would find a state
// directory.
func (r *moveRig) checkNoStaleState() {
	r.t.Helper()
	for _, dir := range []string{r.Source, r.Target} {
		if dir == r.Card && checkHasBoxData(dir) != nil {
			continue // init deletes the state directory on a card that names a disk
		}
		if exists(stateDirIn(dir)) {
			r.checkIsCurrent("a disk is left", dir)
		}
	}
}

// forEachPowerCut interrupts a move before its first step, then another before its second step, and
// so on. Each box then boots with either disk unplugged, and finishes the move with both.
func forEachPowerCut(t *testing.T, newRig func() *moveRig) {
	for cutAt, isDone := 1, false; !isDone; cutAt++ {
		r, steps := newRig(), 0
		err := r.attempt(func() error {
			if steps++; steps >= cutAt {
				return errPowerCut
			}
			return nil
		})
		if isDone = err == nil; !isDone && !errors.Is(err, errPowerCut) || isDone && cutAt < 20 {
			t.Fatalf("step %d: %v", cutAt, err)
		}
		r.cutPower()
		r.checkNoStaleState()
		for _, unplugged := range []string{r.Target, r.Source, "neither"} {
			if dir := r.boot(unplugged); dir != "" {
				r.serve(dir)
				r.checkNoStaleState()
			}
		}
		if _, isUnfinished := ReadMove(r.Card); isUnfinished {
			must(t, r.attempt(func() error { return nil }))
		}
		unplugged := strings.TrimPrefix(r.Source, r.Card) // the card cannot be unplugged
		if _, isUnfinished := ReadMove(r.Card); isUnfinished || r.boot(unplugged) != r.Target {
			t.Fatalf("step %d: the box does not start from the new disk alone", cutAt)
		}
		if checkHasBoxData(r.Source) == nil || clearkey.Exists(filepath.Join(r.Source, retiredStateDir)) {
			t.Fatalf("step %d: the old disk is offered to a fresh card, or has the key", cutAt)
		}
	}
}

func TestMove_SurvivesPowerCuts(t *testing.T) {
	t.Run("from a disk", func(t *testing.T) { forEachPowerCut(t, func() *moveRig { return newDiskToDiskRig(t) }) })
	t.Run("from the card", func(t *testing.T) {
		forEachPowerCut(t, func() *moveRig {
			card := t.TempDir()
			return newMoveRig(t, Mounts{card, card, t.TempDir()}, nil)
		})
	})
}

// The card dies together with the power. Until the move is committed, a fresh card must be able to
// continue with the old disk.
func TestMove_OldDiskIsAdoptableUntilCommit(t *testing.T) {
	r := newDiskToDiskRig(t)
	err := r.attempt(func() error {
		if _, namesNewDisk, _ := ReadAssignment(r.Source); namesNewDisk {
			return errPowerCut
		}
		return nil
	})
	if !errors.Is(err, errPowerCut) || !exists(stateDirIn(r.Source)) {
		t.Fatalf("the move was not interrupted before its commit: %v", err)
	}
	r.Card = t.TempDir()
	_, err = DiskAssignment{PartitionID: "old", DiskName: "Old", AdoptExisting: true}.CompleteAdoption(r.Card, r.Source)
	if must(t, err); r.boot(r.Target) != r.Source {
		t.Error("the box does not start from the old disk")
	}
}

func TestComplete_ErasesKeysOfOtherHousesFromOldDisk(t *testing.T) {
	r := newDiskToDiskRig(t)
	must(t, os.WriteFile(filepath.Join(stateDirIn(r.Source), statedir.PeerKeysFile), []byte("keys"), 0o600))
	must(t, r.attempt(func() error { return nil }))
	if exists(filepath.Join(r.Source, retiredStateDir, statedir.PeerKeysFile)) || !exists(filepath.Join(stateDirIn(r.Target), statedir.PeerKeysFile)) {
		t.Error("the keys are not on the new disk alone")
	}
}

func TestComplete_FailedCommitLeavesNoKeyOnNewDisk(t *testing.T) {
	r := newDiskToDiskRig(t)
	must(t, clearkey.Write(stateDirIn(r.Source), [32]byte{1}))
	must(t, os.MkdirAll(filepath.Join(r.Source, retiredStateDir, "in the way"), 0o700))
	if err := r.attempt(func() error { return nil }); err == nil || clearkey.Exists(filepath.Join(r.Target, partialStateDir)) || exists(filepath.Join(r.Target, verifiedMarker)) {
		t.Errorf("the new disk keeps the key or its marker after the error %v", err)
	}
}

// A copy of the card from before the move finds the new disk through the old one.
func TestResolve_ForwardsOutdatedCard(t *testing.T) {
	r := newDiskToDiskRig(t)
	backup := filepath.Join(t.TempDir(), "card")
	must(t, os.CopyFS(backup, os.DirFS(r.Card)))
	must(t, r.attempt(func() error { return nil }))
	r.serve(r.Target)
	r.Card = backup
	if r.boot(r.Target) != "" || r.boot("neither") != r.Target {
		t.Error("the box does not insist on the new disk")
	}
	if _, ok := ReadMove(backup); ok {
		t.Error("the finished move is resumed")
	}
}

func TestComplete_RejectsDiskThatLosesData(t *testing.T) {
	r := newDiskToDiskRig(t)
	victim := filepath.Join(r.Target, partialStateDir, "chunks/ab/abcd")
	err := r.move.complete(r.Mounts, new(Meter), func() error {
		if st, err := os.Stat(victim); err == nil && exists(filepath.Join(r.Target, partialStateDir, "shards/1.db")) {
			return errors.Join(os.WriteFile(victim, make([]byte, st.Size()), 0), os.Chtimes(victim, st.ModTime(), st.ModTime()))
		}
		return nil
	})
	if !errors.Is(err, errMismatch) || r.boot("neither") != r.Source {
		t.Errorf("the move returned %v", err)
	}
}

// The box is out of service only for the files that it could not copy while it ran.
func TestComplete_CopiesOnlyTheRest(t *testing.T) {
	r := newDiskToDiskRig(t)
	for i := range maxRememberedFiles + 1 {
		writeStateFiles(t, r.Source, marchDate, fmt.Sprintf("chunks/cd/cd%04x", i))
	}
	writeStateFiles(t, r.Source, marchDate, "partner-backups/from-1/objects/ab/abcd", "wipe/0", "encrypted.new/box.key")
	c, err := r.move.newCopier(stateDirIn(r.Source), r.Target, nil)
	must(t, err)
	c.isLive, c.meter, c.proceed = true, new(Meter), func() error { return os.RemoveAll(filepath.Join(c.from, "chunks/cd/cd0007")) }
	must(t, c.run())
	r.serve(r.Source)
	maps.DeleteFunc(r.want, func(name, _ string) bool {
		return strings.HasPrefix(name, "wipe") || strings.HasPrefix(name, "encrypted")
	})
	var meter Meter
	must(t, r.move.Complete(r.Mounts, &meter))
	if want := int64(2 * 2 * len(secretText+" 02")); meter.total != want || meter.done != want { // a chunk and the database, copied and verified
		t.Errorf("processed %d of %d bytes, want %d", meter.done, meter.total, want)
	}
	r.boot("neither")
}

func TestMoveFailed_NamesTheCause(t *testing.T) {
	for want, err := range map[RefusalCode]error{
		CodeSourceUnreadable: &fs.PathError{Path: "/perm/redhen/chunks/ab", Err: syscall.EIO},
		CodeTargetFailing:    &fs.PathError{Path: "/perm/redhen.part/chunks/ab", Err: syscall.EIO},
		CodeTooSmall:         &fs.PathError{Path: "/new/chunks/ab", Err: syscall.ENOSPC},
		CodeLockedFolder:     errKeyMissing,
	} {
		if got := (Move{}).Failed("/perm/redhen", err).Failure; got != want {
			t.Errorf("%v: got %q, want %q", err, got, want)
		}
	}
}

func TestConvertAssignment_ResumesMoveOfOlderRelease(t *testing.T) {
	card := t.TempDir()
	a := DiskAssignment{PartitionID: "new", DiskName: "New"}
	must(t, a.Write(card))
	isMove, err := ConvertAssignment(card, a)
	_, isAssigned, _ := ReadAssignment(card)
	if got, _ := ReadMove(card); !isMove || err != nil || isAssigned || got != (Move{PartitionID: "new", DiskName: "New", IsReady: true}) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestMeter_EstimatesFromThisRunOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Meter
		m.skip(5000)
		m.expect(5000)
		if m.Write(make([]byte, 1000)); m.Progress() != (Progress{Percent: 60}) {
			t.Errorf("at first: %+v", m.Progress())
		}
		if time.Sleep(time.Hour); m.Progress() != (Progress{60, 4 * time.Hour}) {
			t.Errorf("after an hour: %+v", m.Progress())
		}
	})
}

// managerRig runs a Manager on the directories of a moveRig.
type managerRig struct {
	*moveRig
	*Manager
	isPluggedIn, isOnTrial, hasRestarted atomic.Bool
}

func startManager(t *testing.T, rig *moveRig, box string, mountErr error) *managerRig {
	r := &managerRig{moveRig: rig}
	r.Manager = &Manager{
		CardDataDir: rig.Card, StateDir: stateDirIn(rig.Source), Box: box, Logger: slog.New(slog.DiscardHandler),
		DiskKey: func(context.Context) (*fscrypt.Key, error) { return nil, nil },
		Restart: func(_ context.Context, prepare func() error) error {
			if r.isOnTrial.Load() {
				return &flash.RefusedError{}
			}
			r.hasRestarted.Store(true)
			return prepare()
		},
		mountTargetForTest: func(string) (string, func(), error) {
			if !r.isPluggedIn.Load() {
				return "", nil, ErrDiskNotFound
			}
			return rig.Target, func() {}, mountErr
		},
	}
	go r.Run(t.Context())
	return r
}

func (r *managerRig) expect(activity Activity, failure RefusalCode) {
	r.t.Helper()
	time.Sleep(time.Minute)
	if s := r.Status(); s.Activity != activity || s.Failure != failure {
		r.t.Fatalf("the status is %+v, want %q %q", s, activity, failure)
	}
}

func TestManager_WaitsForDiskAndForUpdate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startManager(t, newDiskToDiskRig(t), "hen", nil)
		r.expect(Waiting, "")
		if _, err := r.FormatAndAssign(t.Context(), "/dev/sdz", ""); !strings.Contains(refusalMessage(t, err), "busy") {
			t.Error(err)
		}
		r.isOnTrial.Store(true)
		r.isPluggedIn.Store(true)
		r.expect(Restarting, "")
		if m, _ := ReadMove(r.Card); m.IsReady || !exists(filepath.Join(r.Target, partialStateDir, "chunks/ab/abcd")) {
			t.Fatalf("during the trial, the move is %+v, or lacks a chunk", m)
		}
		r.isOnTrial.Store(false)
		r.expect(Restarting, "")
		if m, _ := ReadMove(r.Card); !m.IsReady {
			t.Errorf("after the trial, the move is %+v", m)
		}
	})
}

func TestManager_GivesUpAndRemembersWhy(t *testing.T) {
	for name, c := range map[string]struct {
		box      string
		mountErr error
		change   func(*moveRig)
		want     RefusalCode
	}{
		"failing disk":  {"hen", syscall.EIO, func(*moveRig) {}, CodeTargetFailing},
		"reset":         {"another", nil, func(*moveRig) {}, CodeChangedDuringMove},
		"encrypted":     {"hen", nil, func(r *moveRig) { writeStateFiles(t, r.Source, marchDate, "encrypted/x") }, CodeChangedDuringMove},
		"disk was used": {"hen", nil, func(r *moveRig) { writeStateFiles(t, r.Target, marchDate, "members") }, CodeChangedDuringMove},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				rig := newDiskToDiskRig(t)
				c.change(rig)
				r := startManager(t, rig, c.box, c.mountErr)
				r.isPluggedIn.Store(true)
				r.expect(Failed, c.want)
				if r.hasRestarted.Load() || exists(filepath.Join(r.Target, partialStateDir)) {
					t.Error("the move has continued")
				}
				startManager(t, rig, "hen", nil).expect(Failed, c.want)
			})
		})
	}
}

func TestManager_CancelEndsMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startManager(t, newDiskToDiskRig(t), "hen", nil)
		r.expect(Waiting, "")
		must(t, r.Cancel())
		r.isPluggedIn.Store(true)
		r.expect(Idle, "")
		startManager(t, r.moveRig, "hen", nil).expect(Idle, "")
	})
}

func TestOldDisks_ListsOnlyLeftovers(t *testing.T) {
	retired, unfinished := newDataDisk(t), newDataDisk(t)
	must(t, errors.Join(os.Mkdir(filepath.Join(retired.dataDir, retiredStateDir), 0o700), os.Mkdir(filepath.Join(unfinished.dataDir, partialStateDir), 0o700)))
	verified := newDataDisk(t) // the card died before the copy got its final name
	must(t, errors.Join(os.Mkdir(filepath.Join(verified.dataDir, partialStateDir), 0o700), os.WriteFile(filepath.Join(verified.dataDir, verifiedMarker), nil, 0o600)))
	m := newManagerWithDisks(t, map[string]fakeDisk{"sde": verified, "sda": retired, "sdb": unfinished, "sdc": newDataDisk(t).withBoxState(t, marchDate), "sdd": newSDCard(t, true)})
	if got := m.OldDisks(); len(got) != 2 || got[0].DevicePath != "/dev/sda" || got[1].DevicePath != "/dev/sdb" {
		t.Errorf("got %+v", got)
	}
	if err := m.EraseOldDisk("/dev/sdc", "sdc"); !strings.Contains(refusalMessage(t, err), "no disk") {
		t.Errorf("erasing a box's disk: %v", err)
	}
	if err := m.EraseOldDisk("/dev/sda", "sdb"); !strings.Contains(refusalMessage(t, err), "Type its name") {
		t.Errorf("erasing with another name: %v", err)
	}
}

// BenchmarkComplete measures how long a box with 50,000 chunks is out of service, apart from the
// reboots and with all inodes cached.
func BenchmarkComplete(b *testing.B) {
	card := b.TempDir()
	c := copier{from: stateDirIn(card), to: b.TempDir(), meter: new(Meter), proceed: b.Context().Err}
	for i := range 50_000 {
		path := filepath.Join(c.from, fmt.Sprintf("chunks/%02x/%064x", i%256, i))
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600)); err != nil {
			b.Fatal(err)
		}
	}
	if err := c.run(); err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		if err := c.run(); err != nil {
			b.Fatal(err)
		}
	}
}
