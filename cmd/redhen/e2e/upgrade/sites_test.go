//go:build e2e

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

// publishesAnApp has the keeper of a new box try to.
func (c *circle) publishesAnApp(i int) error {
	c.t.Helper()
	dir := c.t.TempDir()
	must(c.t, os.WriteFile(filepath.Join(dir, "index.html"), []byte(`<script src="webxdc.js"></script>`), 0o600))
	_, err := boxproc.Command(c.t.Context(), c.boxes[i].Program, c.boxes[i].Dir, "", "site", "list", "--from", dir, "--as", keeper(i), "--for", "everybody")
	return err
}

// hasNoSite guards that none is made beside an old box, and so no record of one.
func (c *circle) hasNoSite(i int) {
	c.t.Helper()
	c.has(fmt.Sprint(c.publishesAnApp(i)), "too old", "update")
	if said, err := read(http.Get(c.boxes[i].URL() + "/~list/_updates")); err == nil {
		c.t.Errorf("a site answers beside an old box: %s", said)
	}
}

// sharesAnApp guards that the same command works once every box reads it, and that a record comes to another house.
func (c *circle) sharesAnApp(i, other int) {
	c.t.Helper()
	must(c.t, c.publishesAnApp(i))
	at := c.boxes[i].URL() + "/~list/"
	script, err := read(http.Get(at + "webxdc.js"))
	must(c.t, err)
	me := regexp.MustCompile(`"addr":("\w+").*"secret":("\w+")`).FindStringSubmatch(script)
	_, err = read(http.Post(at+"_updates", "text/plain", strings.NewReader(`{"key":"k","as":`+me[1]+`,"secret":`+me[2]+`,"update":{"payload":"milk"}}`)))
	must(c.t, err)
	c.until("the other has the record", func() bool {
		said, _ := read(http.Get(c.boxes[other].URL() + "/~list/_updates")) // it may not know the site yet
		return strings.Contains(said, "milk")
	})
}
