package docs

import (
	"cmp"
	"slices"
	"strings"
)

const (
	maxSearchResults = 30
	maxSearchWords   = 8  // further words of a query are ignored
	excerptWords     = 32 // length of the text shown with a result
)

// searchResult is a section that contains all words of a query.
type searchResult struct {
	Page, Section, Path, Excerpt string

	titleHits, textHits int
}

// search returns the sections that contain every word of the query, ignoring case. Sections with the
// words in their title come first.
func (l *library) search(query string) (results []searchResult) {
	words := strings.Fields(strings.ToLower(query))
	words = words[:min(len(words), maxSearchWords)]
	for _, p := range l.pages {
		for _, s := range p.Sections {
			if r, ok := s.match(words); ok {
				r.Page, r.Path = p.Title, p.Path+"#"+s.ID
				results = append(results, r)
			}
		}
	}
	slices.SortFunc(results, func(a, b searchResult) int {
		return cmp.Or(b.titleHits-a.titleHits, b.textHits-a.textHits, strings.Compare(a.Path, b.Path))
	})
	return results[:min(len(results), maxSearchResults)]
}

// match reports whether the section contains all the words, which must be in lower case.
func (s *section) match(words []string) (r searchResult, ok bool) {
	title, text := strings.ToLower(s.Title), strings.ToLower(s.text.String())
	for _, word := range words {
		inTitle, inText := strings.Count(title, word), strings.Count(text, word)
		if inTitle+inText == 0 {
			return r, false
		}
		r.titleHits, r.textHits = r.titleHits+min(inTitle, 1), r.textHits+inText
	}
	all := strings.Fields(s.text.String())
	first := slices.IndexFunc(all, func(w string) bool { return strings.Contains(strings.ToLower(w), words[0]) })
	from := max(0, first-excerptWords/4)
	to := min(len(all), from+excerptWords)
	r.Section, r.Excerpt = s.Title, strings.Join(all[from:to], " ")
	if from > 0 {
		r.Excerpt = "… " + r.Excerpt
	}
	if to < len(all) {
		r.Excerpt += " …"
	}
	return r, true
}
