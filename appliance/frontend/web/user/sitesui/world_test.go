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

// circle is three whole boxes in simulated time, and the browsers of their keepers.
type circle struct {
	*appliancetest.World
	t               *testing.T
	ada, bert, carl person
}

func inCircle(t *testing.T, fn func(circle)) {
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, appliancetest.Config{Net: p2ptest.Config{Latency: 20 * time.Millisecond}, Pages: true})
		for _, keeper := range []string{"ada", "bert", "carl"} {
			if b := w.Box(keeper+"s", keeper+" street", w.Net.Spot()); keeper == "ada" {
				b.Found("Henhouse", keeper)
			} else {
				b.Join(w.Boxes()[0], keeper)
			}
		}
		w.AwaitComplete(3, 5*time.Minute)
		w.Until("there are sites", time.Minute, func() bool {
			return !slices.ContainsFunc(w.Boxes(), func(b *appliancetest.Box) bool { return b.Sites().Ready() != nil })
		})
		c := circle{World: w, t: t}
		c.ada, c.bert, c.carl = c.at(0, "ada"), c.at(1, "bert"), c.at(2, "carl")
		fn(c)
	})
}

// person is a browser.
type person struct {
	*appliancetest.Browser
	t  *testing.T
	id string
}

// at logs somebody in at a house; nobody for an empty name.
func (c circle) at(house int, login string) person {
	b := c.Boxes()[house]
	if login == "" {
		return person{b.Browser(), c.t, ""}
	}
	acc, err := b.Circle().Account(login)
	if err != nil {
		c.t.Fatal(err)
	}
	return person{b.LoggedIn(login), c.t, string(acc.ID)}
}

// heard lets all houses hear what one has done.
func (c circle) heard() { time.Sleep(time.Second) }

// answer is a page.
type answer struct {
	appliancetest.Page
	t *testing.T
}

func (p person) get(path string) answer { p.t.Helper(); return answer{p.Get(path), p.t} }

func (p person) post(path string, fields ...string) answer {
	p.t.Helper()
	return answer{p.Post(path, fields...), p.t}
}

// send posts a form with files: pairs of a field and its value, where "field=name" is a file.
func (p person) send(path string, pairs ...string) answer {
	p.t.Helper()
	body, kind := form(pairs...)
	return answer{p.Do(http.MethodPost, path, bytes.NewReader(body), "Content-Type", kind), p.t}
}

func form(pairs ...string) (body []byte, kind string) {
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

// zipOf packs pairs of a name and its text.
func zipOf(pairs ...string) string {
	var b strings.Builder
	z := zip.NewWriter(&b)
	for pair := range slices.Chunk(pairs, 2) {
		w, _ := z.Create(pair[0]) // a buffer never fails
		io.WriteString(w, pair[1])
	}
	z.Close()
	return b.String()
}

var tags = regexp.MustCompile(`(?s)<svg.*?</svg>|<head>.*?</head>|<[^>]*>`)

func (a answer) read() string {
	return strings.Join(strings.Fields(html.UnescapeString(tags.ReplaceAllString(a.Body, " "))), " ")
}

// has fails the test unless people read all of these on the page.
func (a answer) has(wants ...string) answer {
	a.t.Helper()
	for _, want := range wants {
		if !strings.Contains(a.read(), want) {
			a.t.Errorf("%s (%d) lacks %q:\n%.1500s", a.Path, a.Status, want, a.read())
		}
	}
	return a
}

// lacks is the opposite, for the markup too.
func (a answer) lacks(texts ...string) answer {
	a.t.Helper()
	for _, text := range texts {
		if strings.Contains(a.Body, text) {
			a.t.Errorf("%s (%d) has %q:\n%.1500s", a.Path, a.Status, text, a.read())
		}
	}
	return a
}

// find returns the group of a pattern in the markup.
func (a answer) find(pattern string) string {
	a.t.Helper()
	m := regexp.MustCompile(pattern).FindStringSubmatch(a.Body)
	if m == nil {
		a.t.Fatalf("%s (%d) has no %s:\n%.1500s", a.Path, a.Status, pattern, a.read())
	}
	return html.UnescapeString(m[1])
}

// field is the value of a hidden one.
func (a answer) field(name string) string {
	a.t.Helper()
	return a.find(`name="` + name + `" value="([^"]*)"`)
}

// typed is the text in the editor.
func (a answer) typed() string {
	a.t.Helper()
	return a.find(`(?s)<textarea name="text"[^>]*>\n(.*?)</textarea>`)
}
