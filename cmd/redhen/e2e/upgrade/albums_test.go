//go:build e2e

package upgrade

import (
	"net/url"
	"regexp"
	"strings"
)

// shares has the keeper of a new box ask for an album with the others, and for a link to a file. It returns the pages
// that answer, and then those that list albums and links.
func (c *circle) shares(i int) (answers, lists string) {
	c.t.Helper()
	c.writes(c.door(i, i), "shown.txt")
	album := url.Values{"title": {"Harvest"}}
	for _, m := range regexp.MustCompile(`name="who" value="(\w+)"`).FindAllStringSubmatch(c.page(i, "/albums/show", nil), -1) {
		album.Add("who", m[1])
	}
	link := url.Values{"space": {keeper(i)}, "path": {"shown.txt"}, "look": {"on"}, "end": {"never"}}
	answers = c.tries(i, "/albums/show", album) + c.tries(i, "/links/new", link)
	return answers, c.page(i, "/albums", nil) + c.page(i, "/links", nil)
}

// sharesNothing guards that no album and no link is made beside an old box, and that both pages say where that stands.
func (c *circle) sharesNothing(i int, oldHouse string) {
	c.t.Helper()
	c.has(c.page(i, "/albums/show", nil), oldHouse, "updated")
	c.has(c.page(i, "/links/ask", nil), oldHouse, "updated")
	answers, lists := c.shares(i)
	c.has(answers, oldHouse)
	if strings.Contains(lists, "Harvest") || strings.Contains(lists, "shown.txt") {
		c.t.Errorf("something is shared beside an old box:\n%s", lists)
	}
}

// sharesWith guards that the same forms work once every box reads them.
func (c *circle) sharesWith(i, other int) {
	c.t.Helper()
	_, lists := c.shares(i)
	c.has(lists, "Harvest", "shown.txt")
	c.until("the other has the album", func() bool { return strings.Contains(c.page(other, "/albums", nil), "Harvest") })
}
