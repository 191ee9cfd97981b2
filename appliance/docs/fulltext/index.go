// Package fulltext finds the sections of a manual that best answer a question in everyday language.
//
// A [Language] reduces text to terms: it drops filler words, stems the others, and recognizes
// phrases. An [Index] looks for each term of a question together with its synonyms, and ranks the
// sections that match any of them with BM25F (Robertson and Zaragoza, "The Probabilistic Relevance
// Framework: BM25 and Beyond", 2009).
//
// A manual is small, so an index stores the terms of each section in order, and a search reads them
// all. That needs no posting lists, and shows which terms are close to each other.
package fulltext

import (
	"slices"
	"strings"
)

// Section is a heading with the text that follows it.
type Section struct {
	// Page is the same for all sections of a page.
	Page string
	// Heading is the section's own heading.
	Heading string
	// Context holds the title of the page and any other headings above the section.
	Context string
	// LinkLabels holds the text of the links that lead to the section.
	LinkLabels string
	Text       string
	// Weight multiplies the score of the section. It must be positive.
	Weight float64
}

// Index holds the sections of one language. It is safe for concurrent use.
type Index struct {
	language       *Language
	termIDs        map[string]int32
	sections       []indexedSection
	sectionsOfPage map[string]int
	averageLength  float64 // of a section's text, in terms
}

// indexedSection is a [Section] whose fields have been reduced to terms.
type indexedSection struct {
	page, source                       string
	weight                             float64
	heading, context, linkLabels, text []occurrence
}

// occurrence is a term in a text.
type occurrence struct {
	termID   int32
	position int32 // index into strings.Fields of the text
}

// NewIndex indexes sections that are written in the given language.
func NewIndex(language *Language, sections []Section) *Index {
	x := &Index{language: language, termIDs: map[string]int32{}, sectionsOfPage: map[string]int{}}
	stems := stemCache{}
	for _, s := range sections {
		indexed := indexedSection{
			page:       s.Page,
			source:     s.Text,
			weight:     s.Weight,
			heading:    x.addText(s.Heading, stems),
			context:    x.addText(s.Context, stems),
			linkLabels: x.addText(s.LinkLabels, stems),
			text:       x.addText(s.Text, stems),
		}
		x.sections = append(x.sections, indexed)
		x.sectionsOfPage[s.Page]++
		x.averageLength += float64(len(indexed.text)) / float64(len(sections))
	}
	return x
}

// addText returns the terms of a text, and gives an ID to those that are new. A phrase or a
// hyphenated word yields a term for the whole, and one for each part.
func (x *Index) addText(text string, stems stemCache) []occurrence {
	var found []occurrence
	words := x.language.split(text, stems)
	for len(words) > 0 {
		first := words[0]
		add := func(term string) { found = append(found, occurrence{x.addTerm(term), first.position}) }
		if n := hyphenatedLength(words); n > 1 {
			add(joinStems(words[:n]))
		}
		if n := x.language.phraseLength(words); n > 1 {
			add(joinStems(words[:n]))
			// The parts of a phrasal verb mean something else: "log in" is not about a log.
			if x.language.particles[words[n-1].text] {
				words = words[n:]
				continue
			}
		}
		if !x.language.filler[first.text] {
			add(first.stem)
		}
		words = words[1:]
	}
	return slices.Clone(found) // frees the spare capacity
}

func (x *Index) addTerm(term string) int32 {
	id, ok := x.termIDs[term]
	if !ok {
		id = int32(len(x.termIDs))
		x.termIDs[strings.Clone(term)] = id // the term may point into a long text
	}
	return id
}

// knows reports whether a term occurs in a section or in the vocabulary of the language.
func (x *Index) knows(term string) bool {
	_, isIndexed := x.termIDs[term]
	return isIndexed || x.language.vocabulary[term] != nil
}
