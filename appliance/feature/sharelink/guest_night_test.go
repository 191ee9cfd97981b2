//go:build night

package sharelink_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/sharelink"
	"redhen/appliance/files/space"
)

// Rule: a link takes 2,000 files, wherever the host moves them, and more when some are removed.
func TestALinkIsFull(t *testing.T) {
	inCircle(t, 1, func(c *circle) {
		ada := c.oak.LoggedIn("ada")
		p := ada.Post("/links/ask", "title", "Party", "once", strings.Repeat("x", 26))
		if again := ada.Post("/links/ask", "title", "Party", "once", strings.Repeat("x", 26)); again.Path != p.Path {
			c.t.Errorf("sent twice, it is %s and %s", p.Path, again.Path)
		}
		c.album = c.find(p, `href="/albums/([^"]*)"`)[0]
		may := c.guest(c.oak, made{at: c.find(p, `>http://localhost(/s/\w+)</textarea>`)[0]}, "May")
		may.send("a.jpg", photo(2))
		fs := c.files(c.oak, c.album)
		sent, err := fs.Stat(c.t.Context(), "/May/a.jpg")
		c.must(err)
		content, err := fs.Keep(c.t.Context(), bytes.NewReader(photo(2)))
		c.must(err)
		var all errgroup.Group
		all.SetLimit(100)
		for i := 1; i < sharelink.MaxFiles; i++ {
			all.Go(func() error {
				_, err := fs.PutKept(c.t.Context(), fmt.Sprintf("/%d.bin", i), content, space.PutOptions{Props: sent.Props})
				return err
			})
		}
		c.must(all.Wait())
		if a := may.begin("b.jpg", 5); !strings.Contains(a.Why, "2,000 files") {
			c.t.Errorf("one more: %+v", a)
		}
		if a := may.send("a.jpg", photo(2)); !a.Done {
			c.t.Errorf("the last once more: %+v", a)
		}
		_, err = fs.Remove(c.t.Context(), "/1.bin", space.WriteOptions{})
		if c.must(err); !may.send("b.jpg", photo(3)).Done {
			c.t.Error("no room after one was removed")
		}
	})
}
