//go:build !race || long

package sharing_test

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/photolib"
	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/visibility"
)

// putInAlbum writes a photo straight into an album, as a sync app or an earlier release does.
func (e *sheetEnv) putInAlbum(login string, a album.Album, path string, seed int) {
	view := testkit.Value(albumsOf(e).UserFS(ident.AccountID(e.id(login)), a.SpaceName))
	testkit.Value(view.Put(e.t.Context(), path, bytes.NewReader(testPhoto(seed)), space.PutOptions{}))
}

// wantInFolder checks the names in a folder of a user's own space. A missing folder has none.
func (e *sheetEnv) wantInFolder(login, dir string, want ...string) {
	e.t.Helper()
	list, _ := e.ownFiles(login).List(e.t.Context(), dir)
	var names []string
	for _, info := range list {
		names = append(names, info.Name)
	}
	if fmt.Sprint(names) != fmt.Sprint(want) {
		e.t.Errorf("%s of %s holds %q, want %q", dir, login, names, want)
	}
}

func (e *sheetEnv) propOf(login, path, prop string) string {
	return string(testkit.Value(e.ownFiles(login).Stat(e.t.Context(), path)).Props[prop])
}

func TestAlbumUpload_AlsoAddsToTheLibrary(t *testing.T) {
	runWithSheet(t, func(e *sheetEnv) {
		a := e.newAlbum("ada", "Trip", nil, e.member("carl", circlestate.PermissionView))
		grid, list := "/albums/"+a.SpaceName, "/files/"+a.SpaceName
		e.ada.Get(grid + "/mine").WantNo("@album.uploads.visible")
		e.ada.Upload(grid+"/add", "files", "new.jpg", string(testPhoto(7)), "menu.txt", "soup")
		e.ada.Upload(list+"?do=upload", "files", "listed.jpg", string(testPhoto(8)))
		e.ada.Get("/photos").WantHTML("new.jpg", "listed.jpg")
		e.ada.Upload(grid+"/add", "files", "known.jpg", string(testPhoto(1))) // the library has it as a.jpg
		e.LoggedInBrowser("carl").Upload(grid+"/add", "files", "refused.jpg", string(testPhoto(9)))
		e.wantInFolder("ada", "/Album uploads", "listed.jpg", "new.jpg")
		e.wantInFolder("carl", "/Album uploads")
		e.ada.Get("/photo/ada/a.jpg").Click("Trip").WantHTML("known.jpg")
		e.ada.Get("/photo/ada/b.jpg").WantNo("Trip")

		e.ada.PostForm("/photo/ada/b.jpg", "what", "hide")
		e.ada.Upload(grid+"/add", "files", "secret.jpg", string(testPhoto(2))).WantText("@problem.hidden-photo.what")

		e.send("/share?pick=/Album+uploads", "bert")
		e.ada.Upload(grid+"/add", "files", "later.jpg", string(testPhoto(10)))
		e.wantInFolder("ada", "/Album uploads (2)", "later.jpg")

		e.ada.PostForm("/photos/partner", "who", e.id("bert"), "what", "share", "folders", "all")
		for _, address := range []string{grid, grid + "/mine", list} {
			e.ada.Get(address).WantText("@album.uploads.visible|names=" + bertsName)
		}
		e.ada.PostForm("/photo/ada/Album%20uploads/new.jpg", "what", "remove")
		e.wantCarlSees(a, map[string]bool{"new.jpg": false, "listed.jpg": true, "secret.jpg": false})
	})
}

func TestAlbumUpload_AvoidsAFolderWithAsManyButOtherReaders(t *testing.T) {
	runWithSheet(t, func(e *sheetEnv) {
		a := e.newAlbum("ada", "Trip", nil)
		ctx, own := e.t.Context(), e.ownFiles("ada")
		testkit.Value(own.EnsureFolder(ctx, "/Album uploads"))
		e.send("/share?pick=/Album+uploads", "carl")
		e.ada.PostForm("/photos/partner", "who", e.id("bert"), "what", "share", "folders", "all")
		testkit.Value(own.SetProps(ctx, "/Album uploads", map[string][]byte{audience.NotInPhotosProp: []byte("1")}, space.WriteOptions{}))

		e.ada.Upload("/albums/"+a.SpaceName+"/add", "files", "new.jpg", string(testPhoto(7)))
		e.wantInFolder("ada", "/Album uploads")
		e.wantInFolder("ada", "/Album uploads (2)", "new.jpg")
	})
}

