package appliancetest_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/backups/backupstest"
	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/buckets/bucketstest"
	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/feature/websites/draft"
	"redhen/appliance/files/rewind"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/media/photometa"
	"redhen/provision/statedir"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/chunk"
)

// lossEnv is a circle, usually of one box. Ada is the keeper of box.
type lossEnv struct {
	appliancetest.WebCircle
	box          *appliancetest.Box
	lost, intact []byte
}

func withLossEnv(t *testing.T, fn func(*testing.T, lossEnv)) {
	appliancetest.WithWebCircle(t, testFeatures, []string{"ada"}, func(w appliancetest.WebCircle, boxes []*appliancetest.Box) {
		fn(w.T, newLossEnv(w, boxes[0]))
	})
}

func newLossEnv(w appliancetest.WebCircle, box *appliancetest.Box) lossEnv {
	lost := append(appliancetest.PhonePhoto(1), appliancetest.RandomBytes(1, 50_000)...)
	return lossEnv{WebCircle: w, box: box, lost: lost, intact: appliancetest.RandomBytes(2, 40_000)}
}

// loseContent removes the chunk of e.lost while the box is stopped.
func (e lossEnv) loseContent() {
	e.box.Stop()
	e.removeLostChunk(e.box)
	e.box.Start()
	e.WaitSettled()
}

func (e lossEnv) removeLostChunk(b *appliancetest.Box) {
	chunks := testkit.Value(filepath.Glob(filepath.Join(b.StateDir, statedir.ChunksDir, "??", chunk.Sum(e.lost).String())))
	testkit.Must(e.T, os.Remove(chunks[0]))
}

func (e lossEnv) files() *space.FS { return testkit.Value(e.box.OpenUserSpace(e.T.Context(), "ada")) }

// timeBetweenWrites returns a time after all earlier writes and before all later ones.
func timeBetweenWrites() string {
	time.Sleep(2 * time.Second)
	defer time.Sleep(2 * time.Second)
	return time.Now().UTC().Format(time.RFC3339)
}

func TestRewind_KeepsFilesWhoseEarlierContentIsLost(t *testing.T) {
	withLossEnv(t, func(t *testing.T, e lossEnv) {
		for _, p := range []string{"/edited", "/deleted", "/recreated"} {
			e.box.MustWrite("ada", p, e.lost)
		}
		e.box.MustWrite("ada", "/other", []byte("old"))
		e.box.MustWrite("ada", "/other-deleted", []byte("old"))
		to := timeBetweenWrites()
		for _, p := range []string{"/edited", "/deleted", "/other", "/other-deleted"} {
			e.box.MustWrite("ada", p, e.intact)
		}
		for _, p := range []string{"/deleted", "/recreated", "/other-deleted"} {
			testkit.Value(e.files().Remove(t.Context(), p, space.WriteOptions{}))
		}
		time.Sleep(time.Hour) // otherwise the new file could count as a save of the deleted one
		e.box.MustWrite("ada", "/recreated", e.intact)
		e.loseContent()

		result := e.box.LoggedInBrowser("ada").Get("/rewind/ada?zone=UTC&to=" + to[:len(to)-1]).Submit("@rewind.title")
		var intact []string
		for _, info := range testkit.Value(e.files().List(t.Context(), "/")) {
			if info.Size == int64(len(e.intact)) {
				e.box.MustHaveFile("ada", info.Path, e.intact)
				intact = append(intact, info.Path)
			}
		}
		if len(intact) != 3 || !slices.Contains(intact, "/edited") || !slices.Contains(intact, "/deleted") {
			t.Fatalf("the files with the intact content are %q", intact)
		}
		result.WantText("@rewind.damaged|count=3").WantText(intact...)
		e.box.MustHaveFile("ada", "/other", []byte("old"))
		e.box.MustHaveFile("ada", "/other-deleted", []byte("old"))
	})
}

