//go:build long

package backups_test

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/circle"
	"redhen/appliance/core"
	"redhen/appliance/feature/backups/backup"
	"redhen/appliance/feature/backups/backupstest"
	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/rebuild"
	"redhen/appliance/feature/backups/usb/usbtest"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/board/disk/fscrypt"
	"redhen/board/disk/fscrypt/fscrypttest"
	"redhen/board/removable"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/roster"
	"redhen/provision/statedir"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
)

func wantRefusalCode(t *testing.T, err error, code string) {
	t.Helper()
	if e, ok := errors.AsType[*i18n.Error](err); !ok || e.Code() != code {
		t.Fatalf("the error is %v; want %s", err, code)
	}
}

// The box that makes the backup has no copy of at least one of the four keepers' spaces.
func TestRestore_FourBoxesByHeirThenAgainByKeeper(t *testing.T) {
	appliancetest.WithWebEnv(t, testFeatures, func(t *testing.T, w *appliancetest.Env) {
		mill := appliancetest.StartBoxWithCircle(w, "mill", "Mill Lane", "Henhouse", "anna", w.Net.AddMachine())
		files := map[string][]byte{"anna": appliancetest.RandomBytes(1, 2<<20+5)}
		for i, keeper := range []string{"bela", "cleo", "dora"} {
			w.StartBox("box"+keeper, keeper+" house", w.Net.AddMachine()).Join(mill, keeper)
			files[keeper] = appliancetest.RandomBytes(byte(i+2), 30_000)
		}
		w.WaitSettled()
		for _, b := range w.Boxes() {
			b.MustWrite(b.KeeperLogin, "/file", files[b.KeeperLogin])
		}
		w.WaitSettled()
		dir := backupstest.AddDirectory(t, mill)
		backupstest.MustRun(t, mill)
		stolen := w.Boxes()[1].ID()
		appliancetest.DestroyAll(w)

		request := rebuild.Request{Keeper: appliancetest.UserFor("heir"), IsHeir: true, Stolen: []string{"Bela House"}}
		request.Place.HouseName = " New Street "
		first := backupstest.RestoreOntoNewBox(t, w, "first", dir, request)
		files["heir"] = appliancetest.OneChunkFile()
		first.MustWrite("heir", "/file", files["heir"])
		if box, _ := first.Circle().Roster().Box(stolen); box.Status != roster.StatusStolen || first.BoxInfo().HouseName != "New Street" {
			t.Errorf("the stolen box is %s, and the house is %q", box.Status, first.BoxInfo().HouseName)
		}
		first.Crash()
		first.Start()
		friend := w.StartBox("friend", "Friend Street", w.Net.AddMachine())
		friend.Join(first, "finn")
		w.WaitForReplication(2, 5*time.Minute)
		for login, want := range files {
			friend.MustHaveFile(login, "/file", want)
		}
		w.WaitUntil("the theft replaces the backup code", 10*time.Minute, func() bool { return backupsOf(first).CodeState() == status.BackupCodeReplaced })
		backupstest.MustRun(t, first)
		code, err := backupsOf(first).Code("")
		must(t, err)
		appliancetest.DestroyAll(w)

		dir.Code = code.String()
		second := backupstest.RestoreOntoNewBox(t, w, "second", dir, rebuild.Request{Keeper: appliancetest.UserFor("finn")})
		for login, want := range files {
			second.MustHaveFile(login, "/file", want)
		}
		if info := second.BoxInfo(); info.Name != "friend" || info.HouseName != "Friend Street" {
			t.Errorf("the box is %s at %s; want the names of the keeper's old box", info.Name, info.HouseName)
		}
	})
}

