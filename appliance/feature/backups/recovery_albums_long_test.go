//go:build long

package backups_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/feature/backups/backupstest"
	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
)

// albumEnv is a circle of two houses with a backup disk, and an album that has one member.
type albumEnv struct {
	browseEnv
	album album.Album
}

func withAlbumEnv(t *testing.T, owner, member string, fn func(albumEnv)) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimulation(t, appliancetest.Config{EnableWebUI: true, EvictionNoticeHour: 30 * time.Millisecond})
		mill := browseEnv{w, t, appliancetest.StartBoxWithCircle(w, "mill", "Mill Lane", "Henhouse", "anna", w.Net.AddMachine())}
		w.StartBox("oak", "Oak Street", w.Net.AddMachine()).Join(mill.box, "bela")
		mill.box.AddAccount("robin")
		albums := albumsOf(mill.box)
		ownerID := mill.files(owner).Account()
		summer := testkit.Value(albums.CreateAlbum(t.Context(), ownerID, album.CreateOptions{Title: "Summer"}))
		right := circlestate.SpaceMember{Account: mill.files(member).Account(), Permission: circlestate.PermissionAdd}
		must(t, albums.SetMemberPermission(t.Context(), ownerID, summer.SpaceName, right))
		w.WaitForReplication(2, 5*time.Minute)
		backupstest.AddDirectory(t, mill.box)
		fn(albumEnv{mill, summer})
	})
}

func (e albumEnv) viewOf(login string) *space.FS {
	return testkit.Value(e.box.Space(e.t.Context(), e.files(login).Account(), e.album.SpaceName))
}

// wantInAlbum checks what a user sees in the album once the copies have had time to follow.
func (e albumEnv) wantInAlbum(login string, want ...string) {
	e.t.Helper()
	time.Sleep(3 * time.Minute)
	var got []string
	for _, info := range testkit.Value(e.viewOf(login).List(e.t.Context(), "/")) {
		got = append(got, info.Name)
	}
	if !slices.Equal(got, want) {
		e.t.Errorf("%s sees %q in the album, want %q", login, got, want)
	}
}

func (e albumEnv) recoverSpacesOfRobin() {
	e.awaitOffer("robin", backupapi.RecoveryOffered)
	time.Sleep(time.Minute)
	e.box.LoggedInBrowser("robin").PostForm("/backups/recovery")
	e.awaitOffer("robin", backupapi.RecoveryDone)
}

// Robin's album is lost. Anna has taken one of her photos out of it after the last backup.
func TestRecovery_AlbumKeepsItsCommentsAndWithdrawals(t *testing.T) {
	withAlbumEnv(t, "robin", "anna", func(e albumEnv) {
		t, ctx, albums := e.t, e.t.Context(), albumsOf(e.box)
		anna, robin := e.files("anna"), e.files("robin").Account()
		e.writePhotos("anna", "/shown", "/withdrawn")
		testkit.Value(album.CopyFiles(ctx, e.viewOf("anna"), "/", anna, "/shown.jpg"))
		others := []album.SourceFile{{FS: anna, Path: "/withdrawn.jpg"}}
		testkit.Value(albums.AddOthersPhotos(ctx, robin, e.album.SpaceName, others, func(album.SourceFile, string) {}))
		reactions := func() album.FileReactions {
			return testkit.Value(album.NewReactionStore(albums, time.Now).ForFile(ctx, anna.Account(), e.album.SpaceName, "/shown.jpg"))
		}
		must(t, reactions().AddComment(ctx, "Grandma’s last summer", time.Now()))
		must(t, reactions().SetHeart(ctx, true))
		e.backUp()
		must(t, albums.WithdrawPhotos(ctx, anna.Account(), e.album.ID, func(space.Info) bool { return true }))
		e.loseSpacesOfRobin()

		e.recoverSpacesOfRobin()
		e.wantInAlbum("robin", "shown.jpg")
		got := testkit.Value(reactions().ListReactions(ctx))
		if len(got.HeartedBy) != 1 || len(got.Comments) != 1 || got.Comments[0].AuthorID != anna.Account() {
			t.Errorf("the photo has the reactions %+v", got)
		}
	})
}

// Robin's own files are lost. Anna's album has copies of his photos, one of which he has hidden after
// the last backup.
func TestRecovery_CopiesInAlbumsFollowTheReturnedOriginals(t *testing.T) {
	withAlbumEnv(t, "anna", "robin", func(e albumEnv) {
		t, ctx := e.t, e.t.Context()
		e.writePhotos("robin", "/hidden", "/regretted", "/shown")
		testkit.Value(album.CopyFiles(ctx, e.viewOf("robin"), "/", e.files("robin"), "/hidden.jpg", "/regretted.jpg", "/shown.jpg"))
		e.backUp()
		e.setProp("robin", "/hidden.jpg", photometa.VisibilityProp, photometa.FormatVisibility(photometa.Hidden))
		e.wantInAlbum("anna", "regretted.jpg", "shown.jpg")
		e.loseSpacesOfRobin()
		must(t, e.box.RaftNode().ResetLostSpace(ctx, testkit.Value(e.box.Circle().Account("robin")).PersonalSpace))
		e.wantInAlbum("anna", "regretted.jpg", "shown.jpg")

		e.recoverSpacesOfRobin()
		e.wantInAlbum("anna", "regretted.jpg", "shown.jpg")
		testkit.Value(e.files("robin").Remove(ctx, "/regretted.jpg", space.WriteOptions{}))
		e.wantInAlbum("anna", "shown.jpg")
		for _, b := range e.Boxes() { // a box compares all copies when it starts
			b.Stop()
			b.Start()
		}
		e.wantInAlbum("anna", "shown.jpg")
	})
}

// Robin shares all photos with Anna, hides one after the last backup, and then loses his own files.
func TestRecovery_SharesNoPhotoThatWasHiddenAfterTheBackup(t *testing.T) {
	withAlbumEnv(t, "anna", "robin", func(e albumEnv) {
		t, ctx, albums := e.t, e.t.Context(), albumsOf(e.box)
		anna, robin := e.files("anna").Account(), e.files("robin").Account()
		wantSharedPhotos := func(isShared bool, names string) {
			t.Helper()
			if got := testkit.Value(albums.LibrariesFor(anna)); (len(got) > 0) != isShared {
				t.Errorf("Anna gets the libraries %+v", got)
			}
			e.box.LoggedInBrowser("anna").WantPhotoGrid("/photos?with="+string(robin), names)
		}
		e.writePhotos("robin", "/hidden", "/shown")
		must(t, albums.ShareLibrary(ctx, robin, anna, time.Time{}))
		must(t, albums.ShareLibrary(ctx, anna, robin, time.Time{}))
		e.backUp()
		e.setProp("robin", "/hidden.jpg", photometa.VisibilityProp, photometa.FormatVisibility(photometa.Hidden))
		wantSharedPhotos(true, "shown")
		e.loseSpacesOfRobin()

		e.awaitOffer("robin", backupapi.RecoveryOffered)
		time.Sleep(time.Minute)
		browser := e.box.LoggedInBrowser("robin")
		card := browser.Get("/")
		card.Submit("@recovery.button")
		e.awaitOffer("robin", backupapi.RecoveryDone)
		wantSharedPhotos(false, "")
		card.WantText("@recovery.with-hidden", "@recovery.stops-sharing")
		browser.Get("/backups/recovery").WantText("@recovery.stopped-sharing")
		if got := testkit.Value(albums.LibrariesFor(robin)); len(got) != 1 {
			t.Errorf("Robin gets the libraries %+v", got)
		}
	})
}
