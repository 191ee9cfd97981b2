//go:build e2e

package upgrade

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
)

// checkSyncClientSeesWrite checks that a sync client at a new box immediately sees a file that was
// written at an old box, through the ETag of the parent folder.
func (c *testCircle) checkSyncClientSeesWrite(app, old davClient) {
	c.t.Helper()
	name := fmt.Sprintf("apps at %s", app.baseURL[strings.LastIndexByte(app.baseURL, ':')+1:])
	var a davResponse
	list := func(path string) (etag, body string) {
		var cookies []string
		for _, set := range a.header.Values("Set-Cookie") {
			cookies = append(cookies, strings.Split(set, ";")[0])
		}
		c.retryUntilOK(func() error {
			if a = app.requestURL("PROPFIND", app.baseURL+"/remote.php/webdav/"+path, "", "Depth", "1", "User-Agent", "mirall/3.7.3", "Cookie", strings.Join(cookies, "; ")); a.statusCode != http.StatusMultiStatus {
				return fmt.Errorf("a list for an app: %d %s", a.statusCode, a.body)
			}
			return nil
		})
		return regexp.MustCompile(`<d:getetag>[^<]+`).FindString(a.body), a.body
	}
	if a := old.requestFile("MKCOL", name, ""); a.statusCode != http.StatusCreated {
		c.t.Fatal(a)
	}
	before, _ := list(name)
	c.writeFiles(old, name+"/a.jpg")
	if after, body := list(name); after == "" || after == before || !strings.Contains(body, "a.jpg") {
		c.t.Errorf("the folder had %s, and has after a write: %s", before, body)
	}
}