func TestRewind_KeepsWhatHasTakenTheNameOfLostContent(t *testing.T) {
	withLossEnv(t, func(t *testing.T, e lossEnv) {
		write := func(p string, content []byte) {
			testkit.Value(e.files().EnsureFolder(t.Context(), path.Dir(p)))
			e.box.MustWrite("ada", p, content)
		}
		for _, p := range []string{"/deleted/sub/a", "/renamed/b", "/set-aside/c", "/case"} {
			write(p, e.lost)
		}
		write("/intact/d", []byte("old"))
		write("/moved", []byte("old"))
		to := timeBetweenWrites()
		for _, p := range []string{"/deleted", "/set-aside", "/case", "/intact"} {
			testkit.Value(e.files().Remove(t.Context(), p, space.WriteOptions{}))
		}
		testkit.Value(e.files().Move(t.Context(), "/renamed", "/renamed.old", space.MoveOptions{}))
		time.Sleep(time.Hour) // otherwise a new file could count as a save of the deleted one
		for _, p := range []string{"/deleted/sub/a", "/renamed/b", "/set-aside/c", "/CASE", "/intact/d"} {
			write(p, e.intact)
		}
		testkit.Value(e.files().Move(t.Context(), "/moved", "/set-aside/moved", space.MoveOptions{}))
		e.loseContent()

		for _, round := range []string{"first", "second"} {
			result := e.box.LoggedInBrowser("ada").Get("/rewind/ada?zone=UTC&to=" + to[:len(to)-1]).Submit("@rewind.title")
			var kept []string
			testkit.Must(t, e.files().WalkFiles(t.Context(), "/", func(file space.Info) {
				if file.Size == int64(len(e.intact)) {
					kept = append(kept, file.Path)
				}
			}))
			if len(kept) != 4 {
				t.Fatalf("after the %s rewind, the files with the intact content are %q", round, kept)
			}
			result.WantText("@rewind.damaged|count=4")
			time.Sleep(time.Minute)
		}
		e.box.MustHaveFile("ada", "/intact/d", []byte("old"))
		e.box.MustHaveFile("ada", "/moved", []byte("old"))
	})
}

// rewind takes Ada's files back to a time, and calls progress before each batch of writes.
func (e lossEnv) rewind(ctx context.Context, to string, progress func()) error {
	sp := testkit.Value(e.box.Core().Rewind.Open(e.files().Account(), "ada"))
	request := rewind.Request{To: testkit.Value(time.Parse(time.RFC3339, to))}
	_, err := sp.Rewind(ctx, request, func(int, int) { progress() })
	return err
}

// countIntactFiles returns how many of Ada's files have the size of e.intact.
func (e lossEnv) countIntactFiles() (n int) {
	testkit.Must(e.T, e.files().WalkFiles(e.T.Context(), "/", func(file space.Info) {
		if file.Size == int64(len(e.intact)) {
			n++
		}
	}))
	return n
}

func TestRewind_KeptFolderHasItsMembersFiles(t *testing.T) {
	withLossEnv(t, func(t *testing.T, e lossEnv) {
		ctx, robin := t.Context(), appliancetest.MustAccountID(t, e.box, "robin")
		testkit.Value(e.files().EnsureFolder(ctx, "/Family/Trip"))
		e.box.MustWrite("ada", "/Family/Trip/b", e.lost)
		members := []circlestate.SpaceMember{{Account: robin, Permission: circlestate.PermissionAdd}}
		share := testkit.Value(albumsOf(e.box).ShareFolder(ctx, e.files().Account(), "/Family", members))
		to := timeBetweenWrites()
		testkit.Value(e.files().Move(ctx, "/Family/Trip", "/Family/Trip.old", space.MoveOptions{}))
		testkit.Value(e.files().EnsureFolder(ctx, "/Family/Trip/Day 1"))
		robinsView := testkit.Value(albumsOf(e.box).UserFS(robin, share.SpaceName))
		testkit.Value(robinsView.Put(ctx, "/Trip/Day 1/b", bytes.NewReader(e.intact), space.PutOptions{}))
		e.loseContent()

		testkit.Must(t, e.rewind(ctx, to, func() {}))
		if n := e.countIntactFiles(); n != 1 {
			t.Errorf("Robin's file exists %d times", n)
		}
	})
}