func TestRestore_EarlierDateKeepsNewestCodeAndWarnsSyncClients(t *testing.T) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, mill := v.T, boxes[0]
		space := appliancetest.ReadCircleState(t, mill, func(v circlestate.View) ident.ShardID { a, _ := v.AccountByName("robin"); return a.PersonalSpace })
		tokenAfter := func(path string) raftnode.ReadToken {
			mill.MustWrite("robin", path, []byte(path))
			token, err := mill.RaftNode().Space(space).ReadToken(t.Context())
			must(t, err)
			return token
		}
		mill.MustWrite("robin", "/repaired", bytes.Repeat(appliancetest.OneChunkFile(), 15))
		kept, dir := tokenAfter("/old"), backupstest.AddDirectory(t, mill)
		backupstest.MustRun(t, mill)
		large := slices.DeleteFunc(testkit.Value(filepath.Glob(dir.Path+"/objects/*/*")), func(file string) bool { return testkit.Value(os.Stat(file)).Size() < 250_000 })
		must(t, os.Remove(large[0])) // the next run replaces it with the new code's key
		lost, fingerprint := tokenAfter("/new"), appliancetest.FetchDataFingerprint(t, mill)
		code, err := backupsOf(mill).ReplaceCode(t.Context(), "")
		must(t, err)
		backupstest.MustRun(t, mill)
		appliancetest.DestroyAll(v.Env)

		dir.Code = code.String()
		b := v.AddStoppedBox("new", "", v.Net.AddMachine())
		r := backupstest.NewRestoration(t, dir, b.StateDir)
		must(t, r.PrepareSnapshot(r.Backup.Snapshots[0], rebuild.Request{Keeper: circle.UserDetails{Password: appliancetest.PasswordFor("anna")}}))
		if losses, err := r.DownloadFrom(r.Backup.Source); err != nil || losses.Count > 0 {
			t.Fatalf("download: %v, with the losses %+v", err, losses)
		}
		b.Start()
		if appliancetest.FetchDataFingerprint(t, b) == fingerprint {
			t.Error("the first sync client is not told about the restore")
		}
		for i := range 5 { // takes the log past the index of the lost token
			b.MustWrite("robin", "/later", []byte{byte(i)})
		}
		if k, l := b.RaftNode().Space(space).CheckReadToken(t.Context(), kept), b.RaftNode().Space(space).CheckReadToken(t.Context(), lost); k != nil || !errors.Is(l, raftnode.ErrTokenLost) {
			t.Errorf("a token from before the backup gives %v, and a later one %v", k, l)
		}
		if now, _ := backupsOf(b).Code(""); now != code {
			t.Error("the restore has brought back a replaced backup code")
		}
	})
}

func TestRestore_OldBoxRejoinsWithItsNewerFiles(t *testing.T) {
	for name, keepers := range map[string][]string{"only box": {"anna"}, "one of two, forked": {"anna", "bela"}} {
		t.Run(name, func(t *testing.T) {
			appliancetest.WithDatedCircle(t, testFeatures, keepers, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
				t, old, newer := v.T, boxes[0], appliancetest.OneChunkFile()
				old.MustWrite("anna", "/before", []byte("before"))
				dir := backupstest.AddDirectory(t, old)
				backupstest.MustRun(t, old)
				old.MustWrite("anna", "/newer", newer)
				if len(boxes) > 1 {
					must(t, old.Circle().RenameBoxAndHouse(t.Context(), appliancetest.MustAccountID(t, old, "anna"), "Mill Lane", "attic"))
					boxes[1].Destroy()
				}
				old.Stop()
				restored := backupstest.RestoreOntoNewBox(t, v.Env, "new", dir, backupstest.AsKeeper("anna"))
				restored.MustWrite("anna", "/after", []byte("after"))
				old.Start()

				stranger := appliancetest.StartBoxWithCircle(v.Env, "other", "Elsewhere", "Ducks", "otto", v.Net.AddMachine())
				anna := old.LoggedInBrowser("anna")
				anna.PostWithPassword("/box/rejoin", "anna", "ticket", stranger.CreateTicket()).WantText("@rebuild.error.not-restored")
				stranger.Destroy()
				anna.PostForm("/box/rejoin", "ticket", restored.CreateTicket(), "password", "wrong").WantNo("@rebuild.rejoin.done")
				anna.PostWithPassword("/box/rejoin", "anna", "ticket", restored.CreateTicket()).WantText("@rebuild.rejoin.done")
				v.WaitUntil("the old box asks", time.Minute, func() bool { return len(restored.Core().Rejoin.PendingRequests()) > 0 })
				must(t, restored.Core().Rejoin.Approve(t.Context(), old.ID()))
				v.WaitUntil("the old box yields", time.Minute, func() bool { return len(old.Log.LinesContaining("merge scheduled")) > 0 })
				old.Stop()
				old.Start()
				for _, b := range []*appliancetest.Box{restored, old} {
					b.WaitForFile("anna", "/newer", newer, 5*time.Minute)
					b.WaitForFile("anna", "/after", []byte("after"), 5*time.Minute)
					b.MustHaveFile("anna", "/before", []byte("before"))
				}
			})
		})
	}
}

