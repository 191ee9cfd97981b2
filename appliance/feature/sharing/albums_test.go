//go:build !race || long

package sharing_test

import (
	"archive/zip"
	"bytes"
	"fmt"
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/imports/importer"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/testtier"
	"redhen/raftnode/fsm/catalog"
)

func TestAlbum_SurvivesLossOfCreatorsHouse(t *testing.T) {
	runInCircle(t, 3, func(t *testing.T, w *appliancetest.Env, houses []*testHouse) {
		ada, bert, carl := houses[0].newBrowser("ada"), houses[1].newBrowser("bert"), houses[2].newBrowser("carl")
		ada.MustWrite("ada", "/a.jpg", testPhoto(1))
		ada.MustWrite("ada", "/b.jpg", testPhoto(2))
		ada.PostForm("/photo/ada/b.jpg", "what", "date", "day", "1999-05-01")
		ada.PostForm("/photo/ada/a.jpg", "what", "like", "on", "yes")
		ada.Get("/print/ada/a.jpg")
		ada.Get("/albums/show?photos&pick=/a.jpg").WantHTML("@show.who", "Keepers can read", `value="add" selected`)
		made := photoLibraryOf(ada).GeneratedThumbnailCount()
		name := ada.shareAlbum("Wedding <b>", []string{"/a.jpg", "/b.jpg"}, bert)
		photo, grid := "/photo/"+name+"/a.jpg", "/albums/"+name
		if res := ada.Get("/print/" + name + "/a.jpg"); res.StatusCode != http.StatusOK || photoLibraryOf(ada).GeneratedThumbnailCount() != made {
			t.Errorf("the print in the album: %d, and made anew: %v", res.StatusCode, photoLibraryOf(ada).GeneratedThumbnailCount() != made)
		}
		if took := bert.pollUntilContains("/live/home/things", "Wedding &lt;b&gt;") + bert.pollUntilContains("/live"+grid, "2 photos"); took > 2*time.Second {
			t.Errorf("Bert sees it after %v", took)
		}
		bert.Get(grid).WantHTML("Shared with The person ada", "1999")
		bert.Get(grid).WantNo("@comments.hearts.count")
		for _, path := range []string{grid, photo, "/files/" + name, "/print/" + name + "/a.jpg", "/zip/" + name + "/", "/live" + photo, grid + "/people"} {
			carl.Get(path).WantStatus(http.StatusNotFound)
		}
		pagetest.WantNo(t, carl.Get("/circle").Body+carl.Get("/albums").Body+carl.Get("/photos?q=wed").Body, "Wedding", name)
		carl.pollUntilContains("/circle", "@space.albums|name=The person ada")

		for _, b := range []*testBrowser{ada, bert, ada} { // Ada submits her forms twice
			b.PostForm(photo, "what", "like", "on", "yes")
			b.PostForm(photo, "what", "say", "comment", "<i>from "+b.accountID, "begun", "1700000000000")
		}
		if took := ada.pollUntilContains("/live"+photo, "@comments.count|n=2"); took > 2*time.Second {
			t.Errorf("Ada sees the comment after %v", took)
		}
		ada.pollUntilContains("/live"+grid, "@comments.count|n=2 likes, 2")
		w.WaitForReplication(3, time.Minute)

		houses[0].Destroy()
		bert.Get(photo).WantHTML("Liked by The person ada", "and The person bert", "&lt;i&gt;from "+ada.accountID, "from "+bert.accountID, "@comments.count|n=2")
		if bert.Get("/get/"+name+"/b.jpg").Body != string(testPhoto(2)) {
			t.Error("the photo is not whole")
		}

		houses[2].Machine.SetUnplugged(true)
		w.WaitUntil("Bert's house is alone", time.Minute, func() bool { return bert.RaftNode().Partitioned() })
		bert.Upload(grid+"/add", "files", "c.jpg", string(testPhoto(3))).WantHTML("3 photos")
		bert.PostForm("/photo/"+name+"/c.jpg", "what", "like", "on", "yes")
		bert.PostForm("/photo/"+name+"/c.jpg", "what", "say", "comment", "alone").WantHTML("Liked by The person bert", "@comments.count.one")
		bert.PostForm("/albums/show", "title", "Later").WantHTML("@albums.apart~Too few houses are online", `value="Later"`)
		houses[2].Machine.SetUnplugged(false)
		houses[2].newBrowser("bert").pollUntilContains("/live/photo/"+name+"/c.jpg", "alone")
	})
}