func TestRewind_KeepsTheIntactFileIfItIsInterrupted(t *testing.T) {
	withLossEnv(t, func(t *testing.T, e lossEnv) {
		e.box.MustWrite("ada", "/doc", e.lost)
		e.box.MustWrite("ada", "/other", []byte("old"))
		to := timeBetweenWrites()
		testkit.Value(e.files().Remove(t.Context(), "/doc", space.WriteOptions{}))
		time.Sleep(time.Hour) // otherwise the new file could count as a save of the deleted one
		e.box.MustWrite("ada", "/doc", e.intact)
		e.box.MustWrite("ada", "/other", []byte("new"))
		e.loseContent()

		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		err := e.rewind(ctx, to, func() {
			if doc, _ := e.files().Stat(ctx, "/doc"); doc.Size == int64(len(e.lost)) {
				cancel()
			}
		})
		if n := e.countIntactFiles(); err == nil || n != 1 {
			t.Errorf("the rewind has ended with %v, and the intact file exists %d times", err, n)
		}
	})
}

func TestRewind_HidesAPhotoWhoseEarlierContentIsLost(t *testing.T) {
	withLossEnv(t, func(t *testing.T, e lossEnv) {
		setVisibility := func(value []byte) {
			props := map[string][]byte{photometa.VisibilityProp: value}
			testkit.Value(e.files().SetProps(t.Context(), "/a.jpg", props, space.WriteOptions{}))
		}
		e.box.MustWrite("ada", "/a.jpg", e.lost)
		setVisibility(photometa.Hidden.Value())
		to := timeBetweenWrites()
		setVisibility(nil)
		e.box.MustWrite("ada", "/a.jpg", e.intact)
		e.loseContent()

		testkit.Must(t, e.rewind(t.Context(), to, func() {}))
		e.box.MustHaveFile("ada", "/a.jpg", e.intact)
		if photo := testkit.Value(e.files().Stat(t.Context(), "/a.jpg")); !photo.IsWithheld() {
			t.Error("the photo is visible")
		}
	})
}

func TestRewind_DoesNotShareNewerContentInPlaceOfLostContent(t *testing.T) {
	withLossEnv(t, func(t *testing.T, e lossEnv) {
		ctx, ada := t.Context(), newSharer(t, e.box, "ada")
		ada.folder("/Family", newSharer(t, e.box, "robin").as(circlestate.PermissionView))
		e.box.MustWrite("ada", "/Family/deleted", e.lost)
		e.box.MustWrite("ada", "/Family/moved", e.lost)
		e.box.MustWrite("ada", "/Family/other", []byte("old"))
		to := testkit.Value(time.Parse(time.RFC3339, timeBetweenWrites()))
		testkit.Value(e.files().EnsureFolder(ctx, "/Private"))
		testkit.Value(e.files().Move(ctx, "/Family/moved", "/Private/moved", space.MoveOptions{}))
		for _, p := range []string{"/Family/deleted", "/Private/moved", "/Family/other"} {
			e.box.MustWrite("ada", p, e.intact)
		}
		testkit.Value(e.files().Remove(ctx, "/Family/deleted", space.WriteOptions{}))
		testkit.Value(e.files().Remove(ctx, "/Family/other", space.WriteOptions{}))
		e.loseContent()

		sp := testkit.Value(e.box.Core().Spaces.NewRewindService().Open(ada.id, "ada"))
		request := rewind.Request{To: to, Reopen: catalog.Withdrawals{Deleted: true, Moved: true}}
		testkit.Value(sp.Rewind(ctx, request, func(int, int) {}))
		if shared := testkit.Value(e.files().List(ctx, "/Family")); len(shared) != 1 {
			t.Errorf("the shared folder has %d files, want only the one with its earlier content", len(shared))
		}
		e.box.MustHaveFile("ada", "/Family/other", []byte("old"))
		e.box.MustHaveFile("ada", "/Private/moved", e.intact)
	})
}

