//go:build !race || long

package sitesui_test

import (
	"archive/zip"
	"bytes"
	"html"
	"io"
	"mime/multipart"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/provision/p2p/p2ptest"
)

// testEnv is three whole boxes in simulated time, and the browsers of their keepers.
type testEnv struct {
	*appliancetest.Env
	t               *testing.T
	ada, bert, carl testUser
}

func runInTestEnv(t *testing.T, fn func(testEnv)) {
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, appliancetest.Config{Net: p2ptest.Config{Latency: 20 * time.Millisecond}, EnableWebUI: true})
		for _, keeper := range []string{"ada", "bert", "carl"} {
			if b := w.StartBox(keeper+"s", keeper+" street", w.Net.AddMachine()); keeper == "ada" {
				b.CreateCircle("Henhouse", keeper)
			} else {
				b.Join(w.Boxes()[0], keeper)
			}
		}
		w.WaitForReplication(3, 5*time.Minute)
		w.WaitUntil("there are sites", time.Minute, func() bool {
			return !slices.ContainsFunc(w.Boxes(), func(b *appliancetest.Box) bool { return b.Sites().CheckCanCommit() != nil })
		})
		c := testEnv{Env: w, t: t}
		c.ada, c.bert, c.carl = c.browserAt(0, "ada"), c.browserAt(1, "bert"), c.browserAt(2, "carl")
		fn(c)
	})
}

// testUser is a browser.
type testUser struct {
	*appliancetest.Browser
	t         *testing.T
	accountID string
}

// browserAt logs somebody in at a house; nobody for an empty name.
func (c testEnv) browserAt(house int, login string) testUser {
	b := c.Boxes()[house]
	if login == "" {
		return testUser{b.NewBrowser(), c.t, ""}
	}
	acc, err := b.Circle().Account(login)
	if err != nil {
		c.t.Fatal(err)
	}
	return testUser{b.LoggedInBrowser(login), c.t, string(acc.ID)}
}

// waitForReplication lets all houses hear what one has done.
func (c testEnv) waitForReplication() { time.Sleep(time.Second) }

// testResponse is a page.
type testResponse struct {
	appliancetest.Response
	t *testing.T
}

func (p testUser) get(path string) testResponse { p.t.Helper(); return testResponse{p.Get(path), p.t} }

func (p testUser) postForm(path string, fields ...string) testResponse {
	p.t.Helper()
	return testResponse{p.Post(path, fields...), p.t}
}

// postMultipart posts a form with files: pairs of a field and its value, where "field=name" is a file.
func (p testUser) postMultipart(path string, pairs ...string) testResponse {
	p.t.Helper()
	body, contentType := encodeMultipart(pairs...)
	return testResponse{p.Do(http.MethodPost, path, bytes.NewReader(body), "Content-Type", contentType), p.t}
}

func encodeMultipart(pairs ...string) (body []byte, contentType string) {
	var b bytes.Buffer
	m := multipart.NewWriter(&b)
	for pair := range slices.Chunk(pairs, 2) {
		if field, name, file := strings.Cut(pair[0], "="); file {
			w, _ := m.CreateFormFile(field, name) // a buffer never fails
			io.WriteString(w, pair[1])
		} else {
			m.WriteField(field, pair[1])
		}
	}
	m.Close()
	return b.Bytes(), m.FormDataContentType()
}

// makeZip packs pairs of a name and its text.
func makeZip(pairs ...string) string {
	var b strings.Builder
	z := zip.NewWriter(&b)
	for pair := range slices.Chunk(pairs, 2) {
		w, _ := z.Create(pair[0]) // a buffer never fails
		io.WriteString(w, pair[1])
	}
	z.Close()
	return b.String()
}

var markupPattern = regexp.MustCompile(`(?s)<svg.*?</svg>|<head>.*?</head>|<[^>]*>`)

func (a testResponse) visibleText() string {
	return strings.Join(strings.Fields(html.UnescapeString(markupPattern.ReplaceAllString(a.Body, " "))), " ")
}

// assertContains fails the test unless people read all of these on the page.
func (a testResponse) assertContains(wants ...string) testResponse {
	a.t.Helper()
	for _, want := range wants {
		if !strings.Contains(a.visibleText(), want) {
			a.t.Errorf("%s (%d) lacks %q:\n%.1500s", a.Path, a.Status, want, a.visibleText())
		}
	}
	return a
}

// assertOmits is the opposite, for the markup too.
func (a testResponse) assertOmits(texts ...string) testResponse {
	a.t.Helper()
	for _, text := range texts {
		if strings.Contains(a.Body, text) {
			a.t.Errorf("%s (%d) has %q:\n%.1500s", a.Path, a.Status, text, a.visibleText())
		}
	}
	return a
}

// mustMatch returns the group of a pattern in the markup.
func (a testResponse) mustMatch(pattern string) string {
	a.t.Helper()
	m := regexp.MustCompile(pattern).FindStringSubmatch(a.Body)
	if m == nil {
		a.t.Fatalf("%s (%d) has no %s:\n%.1500s", a.Path, a.Status, pattern, a.visibleText())
	}
	return html.UnescapeString(m[1])
}

// hiddenFieldValue is the value of a hidden one.
func (a testResponse) hiddenFieldValue(name string) string {
	a.t.Helper()
	return a.mustMatch(`name="` + name + `" value="([^"]*)"`)
}

// textareaContent is the text in the editor.
func (a testResponse) textareaContent() string {
	a.t.Helper()
	return a.mustMatch(`(?s)<textarea name="text"[^>]*>\n(.*?)</textarea>`)
}
