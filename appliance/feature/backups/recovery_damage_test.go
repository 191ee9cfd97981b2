//go:build long

package backups_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/feature/backups/backupstest"
	"redhen/appliance/files/space"
	"redhen/provision/statedir"
	"redhen/provision/testtier/testkit"
)

// damageText changes a text wherever the states and the log of a stopped box have it.
func (e browseEnv) damageText(text string) {
	for _, dir := range []string{statedir.ShardsDir, statedir.RaftLogDir} {
		must(e.t, filepath.WalkDir(filepath.Join(e.box.StateDir, dir), func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			data := testkit.Value(os.ReadFile(path))
			if !bytes.Contains(data, []byte(text)) {
				return nil
			}
			return os.WriteFile(path, bytes.ReplaceAll(data, []byte(text), []byte(strings.ToUpper(text))), 0o600)
		}))
	}
}

// The card of an only box damages every copy of some records of a file list.
func TestRecovery_BringsBackWhatADamagedListHasLost(t *testing.T) {
	withBrowseEnv(t, func(e browseEnv) {
		t, ctx := e.t, e.t.Context()
		want := map[string]string{"/docs/nameless": "has lost its name", "/docs/emptied": "unreadable content", "/edited": "old", "/deleted": "old"}
		for i := range 20 {
			want[fmt.Sprint("/notes/", i)] = fmt.Sprint("note ", i)
		}
		for path, text := range want {
			e.write("robin", path, text)
		}
		dir := backupstest.AddDirectory(t, e.box)
		lastBackup := e.backUp()
		e.write("robin", "/edited", "newer work")
		want["/edited"] = "newer work"
		testkit.Value(e.files("robin").Remove(ctx, "/deleted", space.WriteOptions{}))
		delete(want, "/deleted")
		time.Sleep(time.Minute)
		e.box.Stop()
		e.damageText("nameless")
		e.damageText("unreadable content")
		e.box.Start()

		if r := e.awaitOffer("robin", backupapi.RecoveryOffered); len(r.Offers) != 1 || r.Offers[0].Files != 2 {
			t.Fatalf("Robin is offered %+v", r)
		}
		time.Sleep(time.Minute)
		e.box.LoggedInBrowser("anna").Get("/circle").WantText("@fault.list-loss.lost.in-backup")
		must(t, e.box.RaftNode().DiscardQuarantinedJournals())
		if !e.pruneAllButNewest(dir, lastBackup) {
			t.Fatal("the last backup before the damage was pruned")
		}
		e.box.LoggedInBrowser("robin").Get("/").WantText("@recovery.with-deleted").Submit("@recovery.button")
		if r := e.awaitOffer("robin", backupapi.RecoveryDone); r.Offers[0].Copied != 2 {
			t.Errorf("the result is %+v", r)
		}
		for path, text := range want {
			e.box.MustHaveFile("robin", path, []byte(text))
		}
		if _, err := e.box.TryRead(ctx, "robin", "/deleted"); err == nil || e.pruneAllButNewest(dir, lastBackup) {
			t.Errorf("the backup is still kept, or reading the deleted file gives %v", err)
		}
	})
}