// A member of a folder may be allowed to delete the original, and keeps it when partner sharing ends.
func TestAlbumUpload_AvoidsAFolderOfWhichThePartnerIsAMember(t *testing.T) {
	runWithSheet(t, func(e *sheetEnv) {
		a := e.newAlbum("ada", "Trip", nil)
		ctx, own := e.t.Context(), e.ownFiles("ada")
		testkit.Value(own.EnsureFolder(ctx, "/Album uploads"))
		testkit.Value(own.Put(ctx, "/Album uploads/old.jpg", bytes.NewReader(testPhoto(8)), space.PutOptions{}))
		e.send("/share?pick=/Album+uploads", "bert")
		e.ada.PostForm("/photos/partner", "who", e.id("bert"), "what", "share", "folders", "all")

		e.ada.Upload("/albums/"+a.SpaceName+"/add", "files", "new.jpg", string(testPhoto(7)))
		e.ada.Upload("/albums/"+a.SpaceName+"/add", "files", "old.jpg", string(testPhoto(8)))
		e.wantInFolder("ada", "/Album uploads", "old.jpg")
		e.wantInFolder("ada", "/Album uploads (2)", "new.jpg", "old.jpg")
	})
}

func TestAlbumUpload_KeepsAReuploadedPhoto(t *testing.T) {
	runWithSheet(t, func(e *sheetEnv) {
		a := e.newAlbum("ada", "Trip", nil, e.member("carl", circlestate.PermissionView))
		ctx, own, photo := e.t.Context(), e.ownFiles("ada"), testPhoto(7)
		testkit.Value(own.EnsureFolder(ctx, "/Album uploads"))
		testkit.Value(own.Put(ctx, "/Album uploads/again.jpg", bytes.NewReader(photo), space.PutOptions{}))
		testkit.Value(own.SetProps(ctx, "/Album uploads/again.jpg", visibility.ReuploadedProps(int64(len(photo))), space.WriteOptions{}))

		e.ada.Upload("/albums/"+a.SpaceName+"/add", "files", "again.jpg", string(photo)).WantNo("@problem.hidden-photo.what")
		e.wantCarlSees(a, map[string]bool{"again.jpg": true})
	})
}

func TestAlbum_AsksAboutOnlyCopies(t *testing.T) {
	testtier.LongOnly(t)
	runWithSheet(t, func(e *sheetEnv) {
		a := e.newAlbum("ada", "Trip", []string{"/a.jpg"}, e.member("bert", circlestate.PermissionAdd))
		grid, list, bert := "/albums/"+a.SpaceName, "/files/"+a.SpaceName, e.LoggedInBrowser("bert")
		for i, name := range []string{"/dropped.jpg", "/listed.jpg", "/last.jpg"} {
			e.putInAlbum("ada", a, name, 10+i)
		}
		e.putInAlbum("ada", a, "/twin.jpg", 2)
		e.putInAlbum("bert", a, "/berts.jpg", 20)
		e.putInAlbum("bert", a, "/left.jpg", 21)
		e.ada.Get("/photos")
		for _, name := range []string{"/a.jpg", "/twin.jpg"} {
			e.ada.Get("/photo/"+a.SpaceName+name).Submit("@album.out").WantNo("@only-copy.own.one", "@only-copy.keep.remove")
		}
		e.ada.Get("/photo/" + a.SpaceName + "/dropped.jpg").Submit("@album.out").WantText("@only-copy.own.one|names=“dropped.jpg”").Submit("@album.out")
		e.ada.Get("/removed/" + a.SpaceName + "/all").WantText("@only-copy.purge")
		e.ada.Get(list + "/listed.jpg").Submit("@files.remove").Submit("@only-copy.keep.remove")
		e.wantInFolder("ada", "/Album uploads", "listed.jpg")
		e.ada.Get(list + "/berts.jpg").Submit("@files.remove").WantText("@only-copy.others|names=" + bertsName).WantNo("@only-copy.keep.remove")

		bert.Get(grid+"/people").WantText("@only-copy.own", "@only-copy.keep.leave")
		bert.Get(grid + "/leave").Submit("@only-copy.keep.leave").WantText("@album.leave.done")
		e.wantInFolder("bert", "/Album uploads", "berts.jpg", "left.jpg")

		e.ada.Get(grid + "/people").WantText("@only-copy.keep.delete")
		e.ada.Get(grid + "/delete").WantText("@only-copy.own.one|names=“last.jpg”").WantNo("@only-copy.others").Submit("@only-copy.keep.delete").WantText("@album.end.done")
		e.wantInFolder("ada", "/Album uploads", "last.jpg", "listed.jpg")
	})
}

