package docs

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"

	"redhen/appliance/docs/fulltext"
)

const (
	maxSearchResults = 20
	// minRelativeScore drops the results that score less than this share of the best one.
	minRelativeScore = 0.4
	// untranslatedWeight puts an English page after an equally good page in the reader's language.
	untranslatedWeight = 0.75
)

// searchResult is a section that matches a query.
type searchResult struct {
	PageTitle, SectionTitle, Path, Excerpt string
	// IsUntranslated is true for an English page in the results of another edition.
	IsUntranslated bool
}

// editionIndex is the search index of one edition.
type editionIndex struct {
	*fulltext.Index
	sections []pageSection // in the order of the index
}

// pageSection is a section together with its page.
type pageSection struct {
	page    *page
	section *section
}

// prepareSearch makes each edition build its index at the first search, so that a box on which
// nobody searches spends no time or memory on it.
func (m *parsedManual) prepareSearch() {
	for _, e := range m.editions {
		e.loadIndex = sync.OnceValue(func() *editionIndex { return m.buildIndex(e) })
	}
}

func (m *parsedManual) buildIndex(e *edition) *editionIndex {
	var pages []*page
	for _, address := range slices.Sorted(maps.Keys(m.pages)) {
		if p := m.pages[address]; p.Edition == e {
			pages = append(pages, p)
		}
	}
	labels := linkLabels(pages)
	index := &editionIndex{}
	var sections []fulltext.Section
	for _, p := range pages {
		labels[p.URLPath+"#"+p.Sections[0].ID] += labels[p.URLPath]
		for i, s := range p.Sections {
			index.sections = append(index.sections, pageSection{p, s})
			sections = append(sections, fulltext.Section{
				Page:       p.URLPath,
				Heading:    s.Title,
				Context:    p.headingsAbove(i),
				LinkLabels: labels[p.URLPath+"#"+s.ID],
				Text:       s.text.String(),
				Weight:     p.searchWeight(),
			})
		}
	}
	index.Index = fulltext.NewIndex(fulltext.NewLanguage(e.Lang()), sections)
	return index
}

// linkLabels returns the text of all links on the pages, by their target. A link often describes
// its target in other words than the target's heading.
func linkLabels(pages []*page) map[string]string {
	labels := map[string]string{}
	for _, p := range pages {
		for _, l := range p.links {
			labels[l.URLPath] += l.Title + " "
		}
	}
	return labels
}

// headingsAbove returns the headings of the sections that contain section i, up to the page's title.
func (p *page) headingsAbove(i int) (headings string) {
	level := p.Sections[i].HeadingLevel
	for _, s := range slices.Backward(p.Sections[:i]) {
		if s.HeadingLevel < level {
			headings += s.Title + " "
			level = s.HeadingLevel
		}
	}
	return headings
}

// specialistPages describe optional features, or procedures that most keepers never need. They use
// the same everyday words as the pages that everybody needs, such as "disk", "login" and "update".
var specialistPages = []string{
	"operator/apps",
	"operator/buckets",
	"operator/container",
	"operator/encryption",
	"operator/hosting",
	"operator/merge-split",
	"operator/relay",
	"operator/releases",
	"operator/runners",
	"operator/selftest",
	"operator/services",
}

// searchWeight puts common tasks first, then specialist ones, and then the pages that are for looking
// up details.
func (p *page) searchWeight() float64 {
	name := strings.TrimPrefix(p.URLPath, p.Edition.IndexPath)
	switch {
	case p.IsIndex():
		return 0.5
	case strings.HasPrefix(name, "guide/"):
		return 1
	case strings.HasPrefix(name, "reference/"):
		return 0.7
	case name == strings.ToUpper(name): // a background page, such as ARCHITECTURE
		return 0.7
	case name == "tutorial":
		return 0.8
	case slices.Contains(specialistPages, name):
		return 0.85
	}
	return 0.95
}

// searchHit is a section that an index has found.
type searchHit struct {
	pageSection
	fulltext.Result
}

// find returns the sections of the edition that match a query.
func (x *editionIndex) find(query string) (hits []searchHit) {
	for _, r := range x.Search(query) {
		hits = append(hits, searchHit{x.sections[r.Section], r})
	}
	return hits
}

// search returns the sections that match a query best. It searches the pages of an edition, and the
// English pages that the edition lacks.
func (m *parsedManual) search(query string, e *edition) []searchResult {
	index := e.loadIndex()
	hits := index.find(query)
	if !e.isEnglish() {
		english := m.editions[0].loadIndex()
		for _, hit := range english.find(index.Translate(query)) {
			if m.pageIn(e, hit.page.URLPath) == nil {
				hit.Score *= untranslatedWeight
				hits = append(hits, hit)
			}
		}
	}
	return bestResults(hits, e)
}

// bestResults returns the hits that are worth showing to a reader of an edition, best first.
func bestResults(hits []searchHit, e *edition) (results []searchResult) {
	slices.SortStableFunc(hits, func(a, b searchHit) int { return cmp.Compare(b.Score, a.Score) })
	for _, hit := range hits[:min(len(hits), maxSearchResults)] {
		if hit.Score < minRelativeScore*hits[0].Score {
			break
		}
		results = append(results, searchResult{
			PageTitle:      hit.page.Title,
			SectionTitle:   hit.section.Title,
			Path:           hit.page.URLPath + "#" + hit.section.ID,
			Excerpt:        hit.Excerpt(),
			IsUntranslated: hit.page.Edition != e,
		})
	}
	return results
}
