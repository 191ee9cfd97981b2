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
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/p2p/p2ptest"
)

// testEnv is a circle of three boxes that run the full software in simulated time, with a browser
// for each keeper.
type testEnv struct {
	*appliancetest.Env
	t               *testing.T
	ada, bert, carl testUser
}

func runInTestEnv(t *testing.T, fn func(testEnv)) {
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, appliancetest.Config{NetworkConfig: p2ptest.Config{OneWayLatency: 20 * time.Millisecond}, EnableWebUI: true})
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

// testUser is a user's browser.
type testUser struct {
	*appliancetest.Browser
	t         *testing.T
	accountID string
}

// browserAt returns a browser in which the given user is logged in at a house. An empty login
// returns an anonymous browser.
func (e testEnv) browserAt(house int, login string) testUser {
	b := e.Boxes()[house]
	if login == "" {
		return testUser{b.NewBrowser(), e.t, ""}
	}
	acc, err := b.Circle().Account(login)
	if err != nil {
		e.t.Fatal(err)
	}
	return testUser{b.LoggedInBrowser(login), e.t, string(acc.ID)}
}

// waitForReplication gives the last change time to reach all houses.
func (e testEnv) waitForReplication() { time.Sleep(time.Second) }

// testResponse is a fetched page with assertion methods.
type testResponse struct {
	pagetest.Response
	t *testing.T
}

func (u testUser) get(path string) testResponse { u.t.Helper(); return testResponse{u.Get(path), u.t} }

func (u testUser) postForm(path string, fields ...string) testResponse {
	u.t.Helper()
	return testResponse{u.PostForm(path, fields...), u.t}
}

// postMultipart posts a multipart form, given as pairs of field name and value. A field name of the
// form "field=filename" sends a file.
func (u testUser) postMultipart(path string, pairs ...string) testResponse {
	u.t.Helper()
	body, contentType := encodeMultipart(pairs...)
	return testResponse{u.Do(http.MethodPost, path, bytes.NewReader(body), "Content-Type", contentType), u.t}
}

func encodeMultipart(pairs ...string) (body []byte, contentType string) {
	var b bytes.Buffer
	m := multipart.NewWriter(&b)
	for pair := range slices.Chunk(pairs, 2) {
		if field, name, file := strings.Cut(pair[0], "="); file {
			w, _ := m.CreateFormFile(field, name) // writing to a buffer never fails
			io.WriteString(w, pair[1])
		} else {
			m.WriteField(field, pair[1])
		}
	}
	m.Close()
	return b.Bytes(), m.FormDataContentType()
}

// makeZip returns a zip archive of files, given as pairs of name and content.
func makeZip(pairs ...string) string {
	var b strings.Builder
	z := zip.NewWriter(&b)
	for pair := range slices.Chunk(pairs, 2) {
		w, _ := z.Create(pair[0]) // writing to a buffer never fails
		io.WriteString(w, pair[1])
	}
	z.Close()
	return b.String()
}

var markupPattern = regexp.MustCompile(`(?s)<svg.*?</svg>|<head>.*?</head>|<[^>]*>`)

func (r testResponse) visibleText() string {
	return strings.Join(strings.Fields(html.UnescapeString(markupPattern.ReplaceAllString(r.Body, " "))), " ")
}

// assertContains fails the test unless the visible text of the page contains all of wants.
func (r testResponse) assertContains(wants ...string) testResponse {
	r.t.Helper()
	for _, want := range wants {
		if !strings.Contains(r.visibleText(), want) {
			r.t.Errorf("%s (%d) lacks %q:\n%.1500s", r.FinalPath, r.StatusCode, want, r.visibleText())
		}
	}
	return r
}

// assertOmits fails the test if the page, including its markup, contains any of texts.
func (r testResponse) assertOmits(texts ...string) testResponse {
	r.t.Helper()
	for _, text := range texts {
		if strings.Contains(r.Body, text) {
			r.t.Errorf("%s (%d) has %q:\n%.1500s", r.FinalPath, r.StatusCode, text, r.visibleText())
		}
	}
	return r
}

// mustMatch returns the first capture group of pattern in the page's markup.
func (r testResponse) mustMatch(pattern string) string {
	r.t.Helper()
	m := regexp.MustCompile(pattern).FindStringSubmatch(r.Body)
	if m == nil {
		r.t.Fatalf("%s (%d) has no %s:\n%.1500s", r.FinalPath, r.StatusCode, pattern, r.visibleText())
	}
	return html.UnescapeString(m[1])
}

// hiddenFieldValue returns the value of a hidden form field.
func (r testResponse) hiddenFieldValue(name string) string {
	r.t.Helper()
	return r.mustMatch(`name="` + name + `" value="([^"]*)"`)
}

// textareaContent returns the text in the edit form.
func (r testResponse) textareaContent() string {
	r.t.Helper()
	return r.mustMatch(`(?s)<textarea name="text"[^>]*>\n(.*?)</textarea>`)
}
