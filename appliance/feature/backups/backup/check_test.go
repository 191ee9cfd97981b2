//go:build long

package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"io/fs"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"redhen/appliance/feature/backups/format"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

// slowPartner takes a second for each object that is read. Like a partner with format level 4, it cannot
// replace an object.
type slowPartner struct {
	*fakePartner
	reads atomic.Int64
}

func (p *slowPartner) Get(ctx context.Context, name format.Name) ([]byte, error) {
	select {
	case <-time.After(time.Second):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	p.reads.Add(1)
	return p.fakePartner.Get(ctx, name)
}

func (p *slowPartner) connectTo(b *fakeBox) {
	b.connect(p.fakePartner)
	driver := b.drivers[Partner]
	driver.Open = func(context.Context, Target) (format.Store, func() error, error) {
		return p, func() error { return nil }, nil
	}
	b.Register(Partner, driver)
}

func (b *fakeBox) addSlowPartner() (*slowPartner, Target) {
	fake, target := b.addPartner()
	p := &slowPartner{fakePartner: fake}
	p.connectTo(b)
	return p, target
}

// spoil makes all objects of a chunk undecryptable.
func (p *fakePartner) spoil(b *fakeBox, h chunk.Hash) {
	for _, name := range objectsOf(b.t.Context(), p, testkit.Value(b.keys()).Keys, h) {
		p.with(func() { p.objects[name][30]++ })
	}
}

func (b *fakeBox) report() status.Backup { return b.Report(nil)[0] }

func TestCheck_RunsMonthlyAndASampleDoesNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBox(t)
		b.raiseLevel()
		p, target := b.addPartner()
		b.writeMany(sampleSize)
		if r := b.mustRun(target); r.LastCheck.IsZero() || !r.LastFullCheck.IsZero() || saysChecked(r) {
			t.Fatalf("after a sample: %s", r.Description)
		}
		// Each step lets the box run for an hour, after it was off.
		runAfter := func(off time.Duration) time.Time {
			b.restart()
			time.Sleep(off)
			b.connect(p)
			b.schedule()
			time.Sleep(time.Hour)
			return b.report().LastFullCheck
		}
		first := runAfter(day)
		if first.IsZero() || !saysChecked(b.report()) {
			t.Fatalf("after a day: %s", b.report().Description)
		}
		if !runAfter(28 * day).Equal(first) {
			t.Error("a check ran before the month had passed")
		}
		if runAfter(2 * day).Equal(first) {
			t.Error("no check ran after a month")
		}
	})
}

func TestCheck_PausesForABackupAndResumesAfterARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const files = 400
		b := newFakeBox(t)
		b.raiseLevel()
		p, target := b.addSlowPartner()
		b.writeMany(files)
		checked := b.mustRun(target).LastBackup
		b.schedule()
		testkit.Must(t, b.StartCheck(t.Context(), target.ID))
		testkit.WaitUntil(t, "the check makes progress", time.Minute, time.Second, func() bool { return b.report().CheckedPercent > 0 })
		early := b.report()
		if !early.IsChecking || early.IsRunning {
			t.Fatalf("during the check: %s", early.Description)
		}
		if r := b.mustRun(target); !r.IsCheckUnfinished {
			t.Fatalf("the backup has waited for the check: %s", r.Description)
		}
		testkit.WaitUntil(t, "the check continues", 2*time.Minute, time.Second, func() bool { return b.report().CheckedPercent > 70 })
		b.restart()
		p.connectTo(b)
		if r := b.report(); r.CheckedPercent <= early.CheckedPercent || !r.LastFullCheck.IsZero() {
			t.Fatalf("after the restart: %s", r.Description)
		}
		p.reads.Store(0)
		b.schedule()
		time.Sleep(time.Hour)
		if r := b.report(); !r.CheckedBackup.Equal(checked) || r.IsCheckUnfinished || p.reads.Load() >= files {
			t.Errorf("after %d more reads: %s", p.reads.Load(), r.Description)
		}
	})
}