// faultySource calls before for each object, and fails if that does.
type faultySource struct {
	format.Source
	before func(format.Name) error
}

func (s faultySource) Get(ctx context.Context, name format.Name) ([]byte, error) {
	if err := s.before(name); err != nil {
		return nil, err
	}
	return s.Source.Get(ctx, name)
}

// withBackup runs fn after the only box of a circle has backed up the files and burnt.
func withBackup(t *testing.T, files map[string][]byte, fn func(t *testing.T, w *appliancetest.Env, dir backupstest.Directory)) {
	appliancetest.WithWebEnv(t, testFeatures, func(t *testing.T, w *appliancetest.Env) {
		mill := appliancetest.StartBoxWithCircle(w, "mill", "Mill Lane", "Henhouse", "anna", w.Net.AddMachine())
		for path, content := range files {
			mill.MustWrite("anna", path, content)
		}
		dir := backupstest.AddDirectory(t, mill)
		backupstest.MustRun(t, mill)
		appliancetest.DestroyAll(w)
		fn(t, w, dir)
	})
}

func stagedChunks(r *backupstest.Restoration) []string {
	found, _ := filepath.Glob(filepath.Join(r.StateDir, statedir.RestoreDir, statedir.ChunksDir, "*", "*"))
	return found
}

func TestRestore_SurvivesPowerCuts(t *testing.T) {
	files := map[string][]byte{"/a": appliancetest.OneChunkFile(), "/b": appliancetest.OneChunkFile(), "/c": appliancetest.OneChunkFile()}
	withBackup(t, files, func(t *testing.T, w *appliancetest.Env, dir backupstest.Directory) {
		b := w.AddStoppedBox("new", "", w.Net.AddMachine())
		r, errCut := backupstest.NewRestoration(t, dir, b.StateDir), errors.New("power cut")
		must(t, r.PrepareSnapshot(r.Backup.Newest(), backupstest.AsKeeper("anna")))
		r.Key = ident.Key{} // a box that starts meanwhile has a key of its own
		for limit := int32(0); ; limit++ {
			var reads atomic.Int32
			_, err := r.DownloadFrom(faultySource{r.Backup.Source, func(format.Name) error { return map[bool]error{true: errCut}[reads.Add(1) > limit] }})
			if err == nil {
				break
			} else if finished, finishErr := r.Finish(); !errors.Is(err, errCut) || finished || finishErr != nil || r.CheckBlank() != nil {
				t.Fatalf("after %d objects: %v; finished: %v, %v; blank: %v", limit, err, finished, finishErr, r.CheckBlank())
			}
			for _, path := range stagedChunks(r) { // no chunk has been synced
				must(t, os.WriteFile(path, make([]byte, 20_000), 0o600))
			}
		}
		staged := t.TempDir()
		must(t, os.CopyFS(staged, os.DirFS(b.StateDir)))
		moves := [][2]string{{"restore/ready", "restore/switching"}, {"restore/box.key", "box.key"}, {"restore/spare.key", "spare.key"}, {"restore/chunks", "chunks"}, {"restore/shards", "shards"}}
		for done := range len(moves) + 1 {
			must(t, errors.Join(os.RemoveAll(b.StateDir), os.CopyFS(b.StateDir, os.DirFS(staged))))
			for _, m := range moves[:done] {
				must(t, os.Rename(filepath.Join(b.StateDir, m[0]), filepath.Join(b.StateDir, m[1])))
			}
			b.Start()
			for path, want := range files {
				b.MustHaveFile("anna", path, want)
			}
			b.Stop()
		}
		wantRefusalCode(t, r.CheckBlank(), "restore-not-blank")
	})
}

