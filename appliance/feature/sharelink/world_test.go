//go:build !race || long

package sharelink_test

import (
	"archive/zip"
	"bytes"
	"html"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/album"
	"redhen/appliance/feature/sharelink"
	"redhen/appliance/files/space"
	"redhen/appliance/media/phototest"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2ptest"
)

// circle is some houses, and an album of Ada's.
type circle struct {
	*appliancetest.World
	t               *testing.T
	oak, mill, hill *appliancetest.Box
	ada             ident.AccountID
	album           string
}

// today is a time that a clock may show: that of a simulation begins in 2000, as if it was never set.
func today() time.Time { return time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC) }

func inCircle(t *testing.T, houses int, fn func(*circle)) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(today()))
		fn(newCircle(t, houses))
	})
}

func newWorld(t *testing.T) *circle {
	return &circle{t: t, World: appliancetest.New(t, appliancetest.Config{Net: p2ptest.Config{Latency: 20 * time.Millisecond}, Pages: true})}
}

func newCircle(t *testing.T, houses int) *circle {
	c := newWorld(t)
	c.oak = c.Box("oak", "Oak Street", c.Net.Spot())
	c.oak.Found("Henhouse", "ada")
	if houses > 1 {
		c.mill = c.Box("mill", "Mill Lane", c.Net.Spot())
		c.mill.Join(c.oak, "bert")
	}
	if houses > 2 {
		c.hill = c.Box("hill", "Hill Top", c.Net.Spot())
		c.hill.Join(c.oak, "carl")
	}
	c.Until("the level has risen", 10*time.Minute, func() bool { return c.oak.Node().Level() >= sharelink.Level })
	account, err := c.oak.Circle().Account("ada")
	c.must(err)
	a, err := c.oak.Albums().Make(t.Context(), account.ID, album.Wish{Title: "Wedding <b>"})
	c.must(err)
	c.ada, c.album = account.ID, a.Name
	c.put(c.album, "/one.jpg", photo(1))
	c.AwaitComplete(houses, 5*time.Minute)
	return c
}

func (c *circle) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func photo(seed int) []byte {
	return phototest.Photo{Seed: seed, When: today().Add(-time.Duration(seed) * time.Hour)}.JPEG()
}

// telling returns a file that has the word SECRET where its place and its owner stand.
func (c *circle) telling(name string) []byte {
	b, err := os.ReadFile("../../media/redact/testdata/" + name)
	c.must(err)
	return b
}

func (c *circle) files(at *appliancetest.Box, name string) *space.FS {
	c.t.Helper()
	fs, err := at.Space(c.t.Context(), c.ada, name)
	c.must(err)
	return fs
}

func (c *circle) put(name, path string, body []byte) {
	c.t.Helper()
	fs := c.files(c.oak, name)
	dir, _ := space.Split(path)
	_, err := fs.ArriveFolder(c.t.Context(), dir)
	c.must(err)
	_, err = fs.Put(c.t.Context(), path, bytes.NewReader(body), space.PutOptions{})
	c.must(err)
}

// made is a link: the address that it opens, and its page for Ada.
type made struct{ at, page string }

// link makes one by the pages; fields come before those of a plain link to the album.
func (c *circle) link(ada *appliancetest.Browser, fields ...string) made {
	c.t.Helper()
	p := ada.Post("/links/new", append(fields, "space", c.album, "look", "on")...)
	return made{c.find(p, `>http://localhost(/s/[a-z2-7]{26})</textarea>`)[0], p.Path}
}

// find returns what the group of a pattern matches on a page, at least once.
func (c *circle) find(p appliancetest.Page, pattern string) (found []string) {
	c.t.Helper()
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(p.Body, -1) {
		found = append(found, html.UnescapeString(m[1]))
	}
	if len(found) == 0 {
		c.t.Fatalf("no %s at %s (%d):\n%s", pattern, p.Path, p.Status, text(p))
	}
	return found
}

var tags = regexp.MustCompile(`(<[^>]*>|\s)+`)

func text(p appliancetest.Page) string {
	return html.UnescapeString(tags.ReplaceAllString(p.Body, " "))
}

func (c *circle) says(p appliancetest.Page, status int, wants ...string) {
	c.t.Helper()
	for _, want := range append(wants, "") {
		if p.Status != status || !strings.Contains(text(p), want) {
			c.t.Fatalf("%s: %d, want %d and %q:\n%.1500s", p.Path, p.Status, status, want, text(p))
		}
	}
}

// opens has a browser that never saw the circle take the first photo of a link at each box.
func (c *circle) opens(l made, boxes ...*appliancetest.Box) {
	c.t.Helper()
	for _, b := range boxes {
		br := b.Browser()
		stage := br.Get(c.find(br.Get(l.at), `href="([^"]*/photo/[^"]*)"`)[0])
		if got := br.Get(c.find(stage, `href="([^"]*/get/[^"]*)"`)[0]); got.Status != 200 || len(got.Body) != len(photo(1)) {
			c.t.Fatalf("at %s: %d, %d bytes", b.Name, got.Status, len(got.Body))
		}
	}
}

func (c *circle) ended(l made, boxes ...*appliancetest.Box) {
	c.t.Helper()
	for _, b := range boxes {
		c.says(b.Browser().Get(l.at), 404, "does not open any more")
	}
}

func (c *circle) rests(l made, at *appliancetest.Box, why string) {
	c.t.Helper()
	c.says(at.Browser().Get(l.at), 503, "This link rests just now.", why)
}

// unpack returns the files of a zip by their names.
func (c *circle) unpack(p appliancetest.Page) map[string]string {
	c.t.Helper()
	z, err := zip.NewReader(strings.NewReader(p.Body), int64(len(p.Body)))
	c.must(err)
	files := map[string]string{}
	for _, f := range z.File {
		r, err := f.Open()
		c.must(err)
		b, err := io.ReadAll(r)
		c.must(err)
		files[f.Name] = string(b)
	}
	return files
}
