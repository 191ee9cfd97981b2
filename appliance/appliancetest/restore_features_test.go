//go:build long

package appliancetest_test

import (
	"archive/zip"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/backups/backupstest"
	"redhen/appliance/feature/backups/rebuild"
	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/health/facts"
	"redhen/appliance/health/status"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/testtier/testkit"
)

// pausedRestore is a circle that Anna has restored from a directory, which is unplugged. No file of
// Robin's is back.
type pausedRestore struct {
	*appliancetest.Env
	t     *testing.T
	box   *appliancetest.Box
	dir   backupstest.Directory
	files map[string][]byte // Robin's, by path
	// diskBytes is the room for chunks on the restored box.
	diskBytes *atomic.Int64
}

func withPausedRestore(t *testing.T, fn func(t *testing.T, r pausedRestore)) {
	appliancetest.WithWebEnv(t, testFeatures, func(t *testing.T, w *appliancetest.Env) {
		time.Sleep(30 * 365 * 24 * time.Hour) // share links need a date that boxes accept
		r := pausedRestore{Env: w, t: t, diskBytes: new(atomic.Int64), files: map[string][]byte{
			"/a": appliancetest.RandomBytes(1, 200_000), "/b": appliancetest.RandomBytes(2, 200_000), "/c": appliancetest.RandomBytes(3, 2_500_000),
		}}
		mill := appliancetest.StartBoxWithCircle(w, "mill", "Mill Lane", "Henhouse", "anna", w.Net.AddMachine())
		mill.AddAccount("robin")
		for path, data := range r.files {
			mill.MustWrite("robin", path, data)
		}
		r.dir = backupstest.AddDirectory(t, mill)
		backupstest.MustRun(t, mill)
		mill.Destroy()
		time.Sleep(time.Hour)

		r.box = backupstest.RestoreListsOntoStoppedBox(t, w, "new", r.dir, "anna")
		r.diskBytes.Store(1 << 36)
		r.box.FreeSpace = func() (int64, error) {
			return facts.DiskReserveBytes + r.diskBytes.Load() - storedChunkBytes(r.box), nil
		}
		must(t, os.Rename(r.dir.Path, r.dir.Path+".away"))
		r.box.Start()
		r.waitForPause(r.box)
		fn(t, r)
	})
}

// waitForRestoreStatus waits for a status of an unfinished restore. Meanwhile, no file may count as lost.
func waitForRestoreStatus(t *testing.T, b *appliancetest.Box, isReached func(status.Restore) bool) (report status.Report) {
	t.Helper()
	isLoss := func(f status.Fault) bool { return f.Code == status.CodeDataMissing || f.Code == status.CodeNoCopyLeft }
	testkit.Eventually(t, 5*time.Minute, 5*time.Second, func() error {
		report = testkit.Value(b.Core().Status.FreshReport(t.Context()))
		err := fmt.Errorf("%s says %q, with %+v and %+v", b.Name, report.SummaryText, report.Restore, report.Faults)
		if slices.ContainsFunc(report.Faults, isLoss) || report.SafetyVerdict == status.VerdictSafe {
			t.Fatal(err)
		}
		if report.Restore == nil || !isReached(*report.Restore) {
			return err
		}
		return nil
	})
	return report
}

func (r pausedRestore) waitForPause(b *appliancetest.Box) {
	r.t.Helper()
	waitForRestoreStatus(r.t, b, func(s status.Restore) bool { return s.IsPaused && !s.IsRepair })
}

func (r pausedRestore) plugIn() { must(r.t, os.Rename(r.dir.Path+".away", r.dir.Path)) }

// waitForRestoredFiles waits until a restore has ended without a loss.
func waitForRestoredFiles(t *testing.T, w *appliancetest.Env, b *appliancetest.Box) {
	t.Helper()
	record := func() rebuild.Record { return rebuild.Records{Vault: b.Core().Vault}.Get() }
	w.WaitUntil("the restore ends", 15*time.Minute, func() bool { return b.IsOpen() && !record().IsFetching })
	if record().LacksFiles {
		t.Fatal("the restore has lost files")
	}
}

// wantAllFiles waits for the end of the restore, and reads every file without the backup.
func (r pausedRestore) wantAllFiles() {
	r.t.Helper()
	waitForRestoredFiles(r.t, r.Env, r.box)
	must(r.t, os.RemoveAll(r.dir.Path))
	for path, want := range r.files {
		r.box.MustHaveFile("robin", path, want)
	}
}

