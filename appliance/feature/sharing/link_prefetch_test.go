//go:build !race || long

package sharing_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"redhen/appliance/media/phototest"
)

// TestViewer_PrefetchesNeighboursInItsOwnOrder opens viewer pages without their images, and checks
// which full-screen images are then ready without decoding.
func TestViewer_PrefetchesNeighboursInItsOwnOrder(t *testing.T) {
	runInLinkCircle(t, 1, func(c *linkEnv) {
		ada, guest := c.oak.LoggedInBrowser("ada"), c.oak.NewBrowser()
		names, year := []string{"a-hen", "b-egg", "c-hen", "d-egg", "e-hen"}, 2010
		check := func(spaceName, folder string, openViewer func(), want ...string) {
			c.t.Helper()
			year++
			fs := c.openSpace(c.oak, spaceName)
			_, err := fs.EnsureFolder(c.t.Context(), folder)
			c.must(err)
			for i, day := range []int{3, 1, 5, 2, 4} { // by date, the order is b, d, a, e, c
				path := fmt.Sprint(folder, "/", names[i], ".jpg")
				c.putFile(spaceName, path, phototest.Photo{TakenAt: time.Date(year, 5, day, 12, 0, 0, 0, time.UTC)}.JPEG())
				c.must(photoLibraryOf(c.oak).SetRotation(c.t.Context(), fs, path, i%2))
			}
			time.Sleep(time.Minute)
			openViewer()
			time.Sleep(time.Second)
			ready := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
				return photoLibraryOf(c.oak).CachedFullScreenImage(c.t.Context(), fs, folder+"/"+name+".jpg") == nil
			})
			if !slices.Equal(ready, want) {
				c.t.Errorf("in %s, the images of %q are ready, want %q", folder, ready, want)
			}
		}
		check("ada", "/timeline", func() { ada.Get("/photo/ada/timeline/a-hen.jpg") }, "a-hen", "d-egg", "e-hen")
		check("ada", "/search", func() { ada.Get("/photo/ada/search/a-hen.jpg?q=hen") }, "a-hen", "e-hen")
		check(c.albumName, "/album", func() { ada.Get("/photo/" + c.albumName + "/album/d-egg.jpg") }, "a-hen", "b-egg", "d-egg")
		check("ada", "/link", func() {
			folder := guest.Get(c.createLink(ada, "space", "ada", "path", "/link").publicURL)
			guest.Get(folder.Matches(`href="([^"]*/photo/[^"]*)"`)[0])
		}, "a-hen", "b-egg")
	})
}
