//go:build long

package appliancetest_test

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/feature/backups/extract"
	"redhen/appliance/feature/backups/store"
	"redhen/appliance/feature/buckets"
	"redhen/appliance/feature/calendars"
	"redhen/appliance/feature/services"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/datakind"
)

func TestKinds_ExtractedFromBackup(t *testing.T) {
	withDatedCircle(t, []string{"anna"}, func(v webCircleEnv, boxes []*appliancetest.Box) {
		t, sam := v.t, newSampleOwner(v.t, boxes[0], "sam").createSamples()
		dir := addBackupDirectory(t, boxes[0])
		must(t, backupsOf(boxes[0]).Run(t.Context(), dir.path))
		source, err := store.OpenReadOnly(dir.path)
		must(t, err)
		list, err := dir.snapshots()
		must(t, err)
		temp := t.TempDir()
		b, err := extract.Open(t.Context(), source, list[len(list)-1], filepath.Join(temp, "state"))
		must(t, err)
		tree, contents := b.Tree(i18n.English(), buckets.ReadBackup, calendars.ReadBackup, services.ReadBackup), &strings.Builder{}
		for dirs := []string{"/sam"}; len(dirs) > 0; dirs = dirs[1:] {
			entries, err := tree.List(t.Context(), dirs[0], "")
			must(t, err)
			for _, e := range entries {
				if e.IsDir {
					dirs = append(dirs, e.Path)
					continue
				} else if e.Name == "image.tar" { // the sample has no image
					continue
				}
				for _, sidecar := range []bool{false, e.HasSidecar} {
					r, _, err := tree.Open(t.Context(), e.Path, sidecar)
					must(t, err)
					_, err = io.Copy(contents, r)
					must(t, err)
					r.Close()
				}
			}
		}
		b.Close()
		for _, k := range datakind.All() {
			got := map[bool]datakind.Effect{true: datakind.Exported, false: datakind.NotExported}[strings.Contains(contents.String(), sam.samples[k].trace)]
			if got != k.Export {
				t.Errorf("%s: %s, want %s", k.Name, got, k.Export)
			}
		}
		if left, _ := os.ReadDir(temp); len(left) > 0 {
			t.Errorf("decrypted files are left: %v", left)
		}
	})
}

func TestBackupFetch_CopiesOnlyTheUsersOwnFolder(t *testing.T) {
	withDatedCircle(t, []string{"anna"}, func(v webCircleEnv, boxes []*appliancetest.Box) {
		t, mill, ctx := v.t, boxes[0], v.t.Context()
		mill.AddAccount("sam")
		files, err := mill.OpenUserSpace(ctx, "sam")
		must(t, err)
		_, err = files.EnsureFolder(ctx, "/Documents/Tax <2025>")
		must(t, err)
		old, lost := oneChunkFile(), append(oneChunkFile(), oneChunkFile()...)
		mill.MustWrite("sam", "/Documents/Tax <2025>/return", old)
		mill.MustWrite("sam", "/Documents/Tax <2025>/lost", lost)
		mill.MustWrite("anna", "/diary", []byte("private"))
		summer, err := albumsOf(mill).CreateAlbum(ctx, files.Account(), album.CreateOptions{Title: "Summer"})
		must(t, err)
		photos, err := mill.Space(ctx, files.Account(), summer.SpaceName)
		must(t, err)
		_, err = photos.Put(ctx, "/beach.jpg", strings.NewReader("sand"), space.PutOptions{})
		must(t, err)
		dir := addBackupDirectory(t, mill)
		day := mustRunBackup(t, mill).LastCheck

		fetch := func(folder string, day time.Time, want string) string {
			t.Helper()
			b := mill.LoggedInBrowser("sam")
			b.PostForm("/backups/fetch", "folder", folder, "day", day.Local().Format("2.1.2006"))
			var f backupapi.BackupFetch
			testkit.WaitUntil(t, "the fetch ends", time.Minute, time.Second, func() bool {
				f = atSocket(t, mill, backupapi.GetBackupFetch, api.UserRequest{As: "sam"})
				return !f.IsRunning
			})
			b.Get("/backups/fetch").WantStatus(200).WantText(want)
			return f.Folder
		}
		_, err = files.Remove(ctx, "/Documents", space.WriteOptions{})
		must(t, err)
		objects, _ := filepath.Glob(filepath.Join(dir.path, "objects", "*", "*"))
		for _, path := range objects {
			if info, _ := os.Stat(path); info.Size() > int64(len(lost)) && info.Size() < int64(len(lost))+1100 {
				must(t, os.Remove(path))
			}
		}
		for range 2 { // the second fetch finds its files in place
			folder := fetch(` documents\TAX  <2025>/`, day, "@fetch.missing|n=1")
			mill.MustHaveFile("sam", folder+"/return", old)
			if list, err := files.List(ctx, folder); len(list) != 1 || !strings.HasSuffix(folder, "/Documents/Tax <2025>") {
				t.Errorf("%s has %v: %v", folder, list, err)
			}
		}
		mill.MustHaveFile("sam", fetch("summer", day, "@fetch.open")+"/beach.jpg", []byte("sand"))
		fetch("diary", day, "Documents")
		fetch("../anna/diary", day, "isn’t in this backup")
		fetch("", day.AddDate(0, 0, -2), "no backup that old")
		if left, _ := filepath.Glob(filepath.Join(mill.StateDir, "shards", "*fetch*")); len(left) > 0 {
			t.Errorf("decrypted files are left: %v", left)
		}
	})
}
