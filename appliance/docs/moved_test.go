package docs

import (
	"net/http"
	"os"
	"strings"
	"testing"
)

// Each line of old-addresses.txt has the path of a page of an earlier release, and its fragments.
func TestOldAddresses_LeadToAPageWithTheirAnchor(t *testing.T) {
	list, err := os.ReadFile("testdata/old-addresses.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(list)) {
		fields := strings.Fields(line)
		w := get("GET", URLPrefix+fields[0])
		if w.Code == http.StatusFound {
			w = get("GET", w.Header().Get("Location"))
		}
		if w.Code != http.StatusOK {
			t.Errorf("%s: status %d", fields[0], w.Code)
			continue
		}
		for _, id := range fields[1:] {
			if n := strings.Count(w.Body.String(), ` id="`+id+`"`); n != 1 {
				t.Errorf("%s leads to a page that has the anchor %s %d times, want once", fields[0], id, n)
			}
		}
	}
}

func TestMovedSections_ExistAndAreLinkedAtTheirPresentAddress(t *testing.T) {
	for old, target := range movedSections {
		path, id, hasID := strings.Cut(URLPrefix+target, "#")
		w := get("GET", path)
		if w.Code != http.StatusOK {
			t.Errorf("%s has moved to %s, which is no page", old, target)
		} else if hasID && !strings.Contains(w.Body.String(), ` id="`+id+`"`) {
			t.Errorf("%s has moved to %s, which is no section", old, target)
		}
	}
	// An old anchor works on a box, but not for somebody who reads the Markdown.
	for _, p := range mustLoad(t).pages {
		for _, link := range p.linkTargets {
			if target, ok := movedSections[strings.TrimPrefix(link, URLPrefix)]; ok {
				t.Errorf("%s links to %s, which has moved to %s", p.URLPath, link, target)
			}
		}
	}
}

func TestServe_AnswersOldAddresses(t *testing.T) {
	for target, want := range map[string]string{
		"/help/operator/two-houses":   "/help/operator/lost-box",
		"/help/operator/full-disk.md": "/help/operator/disks",
	} {
		if got := get("GET", target).Header().Get("Location"); got != want {
			t.Errorf("%s redirects to %q, want %s", target, got, want)
		}
	}
	body := get("GET", "/help/operator/lost-box").Body.String()
	for _, want := range []string{
		`<h2 id="recent-uploads-are-missing"><span id="missing-changes">`,
		`<p class="moved" id="inherit-the-last-box"><a href="/help/operator/handover#inherit-the-last-box"`,
	} {
		if !strings.Contains(body, want) {
			t.Errorf("the page lacks %s", want)
		}
	}
}

// A German browser is redirected from an English address, and keeps its fragment.
func TestTranslation_HasTheOldEnglishAnchors(t *testing.T) {
	body := get("GET", "/help/de/guide/sharing").Body.String()
	if n := strings.Count(body, ` id="send-a-link"`); n != 1 {
		t.Errorf("the German page has the old English anchor %d times, want once", n)
	}
}
