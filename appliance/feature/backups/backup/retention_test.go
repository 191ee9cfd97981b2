//go:build long

package backup

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/store"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/appliance/i18n/usererror"
	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/circlestate/circlestatetest"
)

func (b *fakeBox) sendMail(_ context.Context, user ident.AccountID, _ func(*i18n.Translator) (string, string)) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mailed = append(b.mailed, user)
	return nil
}

// addLimitedDisk adds a target that has a quota and keeps no monthly backups.
func (b *fakeBox) addLimitedDisk(maxBytes int64) (Target, string) {
	path := b.t.TempDir()
	b.Register(Disk, Driver{
		Open: func(context.Context, Target) (format.Store, func() error, error) {
			dir, err := store.Open(store.Config{Dir: path, MaxBytes: maxBytes, IsOftenAway: true, Uptime: b.cfg.Uptime})
			return dir, dir.Close, err
		},
		OpenSource: func(ctx context.Context, _ Target) (format.Source, func() error, error) {
			return new(Service).readDirectory(ctx, Target{Path: path})
		},
	})
	return b.add(Target{Kind: Disk, Name: "Blue"}), path
}

func objectFiles(path string) []string { return testkit.Value(filepath.Glob(path + "/objects/*/*")) }

func countOpened(t *testing.T, source format.Source, code format.Code) int {
	list, _ := format.List(t.Context(), source, code)
	return len(list)
}

func TestRun_SaysWhatWillNotFitBeforeSendingIt(t *testing.T) {
	b := newFakeBox(t)
	target, path := b.addLimitedDisk(500_000)
	b.write("photo", "p")
	b.mustRun(target)
	before := objectFiles(path)
	b.write("film", strings.Repeat("f", 45))
	b.write("copy of the film", strings.Repeat("f", 45))
	err := b.Run(t.Context(), target.ID)
	wantCode(t, err, string(status.CodeBackupFull))
	if size := status.FormatBytes(900_000); !strings.Contains(err.Error(), size) || !slices.Equal(objectFiles(path), before) {
		t.Errorf("the run has sent something, or does not name %s: %v", size, err)
	}
	b.write("film", "short")
	b.write("copy of the film", "short")
	b.mustRun(target)
}

func TestRun_RecommendsPruningOnlyIfItCanHelp(t *testing.T) {
	b := newFakeBox(t)
	target, _ := b.addLimitedDisk(1_200_000)
	wantAdvice := func(what string, filmSize int, want bool) {
		t.Helper()
		b.write("film", strings.Repeat("f", filmSize/2))
		b.write("sequel", strings.Repeat("s", filmSize/2))
		err := b.Run(t.Context(), target.ID)
		wantCode(t, err, string(status.CodeBackupFull))
		text := usererror.From(err).TranslateForCommand(i18n.English())
		if strings.Contains(text, "delete-old "+target.ID+" --keep-newest") != want || !strings.Contains(text, "Deleted, kept for 14 days") {
			t.Errorf("%s: %s", what, text)
		}
	}
	b.write("film", strings.Repeat("o", 30))
	b.mustRun(target)
	wantAdvice("one backup", 40, false)
	b.write("film", "n")
	b.write("sequel", "n")
	b.mustRun(target)
	wantAdvice("an earlier backup that is too small", 90, false)
	wantAdvice("an earlier backup that is large enough", 40, true)
}

