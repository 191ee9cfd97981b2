//go:build long

package appliancetest_test

import (
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/feature/backups/format"
	"redhen/appliance/health/status"
	"redhen/provision/testtier/testkit"
)

func TestBackupCheck_RunsAtTheBoxThatHasTheDirectory(t *testing.T) {
	withDatedCircle(t, []string{"anna", "bela"}, func(v webCircleEnv, boxes []*appliancetest.Box) {
		t, mill, oak := v.t, boxes[0], boxes[1]
		check := func() (backupapi.BackupProgress, error) {
			return atSocket(t, oak, backupapi.CheckBackup.Job(), backupapi.RunBackupRequest{})(t.Context(), func(backupapi.BackupProgress) {})
		}
		mill.MustWrite("anna", "/photo", oneChunkFile())
		addBackupDirectory(t, mill)
		v.WaitUntil("oak can read the target", 5*time.Minute, func() bool { return len(backupsOf(oak).Targets()) == 1 })
		_, err := check()
		wantRefusalCode(t, err, "backup-nothing-to-check")

		mustRunBackup(t, oak)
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
	withWebEnv(t, func(t *testing.T, w *appliancetest.Env) {
		mill := startBoxWithCircle(w, "mill", "Mill Lane", "Henhouse", "anna", w.Net.AddMachine())
		dir := addBackupDirectory(t, mill)
		mustRunBackup(t, mill)
		mill.Stop()
		twin := restoreOntoNewBox(t, w, "twin", dir, asKeeper("anna"))
		w.WaitUntil("the twin has the directory", time.Minute, func() bool {
			targets := backupsOf(twin).Targets()
			return len(targets) == 1 && targets[0].Box == twin.ID() && !targets[0].History.LastBackup.IsZero()
		})
		time.Sleep(time.Second)
		if b := mustRunBackup(t, twin); !b.SharedAt.IsZero() || !b.RolledBackAt.IsZero() {
			t.Errorf("an ordinary restore raises a fault: %+v", b)
		}

		mill.Start()
		mill.WaitSettled()
		newest := oneChunkFile()
		mill.MustWrite("anna", "/newest", newest)
		mustRunBackup(t, mill)
		_, err := runAllBackups(t, twin)
		wantRefusalCode(t, err, "backup-shared")
		if !hasBackupFault(t, mill, status.CodeBackupShared) || !hasBackupFault(t, twin, status.CodeBackupShared) {
			t.Error("a box does not report its twin")
		}
		dir.wantFiles(newest)
		if other, _ := format.TwinOfNewest(testkit.Value(dir.snapshots())); other.Sequence != 2 {
			t.Errorf("a restore names backup %d as the twin's, want 2", other.Sequence)
		}
	})
}