func TestPausedRestore_SyncAppTakesNoFileForDeletedOrEmpty(t *testing.T) {
	withPausedRestore(t, func(t *testing.T, r pausedRestore) {
		robin := r.box.LoggedInBrowser("robin")
		send := func(method, path string, header ...string) pagetest.Response {
			return appliancetest.SendAsSyncClient(robin, method, path, "", header...)
		}
		for _, root := range []string{"/dav/robin", "/remote.php/dav/files/robin"} {
			send("PROPFIND", root+"/", "Depth", "1").WantStatus(http.StatusMultiStatus).WantHTML(root+"/a<", ">200000<", root+"/c<", ">2500000<")
			send("GET", root+"/a").WantStatus(http.StatusServiceUnavailable)
			send("GET", root+"/c", "Range", "bytes=2000000-").WantStatus(http.StatusServiceUnavailable)
			if head := send("HEAD", root+"/a"); head.StatusCode != http.StatusServiceUnavailable {
				head.WantStatus(http.StatusOK).WantHeader("Content-Length", "200000")
			}
		}
		etag := send("PROPFIND", "/dav/robin/a", "Depth", "0").Matches(`getetag>([^<]+)<`)
		send("MOVE", "/dav/robin/b", "Destination", "/dav/robin/moved").WantStatus(http.StatusCreated)
		r.files["/moved"] = r.files["/b"]
		delete(r.files, "/b")
		if copied := send("COPY", "/dav/robin/a", "Destination", "/dav/robin/copy"); copied.StatusCode != http.StatusServiceUnavailable {
			copied.WantStatus(http.StatusCreated)
			r.files["/copy"] = r.files["/a"]
		}
		r.waitForPause(r.box)

		r.plugIn()
		r.wantAllFiles()
		if now := send("PROPFIND", "/dav/robin/a", "Depth", "0").Matches(`getetag>([^<]+)<`); len(now) == 0 || !slices.Equal(now, etag) {
			t.Errorf("the arrival of a file has changed its ETag from %q to %q", etag, now)
		}
	})
}

func TestPausedRestore_RewindKeepsNewerContentUntilTheBackupIsBack(t *testing.T) {
	withPausedRestore(t, func(t *testing.T, r pausedRestore) {
		files := appliancetest.RewindFiles{T: t, FS: testkit.Value(r.box.OpenUserSpace(t.Context(), "robin"))}
		before := files.Sizes()
		for i, path := range []string{"/a", "/b", "/c"} {
			testkit.Value(files.Scramble(i, path))
		}
		time.Sleep(6 * time.Minute) // the box checks which files it still needs
		robin := r.box.LoggedInBrowser("robin")
		robin.Get("/rewind/robin").Click("@rewind.burst|count=3").Submit("@rewind.title")
		robin.WaitForText("/rewinding/robin", "@rewind.done").WantText("@rewind.damaged.one")
		paused := maps.Clone(before)
		paused["/a"] = int64(len("scrambled!")) // the backup may never return
		files.WantSizes("after the rewind", paused)
		r.waitForPause(r.box)

		r.plugIn()
		time.Sleep(2 * time.Minute) // the box notices the backup
		robin.Get("/rewinding/robin").Click("@rewind.rest").Submit("@rewind.title")
		robin.WaitForText("/rewinding/robin", "@rewind.done").WantNo("@rewind.damaged.one")
		files.WantSizes("after the second rewind", before)
		r.wantAllFiles()
	})
}

