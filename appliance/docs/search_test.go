package docs

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// newTestManual returns a manual whose pages, given by URL path, have one section with that text.
func newTestManual(texts map[string]string) *parsedManual {
	m := &parsedManual{pages: map[string]*page{}, editions: findEditions()}
	for address, text := range texts {
		s := &section{ID: "top"}
		s.text.WriteString(text)
		m.pages[address] = &page{URLPath: address, Edition: m.editionAt(address), Sections: []*section{s}}
	}
	m.prepareSearch()
	return m
}

func resultPaths(results []searchResult) (paths []string) {
	for _, r := range results {
		paths = append(paths, r.Path)
	}
	return paths
}

func TestSearch_PutsTasksBeforeTheReference(t *testing.T) {
	m := newTestManual(map[string]string{"/help/reference/a": "disk", "/help/tasks/a": "disk", "/help/BACKGROUND": "disk"})
	got := resultPaths(m.search("disk", m.editions[0]))
	if len(got) != 3 || got[0] != "/help/tasks/a#top" {
		t.Errorf("got %q, want the task first", got)
	}
}

func TestSearch_PutsCommonTasksBeforeSpecialistOnes(t *testing.T) {
	m := newTestManual(map[string]string{"/help/operator/buckets": "disk", "/help/operator/disks": "disk"})
	got := resultPaths(m.search("disk", m.editions[0]))
	if len(got) != 2 || got[0] != "/help/operator/disks#top" {
		t.Errorf("got %q, want the common task first", got)
	}
	for _, name := range specialistPages {
		if mustLoad(t).pages[URLPrefix+name] == nil {
			t.Errorf("specialistPages lists %s, which is no page", name)
		}
	}
}

func TestSearch_FindsUntranslatedPagesWithAGermanQuestion(t *testing.T) {
	m := newTestManual(map[string]string{
		"/help/de/guide/a": "Festplatte",
		"/help/guide/a":    "disk",
		"/help/operator/a": "disk",
		"/help/operator/b": "router",
	})
	want := []searchResult{
		{Path: "/help/de/guide/a#top", Excerpt: "Festplatte"},
		{Path: "/help/operator/a#top", Excerpt: "disk", IsUntranslated: true},
	}
	if diff := cmp.Diff(want, m.search("Wo ist meine Festplatte?", m.editionAt("/help/de/"))); diff != "" {
		t.Errorf("results (-want +got):\n%s", diff)
	}
}

// The questions come from the manual itself, so this test survives a rewording.
func TestSearch_FindsTheSectionsOfTheGuideByTheirHeadings(t *testing.T) {
	m := mustLoad(t)
	asked, missed := 0, []string{}
	for _, p := range m.pages {
		if p.searchWeight() < 1 {
			continue
		}
		for _, s := range p.Sections {
			asked++
			paths := resultPaths(m.search(s.Title, p.Edition))
			if !slices.Contains(paths[:min(len(paths), 3)], p.URLPath+"#"+s.ID) {
				missed = append(missed, s.Title)
			}
		}
	}
	if asked == 0 || len(missed) > asked/10 {
		t.Errorf("of %d headings, these are not among their own first three results: %q", asked, missed)
	}
}
