//go:build long

package backups_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/feature/backups/backupstest"
	"redhen/appliance/feature/backups/format"
	"redhen/appliance/files/space"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
)

func TestBackup_CoversSpaceOfAnotherBoxDuringWritesAndPartition(t *testing.T) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna", "bela"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, mill, oak := v.T, boxes[0], boxes[1]
		const id = ident.ShardID(0x7777)
		bela, far, near := appliancetest.MustAccountID(t, oak, "bela"), appliancetest.OneChunkFile(), appliancetest.OneChunkFile()
		record := circlestate.Space{ID: id, Name: circlestate.AlbumSpaceName(id), Title: "Far", OwnerID: bela, DesiredCopyCount: 1}
		_, err := oak.RaftNode().ProposeCommand(t.Context(), circlestate.Command{CreateSpace: &circlestate.SpaceSpec{Space: record, Replicas: []placement.Replica{{ID: 1, Box: oak.ID(), Role: placement.Voter}}}})
		must(t, err)
		v.WaitSettled()
		album, err := oak.Space(t.Context(), bela, record.Name)
		must(t, err)
		_, err = album.Put(t.Context(), "/far", strings.NewReader(string(far)), space.PutOptions{Size: int64(len(far))})
		must(t, err)

		dir := backupstest.AddDirectory(t, mill)
		other := backupstest.SignedRequest(oak, backupapi.BackupRequest{Dir: t.TempDir()})
		if _, err := backupapi.AddBackupDirectory.Do(t.Context(), mill.Operations(), socketCaller, other); err == nil {
			t.Error("the keeper of another box has added a directory")
		}
		v.WaitUntil("oak can read the target", 5*time.Minute, func() bool { return len(backupsOf(oak).Targets()) == 1 })
		var writes sync.WaitGroup
		defer writes.Wait()
		writes.Go(func() {
			for i := range 10 {
				if _, err := mill.TryWrite(t.Context(), "anna", fmt.Sprint("/", i%3), appliancetest.OneChunkFile()); err != nil {
					t.Error(err)
				}
				_ = mill.RaftNode().CollectGarbage(t.Context()) // it may have to wait for the other box
				time.Sleep(50 * time.Millisecond)
			}
		})
		backupstest.MustRun(t, oak) // which asks mill
		writes.Wait()
		if _, _, err := mill.RaftNode().StateHash(id); err == nil {
			t.Fatal("mill has a replica of the album")
		}
		dir.WantFiles(far)

		oak.Stop()
		testkit.WaitUntil(t, "mill is partitioned", 5*time.Minute, time.Second, mill.RaftNode().Partitioned)
		mill.MustWrite("anna", "/near", near)
		b := backupstest.MustRun(t, mill)
		if s := dir.WantFiles(far, near); !s.IsPartitioned || !b.IsPartitioned || b.OfflineSpaces != 1 || !hasBackupFault(t, mill, status.CodeBackupPartial) {
			t.Errorf("without oak: %s", b.Description)
		}
		oak.Start()
		v.WaitUntil("oak knows of the run", 5*time.Minute, func() bool { return backupsOf(oak).Report(nil)[0].IsPartitioned })

		mill.Stop()
		time.Sleep(20 * time.Second)
		if _, err := backupstest.RunAll(t, oak); err == nil || !strings.Contains(err.Error(), "Only mill can") {
			t.Errorf("a run for a box that is off: %v", err)
		}
	})
}

// TestKinds_Split and TestKinds_Merge cover the other events that end or replace the code.
func TestBackup_TheftReplacesTheCode(t *testing.T) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna", "bela", "cleo"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, mill, elm := v.T, boxes[0], boxes[2]
		before, after := appliancetest.OneChunkFile(), appliancetest.OneChunkFile()
		mill.MustWrite("anna", "/before", before)
		old := backupstest.AddDirectory(t, mill)
		backupstest.MustRun(t, mill)
		v.WaitSettled()
		for _, keeper := range []string{"anna", "bela"} {
			_, err := mill.Circle().DeclareStolen(t.Context(), "elm", "", keeper, appliancetest.PasswordFor(keeper))
			must(t, err)
		}
		v.WaitUntil("the status asks for the new code", 5*time.Minute, func() bool { return hasBackupFault(t, mill, status.CodeBackupCodeUnsaved) })
		dir := backupstest.Directory{T: t, Path: old.Path, Code: appliancetest.AtSocket(t, mill, backupapi.GetBackupCode, backupstest.SignedRequest(mill, backupapi.BackupRequest{})).Code}
		if _, err := dir.Snapshots(); !errors.Is(err, format.ErrWrongCode) || !backupsOf(mill).Report(nil)[0].NeedsOldCode || hasBackupFault(t, mill, status.CodeBackupCodeUnsaved) {
			t.Errorf("before the next run, the new code gives %v", err)
		}
		mill.MustWrite("anna", "/after", after)
		backupstest.MustRun(t, mill)
		if dir.WantFiles(before, after).Sequence != 2 || old.WantFiles(before).Sequence != 1 {
			t.Error("the old code must open only the backup from before the theft")
		}
		if known, _ := backupsOf(elm).Code(""); known.String() == dir.Code {
			t.Error("the stolen box knows the new code")
		}
	})
}

func TestBackup_MergePreviewSaysThatBackupsEnd(t *testing.T) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		oak := appliancetest.StartBoxWithCircle(v.Env, "oak", "Oak Street", "Ducks", "bert", v.Net.AddMachine())
		backupstest.AddDirectory(v.T, oak)
		oak.LoggedInBrowser("bert").PostForm("/circle/join", "ticket", boxes[0].CreateTicket()).WantText("@merge.left.backups")
	})
}