func TestRewind_KeepsNewerContentOutOfAFolderThatIsSharedAgain(t *testing.T) {
	withLossEnv(t, func(t *testing.T, e lossEnv) {
		ctx, ada := t.Context(), newSharer(t, e.box, "ada")
		ada.folder("/Family", newSharer(t, e.box, "robin").as(circlestate.PermissionView))
		testkit.Value(e.files().EnsureFolder(ctx, "/Family/Trip"))
		e.box.MustWrite("ada", "/Family/Trip/recreated", e.lost)
		e.box.MustWrite("ada", "/Family/moved", e.lost)
		e.box.MustWrite("ada", "/taken", []byte("old"))
		to := testkit.Value(time.Parse(time.RFC3339, timeBetweenWrites()))
		testkit.Value(e.files().Move(ctx, "/Family/Trip", "/Trip", space.MoveOptions{}))
		testkit.Value(e.files().Remove(ctx, "/Trip/recreated", space.WriteOptions{}))
		testkit.Value(e.files().Move(ctx, "/taken", "/renamed", space.MoveOptions{}))
		time.Sleep(time.Hour) // otherwise a new file could count as a save of the deleted one
		testkit.Value(e.files().Move(ctx, "/Family/moved", "/taken", space.MoveOptions{}))
		e.box.MustWrite("ada", "/Trip/recreated", e.intact)
		e.box.MustWrite("ada", "/taken", e.intact)
		e.loseContent()

		sp := testkit.Value(e.box.Core().Spaces.NewRewindService().Open(ada.id, "ada"))
		request := rewind.Request{To: to, Reopen: catalog.Withdrawals{Deleted: true, Moved: true}}
		testkit.Value(sp.Rewind(ctx, request, func(int, int) {}))
		e.box.MustHaveFile("ada", "/Trip/recreated", e.intact)
		e.box.MustHaveFile("ada", "/taken (2)", e.intact)
		e.box.MustHaveFile("ada", "/taken", []byte("old"))
	})
}

func TestRewind_KeepsNewerContentOutOfASharedFolderThatTakesItsNameBack(t *testing.T) {
	withLossEnv(t, func(t *testing.T, e lossEnv) {
		ctx, ada := t.Context(), newSharer(t, e.box, "ada")
		ada.folder("/Trip", newSharer(t, e.box, "robin").as(circlestate.PermissionView))
		e.box.MustWrite("ada", "/Trip/notes", e.lost)
		to := testkit.Value(time.Parse(time.RFC3339, timeBetweenWrites()))
		testkit.Value(e.files().Move(ctx, "/Trip", "/Old trip", space.MoveOptions{}))
		testkit.Value(e.files().EnsureFolder(ctx, "/Trip"))
		testkit.Value(e.files().Move(ctx, "/Old trip/notes", "/Trip/notes", space.MoveOptions{}))
		e.box.MustWrite("ada", "/Trip/notes", e.intact)
		e.loseContent()

		sp := testkit.Value(e.box.Core().Spaces.NewRewindService().Open(ada.id, "ada"))
		request := rewind.Request{To: to, Reopen: catalog.Withdrawals{Deleted: true, Moved: true}}
		testkit.Value(sp.Rewind(ctx, request, func(int, int) {}))
		if shared := testkit.Value(e.files().List(ctx, "/Trip")); len(shared) != 0 {
			t.Errorf("the shared folder has %s, whose earlier content is lost", shared[0].Name)
		}
		e.box.MustHaveFile("ada", "/Trip (2)/notes", e.intact)
	})
}

func TestBucketRollback_KeepsObjectsWhoseEarlierContentIsLost(t *testing.T) {
	withLossEnv(t, func(t *testing.T, e lossEnv) {
		ada := appliancetest.MustAccountID(t, e.box, "ada")
		testkit.Value(bucketsOf(e.box).Create(t.Context(), ada, "eggs", true))
		s3 := func() bucketstest.Client {
			return bucketstest.Client{T: t, Box: e.box, Key: bucket.Key{Account: ada}, From: "127.0.0.1"}.WithKey(bucket.KeyOptions{Bucket: "eggs"})
		}
		s3().Expect("200", "PUT /eggs/a", string(e.lost))
		s3().Expect("200", "PUT /eggs/b", "earlier")
		to := timeBetweenWrites()
		s3().Expect("200", "PUT /eggs/a", string(e.intact)+"intact")
		s3().Expect("200", "PUT /eggs/b", "newer")
		e.loseContent()

		result := e.box.LoggedInBrowser("ada").PostForm("/buckets/eggs", "what", "rollback", "time", to)
		s3().Expect("200 intact$", "GET /eggs/a", "")
		s3().Expect("200 earlier$", "GET /eggs/b", "")
		result.WantText("@bucket.rollback.done.one", "@bucket.rollback.damaged.one|names=a")
	})
}

