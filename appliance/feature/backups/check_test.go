//go:build long

package backups_test

import (
	"os"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/feature/backups/backupstest"
	"redhen/appliance/feature/backups/format"
	"redhen/appliance/health/status"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/storage/chunk"
)

func TestBackupCheck_RunsAtTheBoxThatHasTheDirectory(t *testing.T) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna", "bela"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, mill, oak := v.T, boxes[0], boxes[1]
		check := func() (backupapi.BackupProgress, error) {
			return appliancetest.AtSocket(t, oak, backupapi.CheckBackup.Job(), backupapi.RunBackupRequest{})(t.Context(), func(backupapi.BackupProgress) {})
		}
		mill.MustWrite("anna", "/photo", appliancetest.OneChunkFile())
		backupstest.AddDirectory(t, mill)
		v.WaitUntil("oak can read the target", 5*time.Minute, func() bool { return len(backupsOf(oak).Targets()) == 1 })
		_, err := check()
		wantRefusalCode(t, err, "backup-nothing-to-check")

		backupstest.MustRun(t, oak)
		time.Sleep(time.Minute)
		asked := time.Now().Add(-10 * time.Second)
		last, err := check()
		must(t, err)
		if b := last.Targets[0]; b.LastFullCheck.Before(asked) || !b.IsOnOwnDisk {
			t.Errorf("oak reports: %s", b.Description)
		}
	})
}

func TestBackup_RestoredTwinLeavesTheDirectoryToItsOriginal(t *testing.T) {
	appliancetest.WithWebEnv(t, testFeatures, func(t *testing.T, w *appliancetest.Env) {
		mill := appliancetest.StartBoxWithCircle(w, "mill", "Mill Lane", "Henhouse", "anna", w.Net.AddMachine())
		dir := backupstest.AddDirectory(t, mill)
		backupstest.MustRun(t, mill)
		mill.Stop()
		twin := backupstest.RestoreOntoNewBox(t, w, "twin", dir, backupstest.AsKeeper("anna"))
		w.WaitUntil("the twin has the directory", time.Minute, func() bool {
			targets := backupsOf(twin).Targets()
			return len(targets) == 1 && targets[0].Box == twin.ID() && !targets[0].History.LastBackup.IsZero()
		})
		time.Sleep(time.Second)
		if b := backupstest.MustRun(t, twin); !b.SharedAt.IsZero() || !b.RolledBackAt.IsZero() {
			t.Errorf("an ordinary restore raises a fault: %+v", b)
		}

		mill.Start()
		mill.WaitSettled()
		newest := appliancetest.OneChunkFile()
		mill.MustWrite("anna", "/newest", newest)
		backupstest.MustRun(t, mill)
		_, err := backupstest.RunAll(t, twin)
		wantRefusalCode(t, err, "backup-shared")
		if !hasBackupFault(t, mill, status.CodeBackupShared) || !hasBackupFault(t, twin, status.CodeBackupShared) {
			t.Error("a box does not report its twin")
		}
		dir.WantFiles(newest)
		if backupstest.MustRun(t, mill).IsPruningHeld {
			t.Error("a twin that has all its files holds pruning")
		}
		if other, _ := format.TwinOfNewest(testkit.Value(dir.Snapshots())); other.Sequence != 2 {
			t.Errorf("a restore names backup %d as the twin's, want 2", other.Sequence)
		}
	})
}

func TestBackup_OriginalKeepsTheBackupsThatItsTwinIsFetching(t *testing.T) {
	withDamageEnv(t, func(e damageEnv) {
		t := e.t
		photo := appliancetest.RandomBytes(200, 200_000)
		e.mill.MustWrite("anna", "/photo", photo)
		backupstest.MustRun(t, e.mill)
		e.mill.Stop()
		object := e.pathOfChunk(chunk.Sum(photo), e.dir.Path)
		twin := backupstest.RestoreListsOntoStoppedBox(t, e.w, "twin", e.dir, "anna")
		whileTwinIsFetching := func(fn func()) {
			undo := hideFiles(t, object)
			must(t, backupstest.BreakLikeALostDevice(object))
			twin.Start()
			e.w.WaitUntil("the twin has the directory", time.Minute, func() bool {
				targets := backupsOf(twin).Targets()
				return len(targets) == 1 && targets[0].Box == twin.ID() && !targets[0].History.LastBackup.IsZero()
			})
			fn()
			twin.Stop()
			must(t, os.Remove(object))
			undo()
		}
		whileTwinIsFetching(func() { time.Sleep(time.Minute) })
		e.mill.Start()
		e.mill.WaitSettled()
		backupstest.MustRun(t, e.mill)
		e.mill.Stop()

		whileTwinIsFetching(func() {
			_, err := backupstest.RunAll(t, twin)
			wantRefusalCode(t, err, "backup-shared")
		})
		e.mill.Start()
		e.mill.WaitSettled()
		if b := backupstest.MustRun(t, e.mill); !b.IsPruningHeld {
			t.Errorf("the original may delete old backups: %s", b.Description)
		}
	})
}