func TestRestore_ResumesWithoutDownloadingAgain(t *testing.T) {
	withBackup(t, map[string][]byte{"/video": appliancetest.RandomBytes(1, 20<<20)}, func(t *testing.T, w *appliancetest.Env, dir backupstest.Directory) {
		r := backupstest.NewRestoration(t, dir, t.TempDir())
		must(t, r.PrepareSnapshot(r.Backup.Newest(), backupstest.AsKeeper("anna")))
		var reads atomic.Int32
		slow := faultySource{r.Backup.Source, func(format.Name) error {
			if time.Sleep(40 * time.Second); reads.Add(1) > 16 {
				return fs.ErrPermission
			}
			return nil
		}}
		if _, err := r.DownloadFrom(slow); !errors.Is(err, fs.ErrPermission) {
			t.Fatal(err)
		}
		have := len(stagedChunks(r))
		must(t, r.PrepareSnapshot(r.Backup.Newest(), backupstest.AsKeeper("anna")))
		reads.Store(0)
		_, err := r.DownloadFrom(faultySource{r.Backup.Source, func(name format.Name) error {
			// The small objects hold the index and the state. Their number depends on the random backup key.
			object, err := r.Backup.Source.Get(t.Context(), name)
			if len(object) >= 1<<20 {
				reads.Add(1)
			}
			return err
		}})
		if must(t, err); have < 8 || len(stagedChunks(r)) != 20 || int(reads.Load()) != 20-have {
			t.Errorf("with %d of %d chunks, the second attempt read %d chunks", have, len(stagedChunks(r)), reads.Load())
		}
	})
}

func TestRestore_ExplainsEachFailure(t *testing.T) {
	files := map[string][]byte{"/damaged": appliancetest.RandomBytes(1, 200_000), "/missing": appliancetest.RandomBytes(2, 400_000), "/intact": appliancetest.OneChunkFile(), "/small": []byte("small")}
	withBackup(t, files, func(t *testing.T, w *appliancetest.Env, dir backupstest.Directory) {
		b := w.AddStoppedBox("new", "", w.Net.AddMachine())
		r := backupstest.NewRestoration(t, dir, b.StateDir)
		newest := r.Backup.Newest()
		_, err := rebuild.OpenDir(t.Context(), dir.Path, format.NewKeys().Code())
		wantRefusalCode(t, err, "backup-wrong-code")
		wantRefusalCode(t, r.PrepareSnapshot(newest, backupstest.AsKeeper("nobody")), "restore-wrong-password")
		wantRefusalCode(t, r.PrepareSnapshot(newest, rebuild.Request{Keeper: circle.UserDetails{LoginName: "anna", Password: "forgotten"}}), "restore-wrong-password")
		wantRefusalCode(t, r.PrepareSnapshot(newest, rebuild.Request{Keeper: appliancetest.UserFor("anna"), IsHeir: true}), string(circlestate.NameTaken))
		wantRefusalCode(t, r.PrepareSnapshot(newest, rebuild.Request{Keeper: appliancetest.UserFor("anna"), Stolen: []string{"shed"}}), "restore-no-box")
		tooNew := newest
		tooNew.FormatLevel = 99
		wantRefusalCode(t, r.PrepareSnapshot(tooNew, backupstest.AsKeeper("anna")), "restore-too-new")
		small := *r
		small.FreeSpace = func() (int64, error) { return 64<<20 + 500_000, nil }
		wantRefusalCode(t, small.PrepareSnapshot(newest, backupstest.AsKeeper("anna")), "restore-no-room")

		must(t, r.PrepareSnapshot(newest, backupstest.AsKeeper("anna")))
		_, err = r.DownloadFrom(faultySource{r.Backup.Source, func(format.Name) error { return syscall.ENOSPC }})
		wantRefusalCode(t, err, "restore-disk-full")
		_, err = r.DownloadFrom(faultySource{r.Backup.Source, func(format.Name) error { return fs.ErrNotExist }})
		wantRefusalCode(t, err, "restore-other-date")
		var reads atomic.Int32
		_, err = r.DownloadFrom(faultySource{r.Backup.Source, func(format.Name) error {
			if reads.Add(1) == 5 { // the first chunk
				return errors.Join(os.Rename(dir.Path, dir.Path+".unplugged"), fs.ErrNotExist)
			}
			return nil
		}})
		wantRefusalCode(t, err, "restore-source-gone")
		must(t, os.Rename(dir.Path+".unplugged", dir.Path))

		objects, _ := filepath.Glob(filepath.Join(dir.Path, "objects", "*", "*"))
		for _, path := range objects {
			if info, _ := os.Stat(path); info.Size() > 400_000 {
				must(t, os.Remove(path))
			} else if info.Size() > 200_000 {
				must(t, os.Truncate(path, 1000))
			}
		}
		for _, path := range stagedChunks(r) {
			must(t, os.Remove(path))
		}
		losses, err := r.DownloadFrom(r.Backup.Source)
		if must(t, err); losses.Count != 2 || !slices.Equal(losses.Paths, []string{"anna/damaged", "anna/missing"}) {
			t.Errorf("the losses are %+v", losses)
		}
		b.Start()
		b.MustHaveFile("anna", "/intact", files["/intact"])
		b.MustHaveFile("anna", "/small", files["/small"])
		b.LoggedInBrowser("anna").WaitForText("/", "“missing”")
	})
}

