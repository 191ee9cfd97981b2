//go:build !race || long

package albumsui_test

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
	"redhen/appliance/feature/album"
	"redhen/appliance/feature/importer"
	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

func TestAnAlbumOutlivesTheHouseOfItsMaker(t *testing.T) {
	inCircle(t, 3, func(t *testing.T, w *appliancetest.World, at []*house) {
		ada, bert, carl := at[0].browser("ada"), at[1].browser("bert"), at[2].browser("carl")
		ada.Write("ada", "/a.jpg", shot(1))
		ada.Write("ada", "/b.jpg", shot(2))
		ada.post("/photo/ada/b.jpg", "what", "date", "day", "1999-05-01")
		ada.post("/photo/ada/a.jpg", "what", "like", "on", "yes")
		ada.get("/print/ada/a.jpg")
		ada.has(ada.get("/albums/show?photos&pick=/a.jpg"), "Who sees it?", "keepers can read", `value="add" selected`)
		made := ada.Photos().Made()
		name := ada.shows("Wedding <b>", []string{"/a.jpg", "/b.jpg"}, bert)
		photo, grid := "/photo/"+name+"/a.jpg", "/albums/"+name
		if ada.get("/print/" + name + "/a.jpg"); ada.status != http.StatusOK || ada.Photos().Made() != made {
			t.Errorf("the print in the album: %d, and made anew: %v", ada.status, ada.Photos().Made() != made)
		}
		if took := bert.comesTo("/live/home/things", "Wedding &lt;b&gt;") + bert.comesTo("/live"+grid, "2 photos"); took > 2*time.Second {
			t.Errorf("Bert sees it after %v", took)
		}
		bert.has(bert.get(grid), "With The person ada", "1999")
		bert.lacks(bert.get(grid), "liked")
		for _, path := range []string{grid, photo, "/files/" + name, "/print/" + name + "/a.jpg", "/zip/" + name + "/", "/live" + photo, grid + "/people"} {
			if carl.get(path); carl.status != http.StatusNotFound {
				t.Errorf("Carl opens %s: %d", path, carl.status)
			}
		}
		carl.lacks(carl.get("/circle")+carl.get("/albums")+carl.get("/photos?q=wed"), "Wedding", name)
		carl.comesTo("/circle", "Albums of The person ada")

		for _, b := range []*browser{ada, bert, ada} { // her forms come twice
			b.post(photo, "what", "like", "on", "yes")
			b.post(photo, "what", "say", "comment", "<i>from "+b.id, "begun", "1700000000000")
		}
		if took := ada.comesTo("/live"+photo, "2 comments"); took > 2*time.Second {
			t.Errorf("Ada sees the comment after %v", took)
		}
		ada.comesTo("/live"+grid, "2 hearts, 2 comments")
		w.AwaitComplete(3, time.Minute)

		at[0].Burn()
		bert.has(bert.get(photo), "Hearts from The person ada", "and The person bert", "&lt;i&gt;from "+ada.id, "from "+bert.id, "2 comments")
		if bert.get("/get/"+name+"/b.jpg") != string(shot(2)) {
			t.Error("the photo is not whole")
		}

		at[2].Spot.Cut(true)
		w.Until("Bert's house is alone", time.Minute, func() bool { return bert.Node().Apart() })
		bert.has(bert.upload(grid+"/add", "c.jpg", shot(3)), "3 photos")
		bert.post("/photo/"+name+"/c.jpg", "what", "like", "on", "yes")
		bert.has(bert.post("/photo/"+name+"/c.jpg", "what", "say", "comment", "alone"), "A heart from The person bert", "1 comment")
		bert.has(bert.post("/albums/show", "title", "Later"), "have to wait until they are back", `value="Later"`)
		at[2].Spot.Cut(false)
		at[2].browser("bert").comesTo("/live/photo/"+name+"/c.jpg", "alone")
	})
}

// atHome is one box, with Ada, who keeps it, and Bert and Carl, who have none.
func atHome(t *testing.T, fn func(t *testing.T, ada, bert, carl *browser)) {
	inCircle(t, 1, func(t *testing.T, _ *appliancetest.World, at []*house) {
		at[0].AddAccount("bert")
		at[0].AddAccount("carl")
		at[0].Write("ada", "/a.jpg", shot(1))
		fn(t, at[0].browser("ada"), at[0].browser("bert"), at[0].browser("carl"))
	})
}

func field(body, name string) string {
	m := regexp.MustCompile(`name="` + name + `" value="([^"]*)"`).FindStringSubmatch(body)
	if m == nil {
		return ""
	}
	return html.UnescapeString(m[1])
}

