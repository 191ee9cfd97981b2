//go:build !race || long

package sharing_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/imports/importer/importertest"
	"redhen/appliance/media/photometa"
	"redhen/appliance/media/phototest"
)

// assertZipHas checks the comma-separated names of the files in the ZIP download of a link.
func (te *linkEnv) assertZipHas(l testLink, want string) {
	te.t.Helper()
	visitor := te.oak.NewBrowser()
	files := te.unzip(visitor.Get(visitor.Get(l.publicURL).Matches(`href="([^"]*/zip/[^"]*)"`)[0]))
	if got := strings.Join(slices.Sorted(maps.Keys(files)), ","); got != want {
		te.t.Errorf("the ZIP file has %s, want %s", got, want)
	}
}

func TestLink_WithholdsSidecars(t *testing.T) {
	runInLinkCircle(t, 1, func(c *linkEnv) {
		const cue, track = "1\n00:00:01,000 --> 00:00:02,000\n", `<gpx><trkpt lat="48.85" lon="2.29"/></gpx>`
		for name, content := range map[string]string{
			"a.avi": "RIFF\x10\x00\x00\x00AVI LIST", "a.SRT": cue + "[latitude: 48.85]", "a.gpx": track, "a.THM": string(recentPhoto(2)), "a.avi.json": "{}",
			"a.en.srt": cue + "Hello", "hike.gpx": track, "list.json": "[]", "#recycle/old.txt": "deleted",
		} {
			c.putFile("ada", "/Trip/"+name, []byte(content))
		}
		ada, visitor := c.oak.LoggedInBrowser("ada"), c.oak.NewBrowser()
		c.assertZipHas(c.createLink(ada, "space", "ada", "path", "/Trip"), "Not in here.txt,a.en.srt,hike.gpx,list.json")
		c.assertZipHas(c.createLink(ada, "space", "ada", "path", "/Trip", "places", "on"), "a.SRT,a.THM,a.avi,a.avi.json,a.en.srt,a.gpx,hike.gpx,list.json")
		for _, name := range []string{"a.SRT", "a.THM"} {
			page := visitor.Get(c.createLink(ada, "space", "ada", "path", "/Trip/"+name).publicURL)
			visitor.Get(page.Matches(`href="([^"]*/get/[^"]*)"`)[0]).WantStatus(409).WantText("@guest.sidecar.do")
		}
		visitor.Get(c.createLink(ada, "space", "ada", "path", "/Trip/a.avi").publicURL).WantStatus(200).WantText("@guest.place.do")
	})
}

func TestLink_WithholdsPhotoExports(t *testing.T) {
	runInLinkCircle(t, 1, func(c *linkEnv) {
		for name, entry := range map[string]string{
			"renamed.zip": "Takeout/Google Fotos/a.jpg", "Photos iCloud.zip": "Photos/a.jpg", "letters.zip": "a.txt", "iCloud.docx": "word/document.xml",
		} {
			c.putFile("ada", "/Trip/"+name, importertest.Zip(map[string][]byte{entry: []byte("content")}))
		}
		c.assertZipHas(c.createLink(c.oak.LoggedInBrowser("ada"), "space", "ada", "path", "/Trip"), "Not in here.txt,iCloud.docx,letters.zip")
	})
}

func TestLink_RedactsMotionPhotoVideo(t *testing.T) {
	runInLinkCircle(t, 1, func(c *linkEnv) {
		video := c.readSampleWithSecrets("film.mp4")
		c.putFile("ada", "/motion.avif", append(c.readSampleWithSecrets("still.avif"), phototest.ISOBox("mpvd", video)...))
		visitor := c.oak.NewBrowser()
		page := visitor.Get(c.createLink(c.oak.LoggedInBrowser("ada"), "space", "ada", "path", "/motion.avif").publicURL)
		got := visitor.Get(page.Matches(`href="([^"]*/get/[^"?]*)`)[0] + "?motion")
		if got.Header.Get("Content-Type") != "video/mp4" || len(got.Body) != len(video) || strings.Contains(got.Body, "SECRET") {
			c.t.Errorf("status %d, header %v; want the redacted video of %d bytes", got.StatusCode, got.Header, len(video))
		}
	})
}

func TestHiddenPhoto_LeavesLinksAlbumsAndSearch(t *testing.T) {
	runInLinkCircle(t, 1, func(c *linkEnv) {
		const path = "/Trip/private.jpg"
		c.WaitUntil("photos can be hidden", 10*time.Minute, photoLibraryOf(c.oak).CanHide)
		c.putFile("ada", path, recentPhoto(2))
		c.putFile("ada", "/Trip/notes.txt", []byte("notes"))
		ctx, own, shared := c.t.Context(), c.openSpace(c.oak, "ada"), c.openSpace(c.oak, c.albumName)
		_, err := album.CopyFiles(ctx, shared, "/", own, path)
		c.must(err)
		ada, visitor := c.oak.LoggedInBrowser("ada"), c.oak.NewBrowser()
		albumLink, folderLink, fileLink := c.createLink(ada), c.createLink(ada, "space", "ada", "path", "/Trip"), c.createLink(ada, "space", "ada", "path", path)
		photoURL := visitor.Get(folderLink.publicURL).Matches(`href="([^"]*/photo/[^"]*)"`)[0]
		assertMentioned := func(want bool) {
			c.t.Helper()
			var events string
			c.must(albumsOf(c.oak).EventSource(shared.Identity().Shard).ForEach(ctx, func(e album.Event) { events += e.FilePath }))
			for place, text := range map[string]string{
				"album download": ada.Get("/zip/" + c.albumName + "/").Body, "activity": events,
				"album": ada.Get("/albums/" + c.albumName).Body, "album link": visitor.Get(albumLink.publicURL).Body, "search": ada.Get("/files/ada?q=priv").Body,
			} {
				if strings.Contains(text, "private.jpg") != want {
					c.t.Errorf("%s mentions the photo: %t, want %t", place, !want, want)
				}
			}
		}

		c.must(photoLibraryOf(c.oak).SetVisibility(ctx, own, []string{path}, photometa.Hidden))
		assertMentioned(false)
		c.assertZipHas(albumLink, "one.jpg")
		c.assertZipHas(folderLink, "notes.txt")
		c.assertGone(fileLink, c.oak)
		for _, route := range []string{"/photo/", "/get/", "/print/", "/screen/"} {
			visitor.Get(strings.Replace(photoURL, "/photo/", route, 1)).WantStatus(404)
		}
		ada.PostForm("/links/new", "space", "ada", "path", path, "look", "on").Matches(`(Hidden photos aren’t shared)`)
		if got, err := album.CopyFiles(ctx, shared, "/", own, "/Trip"); err != nil || got.CopiedCount != 1 || got.HiddenCount != 1 {
			c.t.Errorf("copying the folder: %+v, %v", got, err)
		}

		c.must(photoLibraryOf(c.oak).SetVisibility(ctx, own, []string{path}, photometa.Archived))
		assertMentioned(true)
		c.assertZipHas(folderLink, "notes.txt,private.jpg")
		visitor.Get(fileLink.publicURL).WantStatus(200)
	})
}
