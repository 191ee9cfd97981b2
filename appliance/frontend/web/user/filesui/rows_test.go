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

// seenIn returns what a browser makes of HTML: elements, attributes and texts, in their order.
func seenIn(t *testing.T, text string) (seen []string) {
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

func hostileNames() []string {
	return []string{`"><script>alert(1)<`, `' onfocus='x`, `&lt;&amp &#x3c;`, `{} {name}`, `<!--`, `javascript:x?a=b&do=remove#c+%41`}
}

// Whatever stands in any field of a line, the page is that of a harmless word, with the text in its places.
func TestTextStaysTextInRows(t *testing.T) {
	w, _ := ada(t)
	write := func(s string) []string {
		r := &rows{q: w.site.Request(httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil)), icons: map[string]string{}}
		file := line{Name: s, Shown: s, URL: s, Get: s, Small: s, Size: s, When: s, Show: s, Keep: s, Kind: "program", Page: 2}
		lines := []line{file, {Name: s, Shown: s, URL: s, Zip: s, Where: s, Site: s, Kind: "folder", Dir: true, Picked: true}}
		entries, err := r.Entries(lines)
		ticks, _ := r.Ticks(lines)
		if err != nil {
			t.Fatal(err)
		}
		return seenIn(t, string(entries+ticks))
	}
	for _, name := range hostileNames() {
		want := write("HARMLESS")
		for i := range want {
			want[i] = strings.ReplaceAll(want[i], "HARMLESS", name)
		}
		if diff := cmp.Diff(want, write(name)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestTheAddressesOfARowLeadToItsFile(t *testing.T) {
	w, b := ada(t)
	for _, name := range hostileNames() {
		w.put(t, map[string]string{name: "x"})
	}
	body, _ := b.get("/files/ada")
	var led []string
	for _, seen := range seenIn(t, body) {
		if key, to, _ := strings.Cut(seen, "="); key == "href" || key == "action" {
			u, err := url.Parse(to)
			if err != nil || u.Scheme != "" {
				t.Fatalf("%s: %v", seen, err)
			}
			led = append(led, u.Path+" "+u.Query().Get("do")+u.Query().Get("pick"))
		}
	}
	for _, name := range hostileNames() {
		for _, want := range []string{"/files/ada/" + name + " ", "/get/ada/" + name + " ", "/files/ada/" + name + " rename", "/files/ada/" + name + " remove", "/files/ada " + name} {
			if !slices.Contains(led, want) {
				t.Errorf("nothing leads to %q", want)
			}
		}
	}
}