func TestRestore_SpaceWithoutStateComesBackEmpty(t *testing.T) {
	appliancetest.WithWebEnv(t, testFeatures, func(t *testing.T, w *appliancetest.Env) {
		mill := appliancetest.StartBoxWithCircle(w, "mill", "Mill Lane", "Henhouse", "anna", w.Net.AddMachine())
		oak := w.StartBox("oak", "Oak Street", w.Net.AddMachine())
		oak.Join(mill, "bela")
		dir, id := backupstest.AddDirectory(t, mill), ident.NewShardID()
		w.WaitSettled()
		_, err := mill.RaftNode().ProposeCommand(t.Context(), circlestate.Command{CreateSpace: &circlestate.SpaceSpec{
			Space:    circlestate.Space{ID: id, Name: "far", OwnerID: appliancetest.MustAccountID(t, mill, "bela"), DesiredCopyCount: 1},
			Replicas: []placement.Replica{{ID: 1, Box: oak.ID(), Role: placement.Voter}},
		}})
		must(t, err)
		oak.Destroy()
		time.Sleep(time.Minute)
		_, _ = backupstest.RunAll(t, mill) // may report the offline space
		appliancetest.DestroyAll(w)

		b := w.AddStoppedBox("new", "", w.Net.AddMachine())
		r := backupstest.NewRestoration(t, dir, b.StateDir)
		must(t, r.PrepareSnapshot(r.Backup.Newest(), backupstest.AsKeeper("bela")))
		if losses, err := r.DownloadFrom(r.Backup.Source); err != nil || !slices.Equal(losses.Paths, []string{"far/"}) {
			t.Fatalf("the losses are %+v, %v", losses, err)
		}
		b.Start()
		b.WaitSettled()
		if _, _, err := b.RaftNode().Space(id).Write(t.Context(), appliancetest.MustAccountID(t, b, "bela"), catalog.Op{Kind: catalog.Mkdir, Name: "folder"}, 0); err != nil {
			t.Errorf("the empty space refuses a write: %v", err)
		}
	})
}