func TestAlbumEdit_ReachesOnlyTheEditorsOwnOriginal(t *testing.T) {
	runWithSheet(t, func(e *sheetEnv) {
		a := e.newAlbum("ada", "Trip", []string{"/a.jpg"}, e.member("bert", circlestate.PermissionManage))
		other := e.newAlbum("ada", "Best", []string{"/a.jpg"})
		photo, bert := "/photo/"+a.SpaceName+"/a.jpg", e.LoggedInBrowser("bert")
		e.ada.Get(photo).WantText("Best")
		bert.Get(photo).WantNo("Best")

		e.ada.PostForm(photo, "what", "caption", "caption", "Lake")
		bert.PostForm(photo, "what", "date", "day", "1999-05-01")
		time.Sleep(time.Minute)
		e.ada.Get("/photo/ada/a.jpg").WantText("Lake").WantNo("May 1999", "May 1, 1999")
		e.ada.Get("/photo/" + other.SpaceName + "/a.jpg").WantText("Lake")

		// The follower sees only the last state of the original, which it has passed on before.
		e.ada.PostForm(photo, "what", "caption", "caption", "Pond")
		e.ada.PostForm(photo, "what", "caption", "caption", "Sea")
		e.ada.PostForm("/photo/ada/a.jpg", "what", "caption", "caption", "Lake")
		time.Sleep(time.Minute)
		bert.Get(photo).WantText("Lake")

		// Undo gives the library its own place and date back, which the album has never shown.
		e.ada.PostForm("/photo/ada/a.jpg", "what", "place", "place", "Oslo")
		edited := e.ada.PostForm(photo, "what", "place", "place", "Helsinki")
		e.wantPlace("ada", "ada/a.jpg", "Helsinki")
		edited.Submit("@undo")
		e.wantPlace("ada", "ada/a.jpg", "Oslo")
		e.ada.PostForm("/photos/several?space="+a.SpaceName, "what", "set-date", "pick", "/a.jpg", "day", "2005-01-01", "back", photo).Submit("@undo")
		if date := e.propOf("ada", "/a.jpg", photometa.TakenAtProp); date != "" {
			e.t.Errorf("the original has the date %q", date)
		}
		time.Sleep(time.Minute)
		bert.Get(photo).WantNo("Oslo", "Helsinki")
	})
}

