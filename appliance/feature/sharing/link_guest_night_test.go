//go:build night

package sharing_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/files/space"
)

// TestGuestUpload_EnforcesFileLimit checks that guests can upload at most 2,000 files through a
// share link, even if the user who shares the album moves those files, and that the link accepts
// more after some are deleted.
func TestGuestUpload_EnforcesFileLimit(t *testing.T) {
	runInLinkCircle(t, 1, func(c *linkEnv) {
		ada := c.oak.LoggedInBrowser("ada")
		p := ada.PostForm("/links/ask", "title", "Party", "once", strings.Repeat("x", 26))
		if again := ada.PostForm("/links/ask", "title", "Party", "once", strings.Repeat("x", 26)); again.FinalPath != p.FinalPath {
			c.t.Errorf("sent twice, it is %s and %s", p.FinalPath, again.FinalPath)
		}
		c.albumName = p.Matches(`href="/albums/([^"]*)"`)[0]
		may := c.newGuest(c.oak, testLink{publicURL: p.Matches(`>http://localhost(/s/\w+)</textarea>`)[0]}, "May")
		may.uploadFile("a.jpg", recentPhoto(2))
		fs := c.openSpace(c.oak, c.albumName)
		sent, err := fs.Stat(c.t.Context(), "/May/a.jpg")
		c.must(err)
		content, err := fs.Stage(c.t.Context(), bytes.NewReader(recentPhoto(2)))
		c.must(err)
		var all errgroup.Group
		all.SetLimit(100)
		for i := 1; i < sharelink.MaxGuestFilesPerLink; i++ {
			all.Go(func() error {
				_, err := fs.PutStaged(c.t.Context(), fmt.Sprintf("/%d.bin", i), content, space.PutOptions{Props: sent.Props})
				return err
			})
		}
		c.must(all.Wait())
		if a := may.beginUpload("b.jpg", 5); !strings.Contains(a.Why, "2,000 files") {
			c.t.Errorf("one more: %+v", a)
		}
		if a := may.uploadFile("a.jpg", recentPhoto(2)); !a.Done {
			c.t.Errorf("the last once more: %+v", a)
		}
		_, err = fs.Remove(c.t.Context(), "/1.bin", space.WriteOptions{})
		if c.must(err); !may.uploadFile("b.jpg", recentPhoto(3)).Done {
			c.t.Error("no room after one was removed")
		}
	})
}