func TestCanFreeSpace_OnlyWithEarlierBackupsThatMayGo(t *testing.T) {
	b := newFakeBox(t)
	target, _ := b.addLimitedDisk(1_200_000)
	wantOffer := func(what string, want bool) {
		t.Helper()
		if got := b.CanFreeSpace(target.ID); got != want {
			t.Errorf("%s: got %v, want %v", what, got, want)
		}
	}
	failToBackUp := func() {
		b.write("film", strings.Repeat("f", 45))
		b.write("sequel", strings.Repeat("s", 45))
		wantCode(t, b.Run(t.Context(), target.ID), string(status.CodeBackupFull))
		b.write("film", "f")
		b.write("sequel", "s")
	}
	b.mustRun(target)
	failToBackUp()
	wantOffer("one backup", false)
	b.mustRun(target)
	wantOffer("a target with room", false)
	failToBackUp()
	wantOffer("two backups", true)
	testkit.Must(t, b.Prune(t.Context(), target.ID, true, anna))
	wantOffer("after pruning", false)
	testkit.Value(b.ReplaceCode(t.Context(), anna))
	b.mustRun(target)
	failToBackUp()
	wantOffer("the last backup of the old code", false)
}

func TestAdd_ShowsTheBackupsThatADirectoryAlreadyHas(t *testing.T) {
	b := newFakeBox(t)
	b.write("photo", "p")
	target := b.add(Target{Kind: Directory})
	b.mustRun(target)
	testkit.Must(t, os.Remove(objectFiles(target.Path)[0]))
	last := b.mustRun(target)
	testkit.Must(t, b.Remove(t.Context(), target.ID, anna))
	target = b.add(Target{Kind: Directory, Path: target.Path})
	if r := b.report(); !r.LastBackup.Equal(last.LastBackup) || r.Bytes != last.Bytes || r.HasPassedCheck() {
		t.Errorf("after adding: %s", r.Description)
	}
	if r := b.mustRun(target); !r.DamagedAt.IsZero() || !r.RolledBackAt.IsZero() {
		t.Errorf("after the first run: %s", r.Description)
	}
}

func TestReplaceCode_RunsAtOnceAtABoxThatHasJustStarted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBox(t)
		b.mustRun(b.add(Target{Kind: Directory}))
		b.schedule()
		time.Sleep(time.Second)
		testkit.Value(b.ReplaceCode(t.Context(), anna))
		time.Sleep(10 * time.Second)
		if r := b.report(); r.NeedsOldCode {
			t.Errorf("the status is: %s", r.Description)
		}
	})
}

func TestPrune_KeepsEarlierBackupsIfTheNewestDoesNotDecrypt(t *testing.T) {
	b := newFakeBox(t)
	target, path := b.addLimitedDisk(0)
	b.write("thesis", "1")
	b.mustRun(target)
	before := objectFiles(path)
	b.write("thesis", "2")
	b.mustRun(target)
	for _, file := range slices.DeleteFunc(objectFiles(path), func(f string) bool { return slices.Contains(before, f) }) {
		junk := make([]byte, 2000)
		sum := crc32.Checksum(append([]byte(filepath.Base(file)), junk...), crc32.MakeTable(crc32.Castagnoli))
		testkit.Must(t, os.WriteFile(file, binary.BigEndian.AppendUint32(junk, sum), 0o600))
	}
	wantCode(t, b.Prune(t.Context(), target.ID, true, anna), "backup-newest-broken")
	if n := len(b.snapshots(target)); n != 2 {
		t.Errorf("%d backups are left", n)
	}
}

func TestReplaceCode_KeepsTheSavedCodesBackupThroughTwoReplacements(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, ctx := newFakeBox(t), t.Context()
		target, path := b.addLimitedDisk(0)
		photo := b.write("photo", "p")
		b.mustRun(target)
		saved := testkit.Value(b.Code(anna))
		source := testkit.Value(store.OpenReadOnly(path))
		var code format.Code
		for i := range 2 {
			code = testkit.Value(b.ReplaceCode(ctx, anna))
			b.write("photo", fmt.Sprint(i))
			b.mustRun(target)
			time.Sleep(400 * day)
			b.mustRun(target)
		}
		testkit.Must(t, b.Prune(ctx, target.ID, true, anna))
		if b.newest(target, photo); countOpened(t, source, saved) != 1 {
			t.Error("the saved code opens nothing")
		}
		testkit.Must(t, b.ConfirmCode(ctx, code.String()))
		b.mustRun(target)
		if countOpened(t, source, saved) != 0 {
			t.Error("the backup stays after the new code was saved")
		}
	})
}