func TestWhatPeopleDoInAnAlbum(t *testing.T) {
	atHome(t, func(t *testing.T, ada, bert, carl *browser) {
		name := ada.shows("Sommer an der Küste", []string{"/a.jpg"}, bert)
		grid, photo := "/albums/"+name, "/photo/"+name+"/a.jpg"
		if again := ada.shows("Sommer an der Küste", []string{"/a.jpg"}, bert); again != name {
			t.Error("a form that came twice made two albums")
		}
		for _, search := range []string{"/photos?q=", "/files/bert?q=", "/albums?q="} {
			bert.has(bert.get(search+"kuste"), grid)
			bert.lacks(bert.get(search+"winter"), grid)
		}

		bert.Write("bert", "/b.jpg", shot(2))
		bert.has(bert.get(grid+"/mine"), `value="/b.jpg"`)
		bert.has(bert.post(grid+"/mine?photos", "pick", "/b.jpg"), "2 photos")
		bert.has(bert.post("/albums/show", "photos", "yes", "pick", "/b.jpg", "title", "", "into", name), "already")
		bert.lacks(bert.get(photo), "Take out")
		bert.has(bert.get(photo), "From The person ada")
		mustSayWhoseItIs(t, bert, name)
		out := bert.post("/photos/several?space="+name, "what", "remove", "pick", "/a.jpg", "pick", "/b.jpg", "back", grid)
		bert.has(out, "The photo is taken out", "“a.jpg” stays", "1 photo")
		bert.Holds("bert", "/b.jpg", shot(2))
		bert.has(bert.post("/photos/several?space="+name, "what", "undo", "node", field(out, "node"), "count", "1", "back", grid), "2 photos")
		bert.has(bert.post("/albums/keep?photos&space="+name, "pick", "/a.jpg"), "among your own now")
		bert.Holds("bert", "/Photos/Sommer an der Küste/a.jpg", shot(1))
		ada.post("/albums/keep?all&space=" + name)
		ada.Holds("ada", "/Photos/Sommer an der Küste/b.jpg", shot(2))

		people := []string{"what", "people", "who", bert.id, "may-" + bert.id, "add", "was", bert.id + " add", "who", carl.id, "may-" + carl.id, "look"}
		if bert.post(grid+"/people", people...); bert.status != http.StatusForbidden {
			t.Errorf("who adds chooses people: %d", bert.status)
		}
		ada.has(ada.post(grid+"/people", people...), "With The person bert", "and The person carl")
		ada.post(grid+"/people", people[:8]...) // a page from before Carl came leaves him alone
		carl.lacks(carl.get(grid)+carl.get("/files/"+name), "Add photos", "do=upload", "Rename")
		carl.has(carl.upload(grid+"/add", "c.jpg", shot(3)), "2 photos")
		carl.has(carl.post(photo, "what", "say", "comment", "hello"), "1 comment")
		said := field(carl.get(photo), "said")
		bert.has(bert.post(photo, "what", "unsay", "said", said), "1 comment")
		ada.lacks(ada.post(photo, "what", "unsay", "said", said), "hello")
		long := strings.Repeat("ä", album.MaxComment)
		carl.has(carl.post(photo, "what", "say", "comment", long+"x"), "letters at most", long+"x</textarea>")
		carl.has(carl.post(photo, "what", "say", "comment", long), "1 comment")
		for i := range album.MaxHourly - 2 {
			carl.send("POST", "/photo/"+name+"/b.jpg", "application/x-www-form-urlencoded", strings.NewReader("what=like&on=yes"))
			carl.post("/photo/"+name+"/b.jpg", "what", "like", "on", fmt.Sprint("no", i))
		}
		carl.has(carl.post(photo, "what", "like", "on", "yes"), "in an hour")
		mustHideTalk(t, ada, name)

		ada.has(ada.post(grid+"/people", "what", "rename", "title", " "), "Please type a name")
		ada.has(ada.post(grid+"/people", "what", "rename", "title", "Sea"), "Sea")
		ada.has(ada.post(grid+"/people", "what", "end"), "“Sea” is ended", "It can come back until")
		bert.has(bert.get(grid), "This album is not here")
		bert.lacks(bert.post("/albums/back", "album", name), "is back")
		ada.has(ada.post("/albums/back", "album", name), "“Sea” is back", "2 photos")
		ada.has(ada.post(grid+"/people", "what", "leave"), "You have left", "No albums yet")
		carl.has(carl.get(grid), "With The person bert", "2 photos")
		bert.upload(grid+"/add", "menu.txt", []byte("soup"))
		carl.comesTo(grid, "and 1 other file")
	})
}

// mustSayWhoseItIs: who may add is not told that they may only read.
func mustSayWhoseItIs(t *testing.T, bert *browser, name string) {
	acc, _ := bert.Circle().Account("bert")
	fs, _ := bert.Space(t.Context(), acc.ID, name)
	_, errRemove := fs.Remove(t.Context(), "/a.jpg", space.WriteOptions{})
	_, errPut := fs.Put(t.Context(), "/a.jpg", strings.NewReader("other"), space.PutOptions{})
	for _, err := range []error{errRemove, errPut} {
		bert.has(space.Explain(err).String(), "only your own")
	}
}

