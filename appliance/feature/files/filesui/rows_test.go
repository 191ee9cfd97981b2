package filesui

import (
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/net/html"
)

// flattenHTML parses HTML as a browser does, and returns its elements, attributes and texts in
// document order.
func flattenHTML(t *testing.T, text string) (seen []string) {
	doc, err := html.Parse(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	for n := range doc.Descendants() {
		seen = append(seen, n.Data)
		for _, a := range n.Attr {
			seen = append(seen, a.Key+"="+a.Val)
		}
	}
	return seen
}

func injectionFileNames() []string {
	return []string{`"><script>alert(1)<`, `' onfocus='x`, `&lt;&amp &#x3c;`, `{} {name}`, `<!--`, `javascript:x?a=b&do=remove#c+%41`}
}

// TestRowRenderer_EscapesAllFields checks that no field of a row can inject HTML. A hostile text
// must produce the same document as a harmless word, with the text in place of the word.
func TestRowRenderer_EscapesAllFields(t *testing.T) {
	w, _ := newEnvWithBrowser(t)
	write := func(s string) []string {
		r := &rowRenderer{req: w.Renderer.NewRequest(httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil)), iconCache: map[string]string{}}
		file := entryRow{Name: s, DisplayName: s, PageURL: s, ContentURL: s, ThumbnailURL: s, SizeText: s, ModifiedText: s, ShareURL: s, CopyToOwnURL: s, Kind: "program", PageNumber: 2}
		lines := []entryRow{file, {Name: s, DisplayName: s, PageURL: s, ZipURL: s, ParentName: s, NewSiteURL: s, Kind: "folder", IsDir: true, Selected: true}}
		entries, err := r.RenderEntries(lines)
		checkboxes, _ := r.RenderCheckboxes(lines)
		if err != nil {
			t.Fatal(err)
		}
		return flattenHTML(t, string(entries+checkboxes))
	}
	for _, name := range injectionFileNames() {
		want := write("HARMLESS")
		for i := range want {
			want[i] = strings.ReplaceAll(want[i], "HARMLESS", name)
		}
		if diff := cmp.Diff(want, write(name)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestRowRenderer_URLsPointToFile(t *testing.T) {
	w, b := newEnvWithBrowser(t)
	for _, name := range injectionFileNames() {
		w.writeFiles(t, map[string]string{name: "x"})
	}
	res := b.Get("/files/ada")
	var targets []string
	for _, seen := range flattenHTML(t, res.Body) {
		if key, to, _ := strings.Cut(seen, "="); key == "href" || key == "action" {
			u, err := url.Parse(to)
			if err != nil || u.Scheme != "" {
				t.Fatalf("%s: %v", seen, err)
			}
			targets = append(targets, u.Path+" "+u.Query().Get("do")+u.Query().Get("pick"))
		}
	}
	for _, name := range injectionFileNames() {
		for _, want := range []string{"/files/ada/" + name + " ", "/get/ada/" + name + " ", "/files/ada/" + name + " rename", "/files/ada/" + name + " remove", "/files/ada " + name} {
			if !slices.Contains(targets, want) {
				t.Errorf("nothing leads to %q", want)
			}
		}
	}
}