// runWithOneBox runs fn in a circle with one box. Ada is the box's keeper, and Bert and Carl are
// users without a box.
func runWithOneBox(t *testing.T, fn func(t *testing.T, ada, bert, carl *testBrowser)) {
	runInCircle(t, 1, func(t *testing.T, _ *appliancetest.Env, houses []*testHouse) {
		houses[0].AddAccount("bert")
		houses[0].AddAccount("carl")
		houses[0].MustWrite("ada", "/a.jpg", testPhoto(1))
		fn(t, houses[0].newBrowser("ada"), houses[0].newBrowser("bert"), houses[0].newBrowser("carl"))
	})
}

// formFieldValue returns the value of the first form field with the given name in an HTML page.
func formFieldValue(body, name string) string {
	m := regexp.MustCompile(`name="` + name + `" value="([^"]*)"`).FindStringSubmatch(body)
	if m == nil {
		return ""
	}
	return html.UnescapeString(m[1])
}

func TestAlbum_MemberActionsAndPermissions(t *testing.T) {
	testtier.LongOnly(t)
	runWithOneBox(t, func(t *testing.T, ada, bert, carl *testBrowser) {
		name := ada.shareAlbum("Sommer an der Küste", []string{"/a.jpg"}, bert)
		grid, photo := "/albums/"+name, "/photo/"+name+"/a.jpg"
		if again := ada.shareAlbum("Sommer an der Küste", []string{"/a.jpg"}, bert); again != name {
			t.Error("a form that came twice made two albums")
		}
		for _, search := range []string{"/photos?q=", "/files/bert?q=", "/albums?q="} {
			bert.Get(search + "kuste").WantHTML(grid)
			bert.Get(search + "winter").WantNo(grid)
		}

		bert.MustWrite("bert", "/b.jpg", testPhoto(2))
		bert.Get(grid + "/mine").WantHTML(`value="/b.jpg"`)
		bert.PostForm(grid+"/mine?photos", "pick", "/b.jpg").WantHTML("2 photos")
		bert.PostForm("/albums/show", "photos", "yes", "pick", "/b.jpg", "title", "", "into", name).WantHTML("Already in")
		bert.Get(photo).WantNo("@album.out")
		bert.Get(photo).WantHTML("From The person ada")
		checkOwnershipErrorText(t, bert, name)
		out := bert.PostForm("/photos/several?space="+name, "what", "remove", "pick", "/a.jpg", "pick", "/b.jpg", "back", grid)
		out.WantHTML("Photo removed from the album.", "You can’t remove “a.jpg”", "1 photo")
		bert.MustHaveFile("bert", "/b.jpg", testPhoto(2))
		bert.PostForm("/photos/several?space="+name, "what", "undo", "node", formFieldValue(out.Body, "node"), "count", "1", "back", grid).WantHTML("2 photos")
		bert.PostForm("/albums/keep?photos&space="+name, "pick", "/a.jpg").WantHTML("@album.kept")
		bert.MustHaveFile("bert", "/Photos/Sommer an der Küste/a.jpg", testPhoto(1))
		ada.PostForm("/albums/keep?all&space=" + name)
		ada.MustHaveFile("ada", "/Photos/Sommer an der Küste/b.jpg", testPhoto(2))

		people := []string{"what", "people", "who", bert.accountID, "may-" + bert.accountID, "add", "was", bert.accountID + " add", "who", carl.accountID, "may-" + carl.accountID, "look"}
		bert.PostForm(grid+"/people", people...).WantStatus(http.StatusForbidden)
		ada.PostForm(grid+"/people", people...).WantHTML("Shared with The person bert", "and The person carl")
		ada.PostForm(grid+"/people", people[:8]...) // a form rendered before Carl was added must not remove him
		pagetest.WantNo(t, carl.Get(grid).Body+carl.Get("/files/"+name).Body, "@photos.add", "do=upload", "@files.rename")
		carl.Upload(grid+"/add", "files", "c.jpg", string(testPhoto(3))).WantHTML("2 photos")
		carl.PostForm(photo, "what", "say", "comment", "hello").WantHTML("@comments.count.one")
		commentID := formFieldValue(carl.Get(photo).Body, "said")
		bert.PostForm(photo, "what", "unsay", "said", commentID).WantHTML("@comments.count.one")
		ada.PostForm(photo, "what", "unsay", "said", commentID).WantNo("hello")
		long := strings.Repeat("ä", album.MaxCommentLength)
		carl.PostForm(photo, "what", "say", "comment", long+"x").WantHTML("characters long", long+"x</textarea>")
		carl.PostForm(photo, "what", "say", "comment", long).WantHTML("@comments.count.one")
		for i := range album.MaxReactionsPerHour - 2 {
			carl.PostBody("/photo/"+name+"/b.jpg", "application/x-www-form-urlencoded", strings.NewReader("what=like&on=yes"))
			carl.PostForm("/photo/"+name+"/b.jpg", "what", "like", "on", fmt.Sprint("no", i))
		}
		carl.PostForm(photo, "what", "like", "on", "yes").WantHTML("@comments.many")
		checkReactionsAreHidden(t, ada, name)

		ada.PostForm(grid+"/people", "what", "rename", "title", " ").WantHTML("Enter a name of up to")
		ada.PostForm(grid+"/people", "what", "rename", "title", "Sea").WantHTML("Sea")
		ada.PostForm(grid+"/people", "what", "end").WantHTML("@album.end.done|title=Sea", "@albums.ended.until")
		bert.Get(grid).WantHTML("@album.gone")
		bert.PostForm("/albums/back", "album", name).WantNo("” restored.")
		ada.PostForm("/albums/back", "album", name).WantHTML("“Sea” restored.", "2 photos")
		ada.PostForm(grid+"/people", "what", "leave").WantHTML("You left “", "@albums.none")
		carl.Get(grid).WantHTML("Shared with The person bert", "2 photos")
		bert.Upload(grid+"/add", "files", "menu.txt", string([]byte("soup")))
		carl.pollUntilContains(grid, "@album.count.others.one")
	})
}

