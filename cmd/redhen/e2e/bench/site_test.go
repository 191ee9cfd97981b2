//go:build bench

package bench

import (
	"bytes"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/feature/websites/siteapi"
)

// TestSite_FirstEdit measures the first save in the editor of a site with 5,000 files: after 25 s
// of typing, and right after the editor has opened. The baseline is the second save.
func TestSite_FirstEdit(t *testing.T) {
	requireTools(t)
	c := newThreeHouseCircle(t)
	b := c.boxes[0]
	d := c.addUser(t, b, "mia").clientFor(b)
	files := fstest.MapFS{"index.md": {Data: []byte("Eggs")}}
	for n := range site.MaxFiles - 1 {
		files[fmt.Sprintf("%d/%d.md", n%50, n)] = &fstest.MapFile{Data: fmt.Append(nil, "Page ", n)}
	}
	eventually(t, func() error { // a new circle takes a moment to reach the format level of sites
		_, err := siteapi.PublishFolder(t.Context(), b.Client, "eggs", d.login, "", files)
		return err
	})
	c.waitUntilReplicated(t)
	browser := d.newWebSession(t)
	first, second := d.timeSiteEdit(t, browser, "First", 25*time.Second), d.timeSiteEdit(t, browser, "Second", 0)
	printMeasurement("site_first_edit", first.Seconds(), "s", second.Seconds())
	d.siteDAVRequest(t, http.MethodDelete, site.DraftDir)
	printMeasurement("site_first_edit_at_once", d.timeSiteEdit(t, browser, "Third", 0).Seconds(), "s", second.Seconds())
}

// timeSiteEdit opens the front page in the editor, waits, and saves text. It returns the time from
// the click on Save until the next page has loaded.
func (c userClient) timeSiteEdit(t *testing.T, browser *http.Client, text string, typing time.Duration) time.Duration {
	address := c.baseURL + "/site/eggs/edit?file=index.md"
	var editor, body bytes.Buffer
	must(t, httpGet(browser, address, &editor))
	time.Sleep(typing)
	form := multipart.NewWriter(&body)
	must(t, form.WriteField("base", regexp.MustCompile(`name="base" value="([^"]*)"`).FindStringSubmatch(editor.String())[1]))
	must(t, form.WriteField("text", text))
	must(t, form.Close())
	req, err := http.NewRequest(http.MethodPost, address, &body)
	must(t, err)
	req.Header.Set("Content-Type", form.FormDataContentType())
	req.Header.Set("Origin", c.baseURL)
	spent := timeCall(func() { _, err = doRequest(browser, req, io.Discard) })
	must(t, err)
	if got := c.siteDAVRequest(t, http.MethodGet, site.DraftDir+"/index.md"); got != text {
		t.Fatalf("the draft has %q, want %q", got, text)
	}
	return spent
}

func (c userClient) siteDAVRequest(t *testing.T, method, path string) string {
	req, err := http.NewRequest(method, c.baseURL+"/dav/eggs"+path, nil)
	must(t, err)
	req.SetBasicAuth(c.login, c.appPassword)
	var body strings.Builder
	_, err = doRequest(c.httpClient, req, &body)
	must(t, err)
	return body.String()
}
