//go:build e2e && night

package upgrade

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"image"
	"image/jpeg"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/imports/importer/importertest"
	"redhen/cmd/redhen/boxproc"
	"redhen/images/layout"
)

// jpegWithXMPDate returns a photo whose only date is in XMP, which the second release did not read.
func jpegWithXMPDate(t *testing.T, day string) string {
	var plain bytes.Buffer
	must(t, jpeg.Encode(&plain, image.NewGray(image.Rect(0, 0, 64, 48)), nil))
	segment := "http://ns.adobe.com/xap/1.0/\x00" + `<x:xmpmeta xmlns:x="adobe:ns:meta/">` +
		`<rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">` +
		`<rdf:Description xmlns:exif="http://ns.adobe.com/exif/1.0/" exif:DateTimeOriginal="` + day + `T10:30:00"/></rdf:RDF></x:xmpmeta>`
	header := binary.BigEndian.AppendUint16([]byte("\xff\xd8\xff\xe1"), uint16(2+len(segment)))
	return string(header) + segment + plain.String()[2:]
}

// waitForPageText waits until the page at path on box 0 contains want.
func (c *testCircle) waitForPageText(path, want string) {
	c.t.Helper()
	c.retryUntilOK(func() error {
		if page := c.tryBrowse(0, path, nil); !strings.Contains(page, want) {
			return fmt.Errorf("%s lacks %q: %.2000q", path, want, page)
		}
		return nil
	})
}

// An update corrects the dates in a library that the second release has read, except those that a
// user has set. The other box keeps the circle at level 2, so the update can also be rolled back.
func TestSecondRelease_PhotoLibraryIsCorrected(t *testing.T) {
	t.Parallel()
	old, current := buildAtCommit(t, secondReleaseCommit, "redhen"), buildCurrent(t, "")
	c := createCircle(t, old, 2)
	const photo, thumbnail, jpegStart = "/photo/keeper0/", "/print/keeper0/", "\xff\xd8\xff"
	for name, day := range map[string]string{"scan.jpg": "1987-06-05", "dated.jpg": "1999-09-09"} {
		if a := c.newDAVClient(0, 0).requestFile("PUT", name, jpegWithXMPDate(t, day)); a.statusCode != http.StatusCreated {
			t.Fatalf("PUT %s: %d %s", name, a.statusCode, a.body)
		}
		c.waitForPageText(thumbnail+name, jpegStart)
		c.waitForPageText(photo+name, `name="day" value="20`) // the day of the upload
	}
	c.mustBrowse(0, photo+"dated.jpg", url.Values{"what": {"date"}, "day": {"1961-05-20"}, "time": {"10:00"}})

	for _, program := range []string{current, old} {
		c.restartBox(0, program)
		c.waitUntilSafe(2)
		c.waitForPageText(photo+"scan.jpg", `name="day" value="1987-06-05"`) // the old release reads the stored result
		c.waitForPageText(photo+"dated.jpg", `name="day" value="1961-05-20"`)
		c.waitForPageText(thumbnail+"scan.jpg", jpegStart)
	}
}

func TestSecondRelease_ImportLeavesOutOnlyHiddenPhotos(t *testing.T) {
	t.Parallel()
	current := buildCurrent(t, "")
	c := createCircle(t, buildAtCommit(t, secondReleaseCommit, "redhen"), 2)
	files, taken := map[string][]byte{}, time.Date(2014, 7, 1, 12, 0, 0, 0, time.UTC)
	for i, flag := range []string{"favorited", "archived", "inLockedFolder"} {
		name := flag + ".jpg"
		files[name], files[name+".json"] = importertest.FakeJPEG(i, 100, taken), importertest.TakeoutSidecar(name, taken, flag, true)
	}
	takeout := filepath.Join(t.TempDir(), "takeout.zip")
	must(t, os.WriteFile(takeout, importertest.Zip(files), 0o600))
	updateAndImport := func(box int) string {
		c.restartBox(box, current)
		c.waitUntilSafe(2)
		if box == 1 {
			c.waitForLevel(layout.FormatLevel, c.boxes...)
		}
		out, err := boxproc.RunCommand(t.Context(), current, c.boxes[0].StateDir, "", "import", "--yes", "--for", keeperLogin(0), takeout)
		must(t, err)
		return string(out)
	}
	c.checkContains(updateAndImport(0), `"came": 2`, `"archived": 1`, `"withheld": 1`, `"safe": false`, "inLockedFolder.jpg", "update all boxes")
	c.checkContains(updateAndImport(1), `"came": 3`, `"hidden": 1`)
}
