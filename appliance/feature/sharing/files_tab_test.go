package appliancetest_test

import (
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/media/phototest"
	"redhen/raftnode/fsm/circlestate"
)

// trashThumbnailURLs returns the URLs of the thumbnails on a page of the trash.
func trashThumbnailURLs(p pagetest.Response) (urls []string) {
	for _, m := range regexp.MustCompile(`<img src="(/removed/[^"]*)"`).FindAllStringSubmatch(p.Body, -1) {
		urls = append(urls, html.UnescapeString(m[1]))
	}
	return urls
}

func TestFilesTab_CoversSharedFoldersAndTheirTrash(t *testing.T) {
	withActivityCircle(t, func(c *activityEnv, boxes []*appliancetest.Box) {
		t, ctx, adaID := c.t, c.t.Context(), mustAccountID(c.t, boxes[0], "ada")
		folder, err := albumsOf(boxes[0]).CreateAlbum(ctx, adaID, album.CreateOptions{
			Title: "House <papers>", IsSharedFolder: true, Members: []circlestate.SpaceMember{{Account: mustAccountID(t, boxes[0], "bert"), Permission: circlestate.PermissionAdd}},
		})
		must(t, err)
		c.WaitForReplication(3, 5*time.Minute)
		fs, err := albumsOf(boxes[0]).UserFS(adaID, folder.SpaceName)
		must(t, err)
		put := func(path, content string) {
			_, err := fs.Put(ctx, path, strings.NewReader(content), space.PutOptions{})
			must(t, err)
		}
		remove := func(path string) {
			_, err := fs.Remove(ctx, path, space.WriteOptions{})
			must(t, err)
		}
		_, err = fs.Mkdir(ctx, "/2024", space.WriteOptions{})
		must(t, err)
		put("/2024/Insurance b.txt", "shared")
		put("/stored.jpg", string(phototest.Photo{ColourSeed: 7}.JPEG()))
		boxes[1].MustWrite("bert", "/Insurance a.txt", []byte("own"))
		boxes[1].MustWrite("bert", "/Insurance c.txt", []byte("own"))
		time.Sleep(10 * time.Second)

		ada, bert, carl := boxes[0].LoggedInBrowser("ada"), boxes[1].LoggedInBrowser("bert"), boxes[2].LoggedInBrowser("carl")
		bert.Get("/files").WantText("House <papers> Shared Owned by The person ada", "Recently deleted").WantNo("Summer")
		ada.Get("/files").WantText("House <papers> Shared Shared with The person bert")
		bert.Get("/files/bert?pick").WantNo("papers")
		bert.Get("/files/bert?q=papers").WantText("House <papers> Shared").WantNo("@albums.title")
		found := bert.Get("/files/bert?q=insurance").WantText("Insurance b.txt Owned by The person ada · House <papers>/2024")
		if !regexp.MustCompile(`Insurance a.*Insurance b.*Insurance c`).MatchString(found.Text()) || !strings.Contains(found.Body, "/files/"+folder.SpaceName+"/2024/Insurance%20b.txt") {
			t.Errorf("the results are not sorted together and linked to their folders: %s", found.Body)
		}
		found.WantNo("@files.unsearched", "@files.unsearched.all")
		carl.Get("/files").WantNo("papers")
		carl.Get("/files/carl?q=insurance").WantText("No results")

		put("/new.jpg", string(phototest.Photo{ColourSeed: 8}.JPEG())) // deleted before its thumbnail is stored
		remove("/new.jpg")
		remove("/stored.jpg")
		time.Sleep(10 * time.Second)
		trash := "/removed/" + folder.SpaceName
		ada.Get(trash).WantText("@removed.expires|n=30")
		urls := trashThumbnailURLs(ada.Get(trash))
		if len(urls) != 2 {
			t.Fatalf("the trash has the thumbnails %q", urls)
		}
		for _, url := range urls {
			if got := ada.Get(url); !strings.HasPrefix(got.Body, "\xff\xd8") {
				t.Errorf("%s is no JPEG: %d %.80q", url, got.StatusCode, got.Body)
			}
			for _, other := range []*appliancetest.Browser{bert, carl} { // Bert may see only what he deleted himself
				other.Get(url).WantStatus(http.StatusNotFound)
			}
		}
		ada.PostForm("/files/"+folder.SpaceName+"?do=undo", "node", strings.Split(urls[0], "/")[3]).WantText("restored")
		ada.Get(urls[0]).WantStatus(http.StatusNotFound)
	})
}

func TestStorage_NamesTheLimitThatApplies(t *testing.T) {
	withQuotaEnv(t, 2, func(w *appliancetest.Env, boxes []*appliancetest.Box) {
		oak, mill := boxes[0], boxes[1] // mill has room for 23 photos
		check := func(b *appliancetest.Browser, path string, texts ...string) {
			w.T.Helper()
			b.Get(path).WantStatus(http.StatusOK).WantHTML(texts...)
		}
		addPhotos(oak, "zoe", 0, 1)
		addPhotos(mill, "bert", 1, 3)
		bert, zoe := mill.LoggedInBrowser("bert"), mill.LoggedInBrowser("zoe")
		for _, path := range []string{"/files", "/more", "/storage"} {
			check(bert, path, "1.0 MB of 11 MB used · 10 MB free")
		}
		check(bert, "/storage", "limited by this box’s disk", "You have no personal storage limit.", `href="/circle#houses"`, `href="/box/room"`)
		check(bert, "/circle", "1.5 MB used · 10 MB free", "Oak Street")
		if page := bert.Get("/storage").Body; strings.Count(page, "B free") != 1 || pagetest.Contains(page, "@storage.backup") {
			w.T.Errorf("the storage page does not have exactly one figure for free space:\n%s", page)
		}
		check(zoe, "/storage", "Part of it is reserved for The person bert")
		check(oak.LoggedInBrowser("zoe"), "/storage", "The other houses only have space to back up")

		account, _ := oak.Circle().Account("zoe")
		field := "room-" + string(account.ID)
		bert.PostForm("/box/room", field, "0.0008")
		time.Sleep(3 * time.Second)
		for _, b := range boxes {
			check(b.LoggedInBrowser("zoe"), "/storage", "500 kB of 800 kB used · 300 kB free", "Your limit is 800 kB. Ask The person bert")
		}
		bert.PostForm("/box/room", field, "1")
		time.Sleep(3 * time.Second)
		check(zoe, "/storage", "limited by this box’s disk", "Your personal limit is 1.0 GB, but there isn’t that much space")

		bert.PostForm("/box", strings.Fields("given 0.002 hold ada hold bert hold zoe")...)
		time.Sleep(3 * time.Second)
		check(zoe, "/storage", "500 kB of 2.0 MB used · 1.5 MB free", "has limited the storage on this box")
		check(zoe, "/circle", "2.0 MB limit")

		oak.Stop()
		time.Sleep(time.Minute)
		check(bert, "/storage", "10 MB free")
		check(bert, "/circle", "Offline")
	})
}
