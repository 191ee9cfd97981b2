//go:build e2e

package upgrade

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
)

// appsFollow has an app at a new box see at once what is written at an old one, by the ETags of the folders above it.
func (c *circle) appsFollow(app, old door) {
	c.t.Helper()
	name := fmt.Sprintf("apps at %s", app.at[strings.LastIndexByte(app.at, ':')+1:])
	var a answer
	list := func(path string) (tag, whole string) {
		var cookies []string
		for _, set := range a.header.Values("Set-Cookie") {
			cookies = append(cookies, strings.Split(set, ";")[0])
		}
		c.soon(func() error {
			if a = app.send("PROPFIND", app.at+"/remote.php/webdav/"+path, "", "Depth", "1", "User-Agent", "mirall/3.7.3", "Cookie", strings.Join(cookies, "; ")); a.code != http.StatusMultiStatus {
				return fmt.Errorf("a list for an app: %d %s", a.code, a.body)
			}
			return nil
		})
		return regexp.MustCompile(`<d:getetag>[^<]+`).FindString(a.body), a.body
	}
	if a := old.do("MKCOL", name, ""); a.code != http.StatusCreated {
		c.t.Fatal(a)
	}
	before, _ := list(name)
	c.writes(old, name+"/a.jpg")
	if after, whole := list(name); after == "" || after == before || !strings.Contains(whole, "a.jpg") {
		c.t.Errorf("the folder had %s, and has after a write: %s", before, whole)
	}
}