// An encrypted circle of two returns from a USB disk through the pages, on a box that restarts by itself.
func TestRestore_PagesRestoreEncryptedCircleFromUSBDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		usb, disk, photo := &usbtest.Hardware{}, t.TempDir(), appliancetest.OneChunkFile()
		w := appliancetest.New(t, featuresWithUSB(usb), appliancetest.Config{EnableWebUI: true, Encryption: true, ModifyConfig: func(b *appliancetest.Box, cfg *core.Config) {
			if b.Name == "plain" {
				cfg.Fscrypt = fscrypttest.Fake{Unsupported: fscrypt.ErrUnsupportedFileSystem}
			}
		}})
		mill := appliancetest.StartBoxWithCircle(w, "mill", "Mill Lane", "Henhouse", "anna", w.Net.AddMachine())
		mill.MustWrite("anna", "/photo", photo)
		mill.TurnLockingOn()
		dir := backupstest.Directory{T: t, Path: filepath.Join(disk, "redhen-backup", "henhouse"), Code: ""}
		_, err := backupsOf(mill).Add(t.Context(), backup.Target{Kind: backup.Directory, Path: dir.Path})
		must(t, err)
		backupstest.MustRun(t, mill)
		code, _ := backupsOf(mill).Code("")
		appliancetest.DestroyAll(w)

		open := func(b *appliancetest.Box) pagetest.Response {
			form := b.NewBrowser().Get("/").Click("@rebuild.title").WantText("@rebuild.warning", "@rebuild.source.disk|name=Holiday")
			form.Submit("@rebuild.continue", "disk", "Holiday", "backup-code", format.NewKeys().Code().String()).WantText("@backup-format.wrong-code")
			form.Submit("@rebuild.continue", "disk", "Holiday", "backup-code", "1234").WantText("@backup-format.mistyped-code")
			return form.Submit("@rebuild.continue", "disk", "Holiday", "backup-code", " "+strings.ToUpper(code.String())).WantText("@rebuild.choice|circle=Henhouse")
		}
		usb.PlugIn("Holiday", removable.ExFAT, disk)
		plain := w.StartBox("plain", "", w.Net.AddMachine())
		open(plain).Submit("@rebuild.button", "login", "anna", "password", appliancetest.PasswordFor("anna")).WantText("@rebuild.error.cannot-encrypt", "@rebuild.unencrypted")
		if staged, _ := filepath.Glob(filepath.Join(plain.StateDir, statedir.RestoreDir, "*")); len(staged) != 1 {
			t.Errorf("a box that cannot encrypt has staged %q besides its lock", staged)
		}
		plain.Destroy()

		b := w.StartBox("new", "New Street", w.Net.AddMachine())
		choice := open(b)
		choice.Submit("@rebuild.button", "login", "anna", "password", "forgotten").WantText("@rebuild.error.wrong-password|keepers=anna")
		dir.Code = code.String()
		repair := dir.BreakFileList()
		choice.Click("@rebuild.heir.link").Submit("@rebuild.button", "person", "Hanna Heir", "login", "hanna", "password", appliancetest.PasswordFor("hanna")).WantText("@rebuild.progress|circle=Henhouse")
		b.NewBrowser().PostForm("/restore", "folder", disk, "backup-code", code.String()).WantText("@rebuild.progress.text")
		b.Crash()
		must(t, fscrypttest.Fake{}.Lock(filepath.Join(b.StateDir, statedir.RestoreDir, statedir.EncryptedDir)))
		b.Start()
		b.NewBrowser().WaitForText("/", "@rebuild.progress|circle=Henhouse")
		w.WaitUntil("the box reports the pause", time.Minute, func() bool { return b.BoxInfo().Restore.IsPaused })
		repair()
		w.WaitUntil("the box is restored", 2*time.Minute, func() bool { return b.IsOpen() && b.Circle().IsClaimed() })
		b.WaitSettled()
		b.NewBrowser().Get("/restore").Find("button", "@login.button")
		b.MustHaveFile("anna", "/photo", photo)
		b.Crash()
		b.Start()
		b.WaitOpen()
		hanna := b.LoggedInBrowser("hanna")
		hanna.Get("/").WantText("@rebuild.review", "Others can also see again what you hid", "@rebuild.review.keeper")
		hanna.PostForm("/me/restored").WantNo("@rebuild.review")
		b.LoggedInBrowser("anna").Get("/").WantText("@rebuild.review")
		if targets := backupsOf(b).Targets(); len(targets) != 1 || targets[0].Kind != backup.Disk || targets[0].Box != b.ID() {
			t.Errorf("the targets are %+v; want only the disk", targets)
		}
		if archives, _ := filepath.Glob(filepath.Join(b.StateDir, "*", statedir.PreResetDirPrefix+"*")); statedir.DataDir(b.StateDir) == b.StateDir || len(archives) > 0 {
			t.Errorf("the box is not encrypted, or has archived %q", archives)
		}
	})
}