func TestPausedRestore_ExportAndLinkSayThatFilesAreStillToCome(t *testing.T) {
	withPausedRestore(t, func(t *testing.T, r pausedRestore) {
		robin, guest := r.box.LoggedInBrowser("robin"), r.box.NewBrowser()
		export := func() *zip.Reader {
			body := robin.Get("/me/export").WantStatus(http.StatusOK).Body
			return testkit.Value(zip.NewReader(strings.NewReader(body), int64(len(body))))
		}
		archive := export()
		if _, err := fs.Stat(archive, "Files/a"); err == nil {
			t.Error("the export has a file that is not back")
		}
		list := archive.File[len(archive.File)-1].Name
		pagetest.Want(t, string(testkit.Value(fs.ReadFile(archive, list))), "/a", "/c", "@problem.in-backup.what")

		links := shareLinksOf(r.box)
		link := testkit.Value(links.Create(t.Context(), appliancetest.MustAccountID(t, r.box, "robin"), sharelink.CreateOptions{
			Space: "robin", Path: "/a", Settings: sharelink.Settings{AllowView: true, Lifetime: sharelink.NoExpiry},
		}))
		key, _ := links.URLKey(link)
		download := guest.Get("/s/" + key).WantStatus(http.StatusOK).Matches(`href="([^"]*/get/[^"]*)"`)[0]
		guest.Get(download).WantStatus(http.StatusServiceUnavailable).WantNo(r.dir.Path)

		files := testkit.Value(r.box.OpenUserSpace(t.Context(), "robin"))
		testkit.Value(files.Move(t.Context(), "/b", "/old.jpg", space.MoveOptions{}))
		r.box.MustWrite("robin", "/new.jpg", appliancetest.PhonePhoto(1))
		guestPhoto := shareWithGuests(t, r.box, "robin", "/old.jpg")
		robin.WaitForText("/photo/robin/old.jpg", "@photo.in-backup").WantNo("@photo.blank.do")
		robin.Get("/photo/robin/new.jpg").WantStatus(http.StatusOK).WantNo("@photo.in-backup")
		guest.Get(guestPhoto).WantText("@guest.photo.unavailable").WantNo("@photo.blank.do")

		r.plugIn()
		time.Sleep(10 * time.Second)
		robin.Get("/photo/robin/old.jpg").WantNo("@photo.in-backup")
		guest.Get(guestPhoto).WantNo("@guest.photo.unavailable")
		if guest.Get(download).Body != string(r.files["/a"]) || string(testkit.Value(fs.ReadFile(export(), "Files/c"))) != string(r.files["/c"]) {
			t.Error("the link or the export returns other bytes")
		}
	})
}

func TestPausedRestore_ScrubFindsNoDamageAndGarbageIsCollected(t *testing.T) {
	withPausedRestore(t, func(t *testing.T, r pausedRestore) {
		r.files["/new"] = appliancetest.OneChunkFile()
		r.box.MustWrite("robin", "/new", r.files["/new"])
		r.box.MustWrite("robin", "/garbage", appliancetest.RandomBytes(4, 2_000_000))
		files := testkit.Value(r.box.OpenUserSpace(t.Context(), "robin"))
		for _, path := range []string{"/garbage", "/b"} {
			testkit.Value(files.Remove(t.Context(), path, space.WriteOptions{}))
		}
		delete(r.files, "/b")
		robin := r.box.LoggedInBrowser("robin")
		backupstest.ConfirmAs(robin, robin.Get("/removed/robin/all"), "@delete-permanently.button")
		if pass := testkit.Value(r.box.RaftNode().Scrub(t.Context(), nil)); pass.CorruptChunkCount+pass.UnrepairedChunkCount > 0 {
			t.Errorf("the scrub has found %+v", pass)
		}
		must(t, r.box.RaftNode().CollectGarbage(t.Context()))
		time.Sleep(5 * time.Minute) // the box checks which files it still needs
		waitForRestoreStatus(t, r.box, func(s status.Restore) bool { return s.BytesLeft == 2_700_000 })
		if usage := testkit.Value(files.Usage(t.Context())); usage.UsedBytes < 2_700_000 || usage.UsedBytes > 2_800_000 {
			t.Errorf("the quota counts %d bytes", usage.UsedBytes)
		}
		r.diskBytes.Store(4_000_000) // the rest fits only without the garbage
		r.plugIn()
		r.wantAllFiles()
	})
}

func TestPausedRestore_WaitsForRoomOnAFullDisk(t *testing.T) {
	withPausedRestore(t, func(t *testing.T, r pausedRestore) {
		r.diskBytes.Store(1_500_000)
		r.plugIn()
		time.Sleep(15 * time.Minute) // missing files would count as lost by now
		report := waitForRestoreStatus(t, r.box, func(s status.Restore) bool { return s.IsDiskFull && !s.IsPaused })
		pagetest.Want(t, report.SummaryText, "@summary.full")
		r.box.MustHaveFile("robin", "/c", r.files["/c"])
		r.diskBytes.Store(1 << 36)
		r.wantAllFiles()
	})
}

