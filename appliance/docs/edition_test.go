package docs

import (
	"io/fs"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"redhen/appliance/i18n"
)

func TestServe_RedirectsTypedAddressesToThePreferredLanguage(t *testing.T) {
	german := []string{"Accept-Language", "de-AT,de;q=0.9,en;q=0.8"}
	for _, c := range []struct {
		target   string
		header   []string
		location string // empty if the page is served at once
	}{
		{"/help/", german, "/help/de/"},
		{"/help/guide/start", german, "/help/de/guide/start"},
		{"/help/guide/start.md", german, "/help/de/guide/start"},
		{"/help/?q=a+b", german, "/help/de/?q=a+b"},
		{"/help/guide/start", []string{"Cookie", i18n.LanguageCookie + "=de"}, "/help/de/guide/start"},
		{"/help/de", nil, "/help/de/"},
		{"/help/guide/start", nil, ""},
		{"/help/guide/start", []string{"Accept-Language", "fr"}, ""},
		{"/help/guide/start", []string{"Accept-Language", "de", "Cookie", i18n.LanguageCookie + "=en"}, ""},
		{"/help/guide/start", []string{"Accept-Language", "de", "Referer", "http://example.com/help/de/guide/start"}, ""},
		{"/help/operator/install", german, ""},
		{"/help/de/guide/start", german, ""},
		{"/help/de/guide/start", []string{"Accept-Language", "en"}, ""},
	} {
		want := http.StatusFound
		if c.location == "" {
			want = http.StatusOK
		}
		w := get("GET", c.target, c.header...)
		if location := w.Header().Get("Location"); w.Code != want || location != c.location {
			t.Errorf("%s with %q: status %d to %q, want %d to %q", c.target, c.header, w.Code, location, want, c.location)
		}
	}
}

func TestServe_FramesAndSearchesEachEditionInItsLanguage(t *testing.T) {
	for _, c := range []struct {
		target       string
		code         int
		want, wantNo []string
	}{
		{"/help/de/guide/start", 200, []string{
			`<html lang="de">`, "Zurück zur Box", `action="/help/de/"`,
			`href="/help/de/guide/start" aria-current`, `href="/help/guide/start" hreflang="en"`,
		}, []string{"Back to the box", `href="/help/guide/files"`}},
		{"/help/guide/start", 200, []string{`<html lang="en">`, `href="/help/de/guide/start" hreflang="de"`}, nil},
		{"/help/operator/install", 200, []string{`href="/help/de/" hreflang="de"`}, nil},
		{"/help/de/nothing", 404, []string{`<html lang="de">`, "gibt es im Handbuch nicht"}, nil},
		{"/help/de/?q=GEL%C3%96SCHTE+Datei", 200, []string{`href="/help/de/guide/files#`}, nil},
		{"/help/de/?q=Nextcloud", 200, []string{
			`class="result"><a href="/help/de/guide/start#`, `lang="en"><a href="/help/operator/apps#`, `<small lang="de">(englisch)`,
		}, []string{`href="/help/guide/start#`}},
		{"/help/?q=Nextcloud", 200, []string{`href="/help/guide/start#`}, []string{`href="/help/de/guide/start#`, "(in English)"}},
		{"/help/de/?q=%3Cxqz%3E", 200, []string{"nichts gefunden", "&lt;xqz&gt;"}, []string{"<xqz>"}},
	} {
		w := get("GET", c.target)
		if w.Code != c.code {
			t.Errorf("%s: status %d, want %d", c.target, w.Code, c.code)
		}
		for _, text := range c.want {
			if !strings.Contains(w.Body.String(), text) {
				t.Errorf("%s lacks %s", c.target, text)
			}
		}
		for _, text := range c.wantNo {
			if strings.Contains(w.Body.String(), text) {
				t.Errorf("%s contains %s", c.target, text)
			}
		}
	}
}

// The web pages link to the manual with the message manual.path, followed by an English fragment.
func TestEditions_AnswerTheLinksOfTheWebPages(t *testing.T) {
	for _, e := range mustLoad(t).editions {
		index := e.Translate("manual.path")
		if index != e.IndexPath {
			t.Errorf("manual.path is %s in the language %s, want %s", index, e.Lang(), e.IndexPath)
		}
		body := get("GET", index+"guide/remote-access").Body.String()
		for _, id := range []string{"open-a-port-on-your-router", "get-a-relay-invitation"} {
			if n := strings.Count(body, ` id="`+id+`"`); n != 1 {
				t.Errorf("%sguide/remote-access has the anchor %s %d times, want once", index, id, n)
			}
		}
	}
}

func TestGermanGuide_MarksLinksToEnglishPages(t *testing.T) {
	// From de/guide, two levels up are the English pages and the pictures.
	englishLink := regexp.MustCompile(`\[([^\]]*)\]\(\.\./\.\./[^)]*\.md[^)]*\)`)
	names, _ := fs.Glob(embeddedManualFiles, "de/guide/*.md") // the pattern is valid
	checked := 0
	for _, name := range names {
		for _, m := range englishLink.FindAllStringSubmatch(readPage(t, name), -1) {
			checked++
			if !strings.HasSuffix(m[1], "(englisch)") {
				t.Errorf("%s: the text of the link %s must end in (englisch)", name, m[0])
			}
		}
	}
	if checked == 0 {
		t.Error("the German guide has no link to an English page")
	}
}

func readPage(t *testing.T, name string) string {
	t.Helper()
	source, err := embeddedManualFiles.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(source)
}