func TestAlbum_PhotosCanBeTakenBack(t *testing.T) {
	testtier.LongOnly(t)
	runWithSheet(t, func(e *sheetEnv) {
		ctx, ada, bert := e.t.Context(), ident.AccountID(e.id("ada")), e.LoggedInBrowser("bert")
		setRight := func(permission circlestate.Permission) func(album.Album) error {
			return func(a album.Album) error {
				return albumsOf(e).SetMemberPermission(ctx, ada, a.SpaceName, e.member("bert", permission))
			}
		}
		deleteAlbum := func(a album.Album) error { return albumsOf(e).SoftDelete(ctx, ada, a.SpaceName) }
		bert.Get("/shared").WantNo("@your-photos.title")
		for i, endRight := range []func(album.Album) error{deleteAlbum, setRight(circlestate.PermissionView), setRight(circlestate.PermissionNone)} {
			a := e.newAlbum("ada", fmt.Sprint("Party ", i), []string{"/a.jpg"}, e.member("bert", circlestate.PermissionAdd))
			name := fmt.Sprintf("own%d.jpg", i)
			e.putInAlbum("bert", a, "/"+name, 10+i)
			bert.Get("/albums/yours").WantText("@your-photos.none")
			testkit.Must(e.t, endRight(a))
			time.Sleep(time.Minute)
			bert.Get("/shared").Click("@your-photos.title").WantNo("a.jpg", "Party 2").Submit(name).WantText("@your-photos.saved", "@your-photos.none")
			e.MustHaveFile("bert", "/Album uploads/"+name, testPhoto(10+i))
			if i == 0 {
				testkit.Must(e.t, albumsOf(e).Undelete(ctx, ada, a.SpaceName))
			}
			e.ada.Get("/get/" + a.SpaceName + "/" + name).WantStatus(http.StatusNotFound)
			e.ada.Get("/removed/" + a.SpaceName).WantNo(name)
			e.ada.Get("/get/" + a.SpaceName + "/a.jpg").WantStatus(http.StatusOK)
		}
	})
}

func TestAlbum_FormerMemberTakesBackOnlyOwnPhotos(t *testing.T) {
	runWithSheet(t, func(e *sheetEnv) {
		ctx, ada, bert := e.t.Context(), ident.AccountID(e.id("ada")), e.LoggedInBrowser("bert")
		manager := e.member("bert", circlestate.PermissionManage)
		trip := e.newAlbum("ada", "Trip", nil, manager)
		e.putInAlbum("ada", trip, "/adas.jpg", 10)
		e.putInAlbum("bert", trip, "/adas.jpg", 11)
		e.putInAlbum("bert", trip, "/edited.jpg", 12)
		e.putInAlbum("bert", trip, "/edited.jpg", 13)
		e.putInAlbum("bert", trip, "/plain.jpg", 14)
		options := album.CreateOptions{Title: "Club", IsSharedFolder: true, Members: []circlestate.SpaceMember{manager}}
		club := testkit.Value(albumsOf(e).CreateAlbum(ctx, ada, options))
		e.putInAlbum("bert", club, "/logo.jpg", 15)

		for _, a := range []album.Album{trip, club} {
			testkit.Must(e.t, albumsOf(e).SetMemberPermission(ctx, ada, a.SpaceName, e.member("bert", circlestate.PermissionNone)))
			bert.PostForm("/albums/yours", "album", a.ID.String(), "all", "yes")
		}
		e.wantInFolder("bert", "/Album uploads", "edited.jpg", "plain.jpg")
		e.ada.Get("/get/" + trip.SpaceName + "/adas.jpg").WantStatus(http.StatusOK)
		e.ada.Get("/get/" + club.SpaceName + "/logo.jpg").WantStatus(http.StatusOK)
	})
}

func TestAlbum_ShowsItsDescription(t *testing.T) {
	runWithSheet(t, func(e *sheetEnv) {
		a := e.newAlbum("ada", "Trip", []string{"/a.jpg"}, e.member("bert", circlestate.PermissionAdd))
		grid, bert := "/albums/"+a.SpaceName, e.LoggedInBrowser("bert")
		e.ada.PostForm(grid+"/edit", "title", "Trip", "description", "Three days\r\n<b>by bike</b>").WantHTML("Three days\n&lt;b&gt;by bike")
		e.ada.PostForm(grid+"/edit", "title", "Tour") // the form of an earlier release has no description
		bert.PostForm(grid+"/edit", "title", "Tour", "description", "Mine").WantStatus(http.StatusForbidden)
		long := strings.Repeat("ä", photolib.MaxDescriptionLength+1)
		e.ada.PostForm(grid+"/edit", "title", "Tour", "description", long).WantHTML("@album.description.long", long+"</textarea>")
		bert.Get(grid).WantText("<b>by bike</b>")
		_, link := e.link("/share?space=" + a.SpaceName)
		e.NewBrowser().Get(link).WantText("<b>by bike</b>")
		e.ada.PostForm(grid+"/edit", "title", "Tour", "description", " ").WantNo("by bike")
	})
}