func TestReplaceCode_PausesBeforeAnOlderPartnerWouldPrune(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, ctx := newFakeBox(t), t.Context()
		p, target := b.addPartner()
		b.mustRun(target)
		code := testkit.Value(b.ReplaceCode(ctx, anna))
		b.mustRun(target)
		time.Sleep(24 * day)
		b.mustRun(target)
		time.Sleep(day)
		wantCode(t, b.Run(ctx, target.ID), "backup-paused")
		p.wantCommits(t, "paused", 3)
		testkit.Must(t, b.ConfirmCode(ctx, code.String()))
		b.mustRun(target)
	})
}

func TestReplaceCode_TellsTheOtherKeepers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ben ident.AccountID = "0000000000000002"
		b, ctx := newFakeBox(t), t.Context()
		keeper := circlestate.Account{ID: ben, LoginName: "ben", KeeperKey: identtest.Key(102).Public(), PersonalSpace: 8}
		b.Node.Add(t, circlestatetest.Member{Key: identtest.Key(2), BoxName: "oak", HouseName: "Oak", Keeper: keeper})
		b.addPartner()
		old := testkit.Value(b.ReplaceCode(ctx, anna))
		if b.HasVoidSheet(ben) {
			t.Error("the vault has a new field below its format level")
		}
		report := circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{Settings: circlestate.BoxSettings{SupportedLevel: voidSheetsLevel}}}
		b.MustApply(t, report)
		b.Peer(identtest.Key(2)).MustApply(t, report)
		b.schedule()
		synctest.Wait()
		code := testkit.Value(b.ReplaceCode(ctx, anna))
		testkit.Must(t, b.ConfirmCode(ctx, code.String()))
		testkit.Must(t, b.NoteCodeSeen(ctx, ben, old))
		time.Sleep(5 * time.Minute)
		b.stop()
		if !b.HasVoidSheet(ben) || b.HasVoidSheet(anna) || !slices.Equal(b.mailed, []ident.AccountID{ben, ben}) {
			t.Errorf("void sheets: Ben %v, Anna %v; mailed %v", b.HasVoidSheet(ben), b.HasVoidSheet(anna), b.mailed)
		}
		testkit.Must(t, b.NoteCodeSeen(ctx, ben, code))
		if b.HasVoidSheet(ben) {
			t.Error("Ben is still told after he has seen the new code")
		}
	})
}

func TestReplace_LeavesEarlierBackupsReadable(t *testing.T) {
	b, ctx := newFakeBox(t), t.Context()
	target, path := b.addLimitedDisk(0)
	photo := b.write("photo", "p")
	b.mustRun(target)
	dir := testkit.Value(store.Open(store.Config{Dir: path}))
	for name := range testkit.Value(dir.Names(ctx)).All() {
		testkit.Must(t, dir.Replace(ctx, name, []byte("junk")))
	}
	testkit.Must(t, dir.Close())
	b.newest(target, photo)
}

func TestKeepWith_PausesBeforeAnOlderPartnerWouldPrune(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, ctx := newFakeBox(t), t.Context()
		p, target := b.addPartner()
		b.mustRun(target)
		kept := testkit.Value(b.Snapshots(ctx, target.ID))
		b.KeepWith(func(context.Context, Target, format.Source, format.Keys) ([]format.Snapshot, error) { return kept, nil })
		b.mustRun(target)
		time.Sleep(24 * day)
		b.mustRun(target)
		time.Sleep(day)
		wantCode(t, b.Run(ctx, target.ID), "backup-paused-for-recovery")
		p.wantCommits(t, "paused", 3)
		kept = nil
		b.mustRun(target)
	})
}