// mustHideTalk: hearts and comments are no files of the album, for whoever cares for it either.
func mustHideTalk(t *testing.T, ada *browser, name string) {
	list := "/files/" + name
	ada.has(ada.get(list), "Sommer an der Küste", "a.jpg")
	ada.lacks(ada.get(list)+ada.get(list+"?q=txt")+ada.get(list+"?q=about")+ada.get("/removed/"+name), ".about", ".txt")
	ada.has(ada.get("/removed/"+name), "Nothing here can be brought back")
	if ada.get(list + "/.about"); ada.status != http.StatusNotFound {
		t.Errorf("the folder of comments: %d", ada.status)
	}
	if ada.post(list+"?do=mkdir", "folder", ".ABOUT"); ada.status != http.StatusUnprocessableEntity {
		t.Errorf("a folder of that name: %d", ada.status)
	}
	packed := []byte(ada.get("/zip/" + name + "/"))
	if z, err := zip.NewReader(bytes.NewReader(packed), int64(len(packed))); err != nil || len(z.File) != 2 {
		t.Errorf("the zip: %v, %v", z, err)
	}
	acc, _ := ada.Circle().Account("ada")
	fs, _ := ada.Space(t.Context(), acc.ID, name)
	size, _ := fs.Size(t.Context(), "/")
	found := 0
	for range fs.Find(t.Context(), "/", catalog.Query{Dirs: true}) {
		found++
	}
	if found != 2 || size != int64(len(shot(1))+len(shot(2))) {
		t.Errorf("%d files of %d bytes", found, size)
	}
}

func TestWhatWasSharedStaysWhenSomebodyLeaves(t *testing.T) {
	atHome(t, func(t *testing.T, ada, bert, carl *browser) {
		bert.Write("bert", "/b.jpg", shot(2))
		shared, kept, ended := bert.shows("Ours", []string{"/b.jpg"}, carl), bert.shows("Mine", []string{"/b.jpg"}), bert.shows("Old", nil)
		photo := "/photo/" + shared + "/b.jpg"
		bert.post(photo, "what", "like", "on", "yes")
		bert.post(photo, "what", "say", "comment", "goodbye")
		if err := ada.Circle().RemoveAccount(t.Context(), "bert"); err != nil {
			t.Fatal(err)
		}
		carl.has(carl.get(photo), "A heart from The person bert", "goodbye", "Take out")
		carl.lacks(carl.get("/")+carl.get("/albums/left")+carl.post("/albums/left", "album", kept, "heir", carl.id), "nobody left", "Mine")
		ada.has(ada.get("/"), "2 albums have nobody left")
		ada.has(ada.get("/albums/left"), "Mine", "It belonged to The person bert")
		ada.has(ada.post("/albums/left", "album", kept, "heir", carl.id), "belongs to The person carl")
		ada.has(ada.post("/albums/left", "album", kept, "what", "end"), "answered already")
		ada.has(ada.post("/albums/left", "album", ended, "what", "end"), "“Old” is ended")
		ada.lacks(ada.get("/"), "nobody left")
		ada.has(ada.get("/albums"), "Bring it back")
		carl.has(carl.get("/albums/"+kept), "1 photo")
	})
}

func TestFoldersAndImportsBecomeAlbums(t *testing.T) {
	atHome(t, func(t *testing.T, ada, bert, _ *browser) {
		ada.post("/files/ada?do=mkdir", "folder", "Taxes")
		ada.post("/files/ada/Taxes?do=mkdir", "folder", "2024")
		ada.Write("ada", "/Taxes/2024/bill.txt", []byte("7"))
		ada.has(ada.post("/albums/show?space=ada&in=/", "pick", "Taxes"), `value="Taxes"`, "In a new shared folder")
		ada.post("/albums/show", "title", "Taxes", "listed", "yes", "pick", "/Taxes", "who", bert.id)
		bert.has(bert.get("/live"+ada.at+"/2024"), "bill.txt")

		own, _ := ada.Files(t.Context(), "ada")
		noted := map[string][]byte{importer.AlbumsProp: []byte(`["Rome","Taxes"]`), importer.CaptionProp: []byte("At the <fountain>")}
		if _, err := own.SetProps(t.Context(), "/a.jpg", noted, space.WriteOptions{}); err != nil {
			t.Fatal(err)
		}
		ada.has(ada.get("/photo/ada/a.jpg"), "At the &lt;fountain&gt;")
		ada.has(ada.get("/albums"), "were in an album")
		ada.has(ada.get("/albums/brought"), `value="Rome" checked`, "is here already")
		for range 2 {
			ada.has(ada.post("/albums/brought", "title", "Rome", "title", "Taxes"), "2 albums are made")
		}
		acc, _ := ada.Circle().Account("ada")
		list, _ := ada.Albums().Of(acc.ID)
		rome, _ := ada.Albums().InFolder(acc.ID, "Rome")
		if len(list) != 3 {
			t.Fatalf("her albums: %v", list)
		}
		ada.has(ada.get("/photo/"+rome.Name+"/a.jpg"), "At the &lt;fountain&gt;")
		bert.lacks(bert.get("/albums"), "Rome", "1 photo")
	})
}