func TestCheck_PausesForADownloadUnlessAKeeperHasAsked(t *testing.T) {
	for _, isAsked := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			b := newFakeBox(t)
			b.raiseLevel()
			_, target := b.addSlowPartner()
			photo := b.write("photo", "p")
			b.writeMany(400)
			b.mustRun(target)
			time.Sleep(firstCheckDelay)
			b.runArchive()
			b.schedule()
			if isAsked {
				testkit.Must(t, b.StartCheck(t.Context(), target.ID))
			}
			testkit.WaitUntil(t, "the check makes progress", time.Hour, time.Second, func() bool { return b.report().CheckedPercent > 0 })
			for range 90 {
				testkit.Must(t, b.fetch(photo, false))
				time.Sleep(20 * time.Second)
			}
			if r := b.report(); r.IsCheckUnfinished == isAsked {
				t.Fatalf("asked=%t, after half an hour of downloads: %s", isAsked, r.Description)
			}
			time.Sleep(time.Hour)
			if r := b.report(); r.LastFullCheck.IsZero() {
				t.Errorf("asked=%t, an hour after the downloads: %s", isAsked, r.Description)
			}
		})
	}
}

func TestCheck_RemembersDamageFromBeforeARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBox(t)
		b.raiseLevel()
		p, target := b.addSlowPartner()
		chunks := b.writeMany(200)
		b.mustRun(target)
		for _, h := range chunks {
			p.spoil(b, h)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 25*time.Second)
		defer cancel()
		_ = b.Check(ctx, target.ID) // it is interrupted
		b.restart()
		p.connectTo(b)
		if r := b.report(); !r.IsDamageLeft || r.LostFiles == 0 || !r.IsCheckUnfinished {
			t.Errorf("after the restart: %s", r.Description)
		}
		wantCode(t, b.Check(t.Context(), target.ID), "backup-damaged")
		if r, paths := b.report(), b.LostPaths(target.ID, func(string) bool { return true }); r.LostFiles != len(chunks) || len(paths) != maxLostPaths {
			t.Errorf("%d paths: %s", len(paths), r.Description)
		}
	})
}

func TestCheck_NamesWhatAnOlderPartnerCannotReplace(t *testing.T) {
	b := newFakeBox(t)
	p, target := b.addPartner()
	b.write("intact", "i")
	thesis := b.write("thesis", "t")
	b.mustRun(target)
	p.spoil(b, thesis)
	wantCode(t, b.Check(t.Context(), target.ID), "backup-damaged")
	r := b.report()
	if !r.LastFullCheck.IsZero() || r.LostFiles != 1 || saysRepaired(r) {
		t.Errorf("the status is: %s", r.Description)
	}
	for maySee, want := range map[bool]string{true: "anna/thesis", false: "anna/…"} {
		if got := b.LostPaths(target.ID, func(string) bool { return maySee }); !slices.Equal(got, []string{want}) {
			t.Errorf("the lost files are %q, want %q", got, want)
		}
	}
}

func TestCheck_NoticesAHashListThatWasLostDuringAPause(t *testing.T) {
	b := newFakeBox(t)
	p, target := b.addPartner()
	piece := b.write("video", "v")
	hashes := bytes.Repeat(piece[:], manifest.MaxHashesInContent+1)
	list := chunk.Sum(hashes)
	b.chunks[list] = hashes
	b.files["video"] = manifest.Content{Size: (manifest.MaxHashesInContent + 1) * chunk.MaxSize, HashListDepth: 1, Chunks: []chunk.Hash{list}}
	b.mustRun(target)
	p.spoil(b, list)
	snapshot := b.snapshots(target)[0]
	w := &walk{
		snapshot:        snapshot,
		reader:          format.NewReader(p, snapshot.Keys),
		tempPath:        b.cfg.TempPrefix,
		onBadObject:     func(format.Name) {},
		isCheckpointDue: func(int64) bool { return false },
		state:           WalkState{Chunks: 3},
	}
	testkit.Must(t, w.run(t.Context()))
	if want := []LostFile{{"anna", "/video"}}; w.state.Damaged != 2 || !slices.Equal(w.state.Lost, want) {
		t.Errorf("the walk has found %+v", w.state)
	}
}