func TestRestore_CancelledDownloadIsDeleted(t *testing.T) {
	withBackup(t, map[string][]byte{"/photo": appliancetest.OneChunkFile()}, func(t *testing.T, w *appliancetest.Env, dir backupstest.Directory) {
		dir.BreakFileList()
		b := w.StartBox("new", "New Street", w.Net.AddMachine())
		wantStaged := func(when string, want bool) {
			t.Helper()
			if _, err := os.Stat(filepath.Join(b.StateDir, statedir.RestoreDir, statedir.ShardsDir)); (err == nil) != want {
				t.Fatalf("%s, staged data exists: %t", when, !want)
			}
		}
		startAndCancel := func(pause time.Duration) {
			b.NewBrowser().PostForm("/restore", "folder", dir.Path, "backup-code", dir.Code, "code", b.BoxInfo().ClaimCode).
				Submit("@rebuild.button", "login", "anna", "password", appliancetest.PasswordFor("anna")).WantText("@rebuild.progress.text")
			time.Sleep(pause)
			b.NewBrowser().PostForm("/restore/cancel", "code", b.BoxInfo().ClaimCode).WantText("@rebuild.warning")
			time.Sleep(50 * time.Minute)
			wantStaged("soon after the cancellation", true)
		}
		startAndCancel(90 * time.Minute)
		time.Sleep(11 * time.Minute)
		wantStaged("after an hour", false)
		startAndCancel(time.Second)
		b.Crash()
		b.Start()
		time.Sleep(5 * time.Second)
		wantStaged("after a restart", false)
	})
}

func TestRestore_PagesNeedTheSetupCodeAndYieldToAClaim(t *testing.T) {
	withBackup(t, nil, func(t *testing.T, w *appliancetest.Env, dir backupstest.Directory) {
		b := w.StartBox("new", "New Street", w.Net.AddMachine())
		time.Sleep(2 * time.Hour)
		browser := b.NewBrowser()
		browser.PostForm("/restore", "folder", dir.Path, "backup-code", dir.Code).WantText("@field.code").WantNo("@rebuild.login")
		choice := browser.PostForm("/restore", "folder", dir.Path, "backup-code", dir.Code, "code", b.BoxInfo().ClaimCode).WantText("@rebuild.choice|circle=Henhouse")
		browser.Get("/restore/guessed").WantNo("@rebuild.login")
		browser.PostForm("/restore/cancel").WantText("@field.code")
		b.CreateCircle("Ducks", "otto")
		choice.Submit("@rebuild.button", "login", "anna", "password", appliancetest.PasswordFor("anna")).WantNo("@rebuild.progress.text")
		b.Stop()
		b.Start()
		if name := b.Circle().Roster().Name(); name != "Ducks" {
			t.Errorf("the box is in %s", name)
		}
	})
}