// checkOwnershipErrorText checks the error that a member with permission to add gets for changing
// another user's file. The error must say that they can change only their own files, not that the
// album is read-only.
func checkOwnershipErrorText(t *testing.T, bert *testBrowser, name string) {
	acc, _ := bert.Circle().Account("bert")
	fs, _ := bert.Space(t.Context(), acc.ID, name)
	_, errRemove := fs.Remove(t.Context(), "/a.jpg", space.WriteOptions{})
	_, errPut := fs.Put(t.Context(), "/a.jpg", strings.NewReader("other"), space.PutOptions{})
	for _, err := range []error{errRemove, errPut} {
		pagetest.Want(t, space.ExplainError(err).String(), "@problem.not-own.what")
	}
}

// checkReactionsAreHidden checks that hearts and comments do not appear as files of the album, even
// to a member who manages it.
func checkReactionsAreHidden(t *testing.T, ada *testBrowser, name string) {
	list := "/files/" + name
	ada.Get(list).WantHTML("Sommer an der Küste", "a.jpg")
	pagetest.WantNo(t, ada.Get(list).Body+ada.Get(list+"?q=txt").Body+ada.Get(list+"?q=about").Body+ada.Get("/removed/"+name).Body, ".about", ".txt")
	ada.Get("/removed/" + name).WantHTML("@removed.empty")
	ada.Get(list + "/.about").WantStatus(http.StatusNotFound)
	ada.PostForm(list+"?do=mkdir", "folder", ".ABOUT").WantStatus(http.StatusUnprocessableEntity)
	packed := []byte(ada.Get("/zip/" + name + "/").Body)
	if z, err := zip.NewReader(bytes.NewReader(packed), int64(len(packed))); err != nil || len(z.File) != 2 {
		t.Errorf("the zip: %v, %v", z, err)
	}
	acc, _ := ada.Circle().Account("ada")
	fs, _ := ada.Space(t.Context(), acc.ID, name)
	size, _ := fs.Size(t.Context(), "/")
	found := 0
	for range fs.Find(t.Context(), "/", catalog.FileQuery{IncludeDirs: true}) {
		found++
	}
	if found != 2 || size != int64(len(testPhoto(1))+len(testPhoto(2))) {
		t.Errorf("%d files of %d bytes", found, size)
	}
}

