//go:build e2e && night

package upgrade

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"redhen/cmd/redhen/boxproc"
)

// publishWebxdcApp has the keeper of box i, which runs the current release, try to publish a webxdc
// app as a site.
func (c *testCircle) publishWebxdcApp(i int) error {
	c.t.Helper()
	dir := c.t.TempDir()
	must(c.t, os.WriteFile(filepath.Join(dir, "index.html"), []byte(`<script src="webxdc.js"></script>`), 0o600))
	_, err := boxproc.RunCommand(c.t.Context(), c.boxes[i].BinaryPath, c.boxes[i].StateDir, "", "site", "list", "--from", dir, "--as", keeperLogin(i), "--for", "everybody")
	return err
}

// checkSiteRefused checks that box i refuses to publish a website, and serves no data for it, while
// the circle has a box whose release is too old for websites.
func (c *testCircle) checkSiteRefused(i int) {
	c.t.Helper()
	c.checkContains(fmt.Sprint(c.publishWebxdcApp(i)), "A box in the circle needs an update first.")
	if body, err := readBody(http.Get(c.boxes[i].URL() + "/~list/_updates")); err == nil {
		c.t.Errorf("a site answers beside an old box: %s", body)
	}
}

// checkWebxdcAppReplicates checks that box i can publish a webxdc app as a website once every box
// runs a release that supports websites, and that an update of the app's data reaches the box with
// index other.
func (c *testCircle) checkWebxdcAppReplicates(i, other int) {
	c.t.Helper()
	must(c.t, c.publishWebxdcApp(i))
	at := c.boxes[i].URL() + "/~list/"
	script, err := readBody(http.Get(at + "webxdc.js"))
	must(c.t, err)
	me := regexp.MustCompile(`"addr":("\w+").*"secret":("\w+")`).FindStringSubmatch(script)
	_, err = readBody(http.Post(at+"_updates", "text/plain", strings.NewReader(`{"key":"k","as":`+me[1]+`,"secret":`+me[2]+`,"update":{"payload":"milk"}}`)))
	must(c.t, err)
	c.waitUntil("the other has the record", func() bool {
		body, _ := readBody(http.Get(c.boxes[other].URL() + "/~list/_updates")) // the box may not know the site yet
		return strings.Contains(body, "milk")
	})
}