func TestCheck_FailsForAFileThatTheCircleCouldNotRead(t *testing.T) {
	b := newFakeBox(t)
	target := b.add(Target{Kind: Directory})
	wantCode(t, b.Check(t.Context(), target.ID), "backup-nothing-to-check")
	delete(b.chunks, b.write("broken", "b"))
	b.mustRun(target)
	wantCode(t, b.Check(t.Context(), target.ID), "backup-would-lose")
	if r := b.report(); !r.LastFullCheck.IsZero() || r.HasRecentDamage(time.Now()) || r.LostFiles != 1 {
		t.Errorf("the backup counts as checked, or the target as damaged: %s", r.Description)
	}
}

func TestFindings_StayOutOfTheVaultBelowLevelFive(t *testing.T) {
	b := newFakeBox(t)
	target := b.add(Target{Kind: Directory})
	isStored := func(field string) bool {
		raw := testkit.Value(b.cfg.Vault.Get(targetsVaultDir + "/" + target.ID))
		return json.Valid(raw) && strings.Contains(string(raw), `"`+field+`"`)
	}
	for _, isRaised := range []bool{false, true} {
		if isRaised {
			b.raiseLevel()
		}
		if r := b.mustRun(target); r.LastFullCheck.IsZero() || !r.IsOnOwnDisk {
			t.Errorf("the box that has the target reports: %s", r.Description)
		}
		for _, field := range []string{"last_full_check", "check", "recent_backups", "same_disk"} {
			if isStored(field) != isRaised {
				t.Errorf("at level %d, the vault has %s: %v", b.View().FormatLevel(), field, !isRaised)
			}
		}
	}
}

// The files follow Documentation/filesystems/proc.rst and Documentation/ABI/stable/sysfs-block of Linux.
func TestAreOnOneDisk_ComparesDisksAndNotPartitions(t *testing.T) {
	machine := fstest.MapFS{"proc/self/mountinfo": {Data: []byte(
		"20 1 8:1 / / rw - ext4 /dev/sda1 rw\n21 20 8:2 / /srv rw - ext4 /dev/sda2 rw\n22 20 8:17 / /mnt rw - ext4 /dev/sdb1 rw\n")}}
	for number, partition := range map[string]string{"8:1": "sda/sda1", "8:2": "sda/sda2", "8:17": "sdb/sdb1"} {
		disk := partition[:3]
		machine["sys/dev/block/"+number] = &fstest.MapFile{Mode: fs.ModeSymlink, Data: []byte("../../devices/block/" + partition)}
		machine["sys/block/"+disk] = &fstest.MapFile{Mode: fs.ModeSymlink, Data: []byte("../devices/block/" + disk)}
		machine["sys/devices/block/"+partition+"/partition"] = &fstest.MapFile{Data: []byte("1\n")}
		machine["sys/devices/block/"+disk+"/size"] = &fstest.MapFile{Data: []byte("1000000\n")}
	}
	if !areOnOneDisk(machine, "/var/lib/redhen", "/srv/backup") || areOnOneDisk(machine, "/var/lib/redhen", "/mnt/backup") {
		t.Error("only the directory in /srv is on the box's own disk")
	}
}

// saysChecked reports whether the description of a backup says that a check has passed.
func saysChecked(b status.Backup) bool {
	beforeTime, _, _ := strings.Cut(i18n.English().Translate("backup.state.checked", "when", "TIME"), "TIME")
	return strings.Contains(b.Description, beforeTime)
}

// saysRepaired reports whether the description of a backup says that damage was repaired.
func saysRepaired(b status.Backup) bool {
	_, afterTime, _ := strings.Cut(i18n.English().Translate("backup.state.repaired", "n", 2, "when", "TIME"), "TIME")
	return strings.Contains(b.Description, afterTime)
}