func TestRestore_PagesRestoreFromPartnerAndBackUpThereAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, photo := appliancetest.New(t, testFeatures, appliancetest.Config{EnableWebUI: true, Encryption: true}), appliancetest.OneChunkFile()
		mill := appliancetest.StartBoxWithCircle(w, "mill", "Mill Lane", "Henhouse", "anna", w.Net.AddMachine())
		oak := appliancetest.StartBoxWithCircle(w, "oak", "Oak Street", "Ducks", "ben", w.Net.AddMachine())
		mill.MustWrite("anna", "/photo", photo)
		mill.TurnLockingOn()
		backupstest.PairAsPartners(t, w, mill, oak, false)
		backupstest.MustRun(t, mill)
		code, _ := backupsOf(mill).Code("")
		mill.Destroy()

		b := w.StartBox("new", "", w.Net.AddRouter(p2ptest.PortRestricted).AddMachine())
		offer, err := partnersOf(oak).OfferRestore(t.Context(), partnersOf(oak).Stored()[0].ID)
		must(t, err)
		browser := b.NewBrowser()
		browser.PostForm("/restore", "ticket", oak.CreateTicket(), "backup-code", code.String()).WantText("@backup-partner.not-restore")
		form := browser.PostForm("/restore/ticket", "ticket", offer.Link()).WantHTML(offer.Link() + "</textarea>")
		path := "/restore/" + form.Submit("@rebuild.continue", "ticket", offer.Link(), "backup-code", code.String()).Field("id")
		browser.WaitForText(path, "@joining.wait.text")
		must(t, partnersOf(oak).Approve(offer.ID(), 0))
		browser.WaitForText(path, "@rebuild.login").Submit("@rebuild.button", "login", "anna", "password", appliancetest.PasswordFor("anna"))
		w.WaitUntil("the box is restored", 5*time.Minute, func() bool { return b.IsOpen() && b.Circle().IsClaimed() })
		b.WaitSettled()
		b.MustHaveFile("anna", "/photo", photo)
		time.Sleep(time.Minute)
		b.WaitOpen()
		if backupstest.MustRun(t, b); partnersOf(oak).Stored()[0].Usage.Snapshots != 2 {
			t.Errorf("the partner stores %+v", partnersOf(oak).Stored())
		}
	})
}

// This test needs root, for a real file system that encrypts and that loses unsynced data.
func TestRestore_PowerCutOnExt4LeavesNoPlaintext(t *testing.T) {
	if !testtier.Night {
		t.Skip("needs the build tag night")
	}
	volume, diary := fscrypttest.Mount(t, 256<<20), []byte(strings.Repeat("a planted diary ", 64))
	content := append(appliancetest.RandomBytes(1, 30<<20), diary...)
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, testFeatures, appliancetest.Config{ModifyConfig: func(_ *appliancetest.Box, cfg *core.Config) { cfg.Fscrypt = nil }})
		mill := appliancetest.StartBoxWithCircle(w, "mill", "Mill Lane", "Henhouse", "anna", w.Net.AddMachine())
		mill.MustWrite("anna", "/planted-name", content)
		mill.TurnLockingOn()
		dir := backupstest.AddDirectory(t, mill)
		backupstest.MustRun(t, mill)
		mill.Destroy()
		r := backupstest.NewRestoration(t, dir, filepath.Join(volume.Dir, "state"))
		r.Fscrypt = nil
		must(t, r.PrepareSnapshot(r.Backup.Newest(), backupstest.AsKeeper("anna")))
		var reads atomic.Int32
		_, err := r.DownloadFrom(faultySource{r.Backup.Source, func(format.Name) error {
			if time.Sleep(20 * time.Second); reads.Add(1) == 25 {
				volume.CutPower()
			}
			return nil
		}})
		if volume.Remount(); err == nil {
			t.Fatal("the download has survived the power cut")
		}
		_, err = r.DownloadFrom(r.Backup.Source)
		must(t, err)
		volume.CutPower()
		volume.Remount()
		_, err = r.Finish()
		must(t, err)
		volume.CutPower()
		volume.Remount()
		b := w.AddStoppedBox("new", "", w.Net.AddMachine())
		b.StateDir = r.StateDir
		b.Start()
		b.MustHaveFile("anna", "/planted-name", content)
		b.Stop()
		if found := volume.Search(string(diary), "planted-name", dir.Code, strings.ToLower(strings.ReplaceAll(dir.Code, "-", ""))); len(found) > 0 {
			t.Errorf("the disk has %.30q", found)
		}
	})
}