func TestUndoPublish_RefusesToReplaceAnIntactFileWithALostOne(t *testing.T) {
	withLossEnv(t, func(t *testing.T, e lossEnv) {
		ctx := t.Context()
		for _, content := range [][]byte{e.lost, e.intact} {
			testkit.Must(t, draft.NewPublisher(e.files()).BeginDraft(ctx))
			e.box.MustWrite("ada", site.DraftDir+"/logo.jpg", content)
			testkit.Value(draft.NewPublisher(e.files()).Publish(ctx))
		}
		e.loseContent()

		_, err := draft.NewPublisher(e.files()).UndoPublish(ctx, "")
		e.box.MustHaveFile("ada", site.PublicDir+"/logo.jpg", e.intact)
		pagetest.Want(t, space.ExplainError(err).Problem, "@problem.site-damaged.what|names=logo.jpg")

		e.box.MustWrite("ada", "/repair.jpg", e.lost)
		testkit.Value(draft.NewPublisher(e.files()).UndoPublish(ctx, ""))
		e.box.MustHaveFile("ada", site.PublicDir+"/logo.jpg", e.lost)
	})
}

func TestAlbum_AddsTheRestOfAFolderWithALostPhoto(t *testing.T) {
	withLossEnv(t, func(t *testing.T, e lossEnv) {
		const intactCount = 70 // more than one batch
		testkit.Value(e.files().EnsureFolder(t.Context(), "/trip"))
		e.box.MustWrite("ada", "/trip/0.jpg", e.lost)
		for i := range intactCount {
			e.box.MustWrite("ada", fmt.Sprintf("/trip/%d.jpg", i+1), appliancetest.PhonePhoto(i+2))
		}
		e.loseContent()

		result := e.box.LoggedInBrowser("ada").PostForm("/albums/show", "title", "Trip", "listed", "yes", "pick", "/trip")
		ada := e.files().Account()
		created := testkit.Value(albumsOf(e.box).ListForUser(ada))
		i := slices.IndexFunc(created, func(a album.Album) bool { return a.Title == "Trip" })
		files := appliancetest.RewindFiles{T: t, FS: testkit.Value(albumsOf(e.box).UserFS(ada, created[i].SpaceName))}
		if got := len(files.Sizes()); got != intactCount {
			t.Errorf("the album has %d photos, want %d", got, intactCount)
		}
		result.WantText("1 damaged file was left out: /trip/0.jpg.", "@problem.left-out.lost")
	})
}

// albumWithRobinsPhotos returns an album of Ada's, and Robin's view of it. The album has the only copies
// of Robin's photos lost.jpg and intact.jpg.
func (e lossEnv) albumWithRobinsPhotos() (album.Album, *space.FS) {
	ctx, albums := e.T.Context(), albumsOf(e.box)
	robin := appliancetest.MustAccountID(e.T, e.box, "robin")
	created := testkit.Value(albums.CreateAlbum(ctx, e.files().Account(), album.CreateOptions{Title: "Trip"}))
	e.setRobinsPermission(created, circlestate.PermissionAdd)
	view := testkit.Value(albums.UserFS(robin, created.SpaceName))
	testkit.Value(view.Put(ctx, "/lost.jpg", bytes.NewReader(e.lost), space.PutOptions{}))
	testkit.Value(view.Put(ctx, "/intact.jpg", bytes.NewReader(appliancetest.PhonePhoto(2)), space.PutOptions{}))
	return created, view
}

func (e lossEnv) setRobinsPermission(a album.Album, permission circlestate.Permission) {
	robin := circlestate.SpaceMember{Account: appliancetest.MustAccountID(e.T, e.box, "robin"), Permission: permission}
	testkit.Must(e.T, albumsOf(e.box).SetMemberPermission(e.T.Context(), e.files().Account(), a.SpaceName, robin))
}

func TestAlbum_LostPhotoDoesNotPreventTakingPhotosBack(t *testing.T) {
	withLossEnv(t, func(t *testing.T, e lossEnv) {
		trip, _ := e.albumWithRobinsPhotos()
		e.setRobinsPermission(trip, circlestate.PermissionView)
		e.loseContent()

		result := e.box.LoggedInBrowser("robin").Get("/albums/yours").Submit("@your-photos.remove.all|n=2")
		files := appliancetest.RewindFiles{T: t, FS: testkit.Value(albumsOf(e.box).UserFS(e.files().Account(), trip.SpaceName))}
		if left := files.Sizes(); len(left) > 0 {
			t.Fatalf("the album still has %v", left)
		}
		e.box.MustHaveFile("robin", "/Album uploads/intact.jpg", appliancetest.PhonePhoto(2))
		result.WantText("@your-photos.lost|names=lost.jpg")
	})
}