func TestPausedRestore_BoxWithoutReplicaReadsThroughTheRestoredBox(t *testing.T) {
	withPausedRestore(t, func(t *testing.T, r pausedRestore) {
		must(t, r.box.Circle().SetWantedCopies(t.Context(), "robin", 1))
		friend := r.StartBox("friend", "Friend Street", r.Net.AddMachine())
		friend.Join(r.box, "finn")
		time.Sleep(time.Minute)
		own := testkit.Value(r.box.Circle().Account("robin")).PersonalSpace
		if _, _, err := friend.RaftNode().StateHash(own); err == nil {
			t.Fatal("the friend has a replica")
		}
		r.waitForPause(friend)
		robin := friend.LoggedInBrowser("robin")
		robin.Get("/").WantText("@restore.paused.note")
		robin.Get("/get/robin/a").WantStatus(http.StatusServiceUnavailable).WantText("@problem.in-backup.what", "@problem.in-backup.do")
		appliancetest.SendAsSyncClient(robin, "PROPFIND", "/dav/robin/", "", "Depth", "1").WantHTML(">2500000<")

		r.diskBytes.Store(0) // the restored box cannot store the file either
		r.plugIn()
		friend.WaitForFile("robin", "/c", r.files["/c"], time.Minute)
		r.diskBytes.Store(1 << 36)
		r.wantAllFiles()
	})
}

// The thief knows the backup code and the key for the partner, so the circle replaces both while it
// still needs the files that they protect.
func TestBackgroundRestore_OutlastsTheTheftOfTheRestoredBox(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, testFeatures, appliancetest.Config{EnableWebUI: true, Encryption: true})
		router := w.Net.AddRouter(p2ptest.PortRestricted)
		router.SetPortMapPolicy(p2ptest.PortMapAllow)
		partner := appliancetest.StartBoxWithCircle(w, "partner", "Far Away", "Coop", "pat", router.AddMachine())
		mill := appliancetest.StartBoxWithCircle(w, "mill", "Mill Lane", "Henhouse", "anna", w.Net.AddMachine())
		files := map[string][]byte{}
		for i := range byte(40) {
			path := fmt.Sprint("/photo", i)
			files[path] = appliancetest.RandomBytes(i, 100_000)
			mill.MustWrite("anna", path, files[path])
		}
		backupstest.PairAsPartners(t, w, mill, partner, false)
		backupstest.MustRun(t, mill)
		code := testkit.Value(backupsOf(mill).Code(""))
		mill.Destroy()
		router.LimitBandwidth(100e3, 0, 16<<10)

		restored := w.StartBox("new", "Mill Lane", w.Net.AddMachine())
		backupstest.StartRestoreFromPartner(t, restored, partner, code, "anna")
		w.WaitUntil("the box runs", time.Minute, func() bool { return restored.IsOpen() && restored.Circle().IsClaimed() })
		friend := w.StartBox("friend", "Friend Street", w.Net.AddMachine())
		friend.Join(restored, "finn")
		for _, b := range []*appliancetest.Box{restored, friend} { // only one of them downloads
			waitForRestoreStatus(t, b, func(s status.Restore) bool { return s.SecondsLeft > 0 })
		}
		stolen := restored.ID()
		restored.Destroy()
		time.Sleep(time.Minute)
		must(t, friend.Circle().TakeOver(t.Context(), []string{"Mill Lane"}, "finn", appliancetest.PasswordFor("finn")))
		w.WaitUntil("the friend runs alone", 5*time.Minute, func() bool { return friend.IsOpen() && len(friend.Circle().Roster().ActiveBoxes()) == 1 })
		_, err := friend.Circle().DeclareStolen(t.Context(), string(stolen), "", "finn", appliancetest.PasswordFor("finn"))
		must(t, err)
		w.WaitUntil("the code is replaced", 5*time.Minute, func() bool { return backupsOf(friend).CodeState() == status.BackupCodeReplaced })
		if result := backupstest.MustRun(t, friend); result.UnreadableFiles > 0 {
			t.Errorf("the backup with the new code: %s", result.Description)
		}
		waitForRestoreStatus(t, friend, func(s status.Restore) bool { return !s.IsRepair && !s.IsPaused && s.Percent > 0 })

		router.LimitBandwidth(0, 0, 0)
		waitForRestoredFiles(t, w, friend)
		partner.Destroy()
		for path, want := range files {
			friend.MustHaveFile("anna", path, want)
		}
	})
}