func TestAlbum_SurvivesRemovalOfOwnerAccount(t *testing.T) {
	runWithOneBox(t, func(t *testing.T, ada, bert, carl *testBrowser) {
		bert.MustWrite("bert", "/b.jpg", testPhoto(2))
		shared, kept, ended := bert.shareAlbum("Ours", []string{"/b.jpg"}, carl), bert.shareAlbum("Mine", []string{"/b.jpg"}), bert.shareAlbum("Old", nil)
		photo := "/photo/" + shared + "/b.jpg"
		bert.PostForm(photo, "what", "like", "on", "yes")
		bert.PostForm(photo, "what", "say", "comment", "goodbye")
		if err := ada.Circle().RemoveAccount(t.Context(), "bert"); err != nil {
			t.Fatal(err)
		}
		carl.Get(photo).WantHTML("Liked by The person bert", "goodbye", "Remove")
		pagetest.WantNo(t, carl.Get("/").Body+carl.Get("/albums/left").Body+carl.PostForm("/albums/left", "album", kept, "heir", carl.accountID).Body, "@orphan.head", "Mine")
		ada.Get("/").WantHTML("@orphan.head|n=2")
		ada.Get("/albums/left").WantHTML("Mine", "Previously owned by The person bert")
		ada.PostForm("/albums/left", "album", kept, "heir", carl.accountID).WantHTML("transferred to The person carl")
		ada.PostForm("/albums/left", "album", kept, "what", "end").WantHTML("@orphan.answered")
		ada.PostForm("/albums/left", "album", ended, "what", "end").WantHTML("@album.end.done|title=Old")
		ada.Get("/").WantNo("@orphan.head")
		ada.Get("/albums").WantHTML("Restore")
		carl.Get("/albums/" + kept).WantHTML("1 photo")
	})
}

func TestAlbum_CreatedFromFolderOrImport(t *testing.T) {
	runWithOneBox(t, func(t *testing.T, ada, bert, _ *testBrowser) {
		ada.PostForm("/files/ada?do=mkdir", "folder", "Taxes")
		ada.PostForm("/files/ada/Taxes?do=mkdir", "folder", "2024")
		ada.MustWrite("ada", "/Taxes/2024/bill.txt", []byte("7"))
		ada.PostForm("/albums/show?space=ada&in=/", "pick", "Taxes").WantHTML("<bdi>Taxes</bdi>", "@folder.send.text.one")
		ada.PostForm("/albums/show", "title", "Taxes", "listed", "yes", "pick", "/Taxes", "who", bert.accountID)
		bert.Get("/live" + pathOf(ada) + "/2024").WantHTML("bill.txt")

		own, _ := ada.OpenUserSpace(t.Context(), "ada")
		props := map[string][]byte{importer.AlbumsProp: []byte(`["Rome","Taxes"]`), importer.CaptionProp: []byte("At the <fountain>")}
		if _, err := own.SetProps(t.Context(), "/a.jpg", props, space.WriteOptions{}); err != nil {
			t.Fatal(err)
		}
		ada.Get("/photo/ada/a.jpg").WantHTML("At the &lt;fountain&gt;")
		ada.Get("/albums").WantHTML("found in your imported photos")
		ada.Get("/albums/brought").WantHTML(`value="Rome" checked`, "@albums.brought.made")
		for range 2 {
			ada.PostForm("/albums/brought", "title", "Rome", "title", "Taxes").WantHTML("@albums.brought.done|n=2")
		}
		acc, _ := ada.Circle().Account("ada")
		list, _ := albumsOf(ada).ListForUser(acc.ID)
		rome, _ := albumsOf(ada).FindByFolderName(acc.ID, "Rome")
		if len(list) != 3 {
			t.Fatalf("her albums: %v", list)
		}
		ada.Get("/photo/" + rome.SpaceName + "/a.jpg").WantHTML("At the &lt;fountain&gt;")
		bert.Get("/albums").WantNo("Rome", "@album.count.one")
	})
}
