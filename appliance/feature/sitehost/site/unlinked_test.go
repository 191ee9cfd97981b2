package site

import (
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func findUnlinkedIn(files map[string]string) []string {
	names, _ := FindUnlinked(slices.Collect(maps.Keys(files)), func(name string, _ int64) ([]byte, error) { return []byte(files[name]), nil })
	return names
}

func TestFindUnlinked(t *testing.T) {
	got := findUnlinkedIn(map[string]string{
		"index.html": `<a href="downloads/members.csv"><img srcset="img/_DSC1.jpg 2x"><a href=_docs/><a href="/_notes#a">
			<a href="_data/Gr%C3%BC%C3%9Fe%20(1).pdf?v=2"><link href="_css/a.css"><script src="_expo/js/entry.js"></script>`,
		"app.js": `fetch("_data\/menu.json")`, "news.md": `![](\_DSC3.jpg)`, "_css/a.css": "url(fonts/a.woff2)",
		"img/_DSC1.JPG": "", "img/_DSC2.JPG": "", "_DSC3.jpg": "", "_docs/index.html": "", "_notes.md": "", "_css/fonts/a.woff2": "",
		"_data/Grüße (1).pdf": "", "_data/menu.json": "", "_data/members.csv": "", "downloads/members.csv": "",
		"_expo/js/entry.js": "", "_expo/js/42.js": "", "_expo/users.csv": "",
		"_old.html": `<img src="_old.png">`, "_old.png": "", "_private/a.html": "_data/members.csv",
		"_next/a.js": "", "_astro/a.css": "", "_app/immutable/_a.js": "",
	})
	if diff := cmp.Diff([]string{"_data/members.csv", "_expo/users.csv", "_old.html", "_old.png", "img/_DSC2.JPG"}, got); diff != "" {
		t.Error(diff)
	}
}

// FuzzFindUnlinked checks that no text hides a link that follows it.
func FuzzFindUnlinked(f *testing.F) {
	f.Add("%ff\xc3İ\\_%")
	f.Fuzz(func(t *testing.T, text string) {
		if got := findUnlinkedIn(map[string]string{"index.md": text + " [a](_a/b.csv)", "_a/b.csv": ""}); len(got) > 0 {
			t.Errorf("%q hides the link", text)
		}
	})
}
