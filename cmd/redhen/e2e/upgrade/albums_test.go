//go:build e2e && night

package upgrade

import (
	"net/url"
	"regexp"
	"strings"
)

// tryCreateShares has the keeper of box i, which runs the current release, request an album shared
// with the other users and a share link to a file. It returns the response pages, and the pages
// that list albums and links.
func (c *testCircle) tryCreateShares(i int) (responses, lists string) {
	c.t.Helper()
	c.writeFiles(c.newDAVClient(i, i), "shown.txt")
	album := url.Values{"title": {"Harvest"}}
	for _, m := range regexp.MustCompile(`name="who" value="(\w+)"`).FindAllStringSubmatch(c.mustBrowse(i, "/albums/show", nil), -1) {
		album.Add("who", m[1])
	}
	link := url.Values{"space": {keeperLogin(i)}, "path": {"shown.txt"}, "look": {"on"}, "end": {"never"}}
	responses = c.tryBrowse(i, "/albums/show", album) + c.tryBrowse(i, "/links/new", link)
	return responses, c.mustBrowse(i, "/albums", nil) + c.mustBrowse(i, "/links", nil)
}

// checkSharingRefused checks that no album and no share link can be created while the circle has an
// old box, and that both pages name the house of that box.
func (c *testCircle) checkSharingRefused(i int, oldHouse string) {
	c.t.Helper()
	c.checkContains(c.mustBrowse(i, "/albums/show", nil), oldHouse, "updated")
	c.checkContains(c.mustBrowse(i, "/links/ask", nil), oldHouse, "updated")
	responses, lists := c.tryCreateShares(i)
	c.checkContains(responses, oldHouse)
	if strings.Contains(lists, "Harvest") || strings.Contains(lists, "shown.txt") {
		c.t.Errorf("something is shared beside an old box:\n%s", lists)
	}
}

// checkSharingWorks checks that an album and a share link can be created at box i once every box
// runs a release that supports them, and that the album reaches the box with index other.
func (c *testCircle) checkSharingWorks(i, other int) {
	c.t.Helper()
	_, lists := c.tryCreateShares(i)
	c.checkContains(lists, "Harvest", "shown.txt")
	c.waitUntil("the other has the album", func() bool { return strings.Contains(c.mustBrowse(other, "/albums", nil), "Harvest") })
}