// wantTakeBackToWait checks that Robin's photos stay in the album until bringBack makes e.lost readable.
func (e lossEnv) wantTakeBackToWait(trip album.Album, bringBack func()) {
	t := e.T
	takeBack := func() (album.TakeBackResult, error) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		library := albumsOf(e.box).OwnLibrary(testkit.Value(e.box.OpenUserSpace(ctx, "robin")), nil)
		return library.TakeBack(ctx, trip.ID, func(space.Info) bool { return true })
	}
	files := appliancetest.RewindFiles{T: t, FS: testkit.Value(albumsOf(e.box).UserFS(e.files().Account(), trip.SpaceName))}
	for range 2 { // the first read makes the box search for lost content
		if result, err := takeBack(); !errors.Is(err, space.ErrContentUnavailable) || errors.Is(err, space.ErrContentLost) {
			t.Fatalf("taking the photos back has ended with %+v, %v", result, err)
		}
		if left := files.Sizes(); len(left) != 2 {
			t.Fatalf("the album has only %v", left)
		}
		time.Sleep(10 * time.Minute)
	}

	bringBack()
	time.Sleep(5 * time.Minute)
	if result, err := takeBack(); err != nil || len(result.LostNames) > 0 || len(files.Sizes()) > 0 {
		t.Fatalf("the last attempt has ended with %+v, %v, and has left %v", result, err, files.Sizes())
	}
	e.box.MustHaveFile("robin", "/Album uploads/lost.jpg", e.lost)
}

func TestAlbum_OnlyCopyInAnAbsentBackupIsNotTakenBack(t *testing.T) {
	withLossEnv(t, func(t *testing.T, e lossEnv) {
		trip, _ := e.albumWithRobinsPhotos()
		e.setRobinsPermission(trip, circlestate.PermissionView)
		dir := backupstest.AddDirectory(t, e.box)
		backupstest.MustRun(t, e.box)
		testkit.Must(t, os.Rename(dir.Path, dir.Path+".away"))
		e.box.Stop()
		e.removeLostChunk(e.box)
		e.box.Start()
		time.Sleep(5 * time.Minute) // the box does not settle while it waits for the backup

		e.wantTakeBackToWait(trip, func() { testkit.Must(t, os.Rename(dir.Path+".away", dir.Path)) })
	})
}

func TestAlbum_OnlyCopyAtAnOfflineHouseIsNotTakenBack(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithWebCircle(t, testFeatures, []string{"ada", "ben", "cleo"}, func(w appliancetest.WebCircle, boxes []*appliancetest.Box) {
		e := newLossEnv(w, boxes[0])
		trip, _ := e.albumWithRobinsPhotos()
		e.setRobinsPermission(trip, circlestate.PermissionView)
		w.WaitForReplication(3, 5*time.Minute)
		w.WaitSettled()
		for _, b := range boxes {
			b.Stop()
		}
		for _, b := range boxes[:2] {
			e.removeLostChunk(b)
			b.Start()
		}
		time.Sleep(5 * time.Minute)

		e.wantTakeBackToWait(trip, func() { boxes[2].Start() })
	})
}

func TestAlbum_OwnerDoesNotLearnTheNameOfALostHiddenPhoto(t *testing.T) {
	withLossEnv(t, func(t *testing.T, e lossEnv) {
		trip, view := e.albumWithRobinsPhotos()
		testkit.Value(view.Put(t.Context(), "/secret.jpg", bytes.NewReader(e.lost), space.PutOptions{}))
		whole := space.New(e.box.Core().Spaces.FullAccessConfig(circlestate.Space{ID: trip.ID}, view.Account()))
		hidden := map[string][]byte{photometa.VisibilityProp: photometa.Hidden.Value()}
		testkit.Value(whole.SetProps(t.Context(), "/secret.jpg", hidden, space.WriteOptions{}))
		e.loseContent()

		e.box.LoggedInBrowser("ada").WaitForText("/", "lost.jpg").WantNo("secret.jpg")
	})
}
