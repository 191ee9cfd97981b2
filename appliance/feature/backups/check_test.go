//go:build long

package backups_test

import (
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/feature/backups/backupstest"
	"redhen/appliance/feature/backups/format"
	"redhen/appliance/health/status"
	"redhen/provision/testtier/testkit"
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
		if other, _ := format.TwinOfNewest(testkit.Value(dir.Snapshots())); other.Sequence != 2 {
			t.Errorf("a restore names backup %d as the twin's, want 2", other.Sequence)
		}
	})
}
