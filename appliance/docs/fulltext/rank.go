package fulltext

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

// These parameters were tuned with 280 model-written questions about redhen's manual.
const (
	saturation          = 2.0 // BM25's k1
	lengthNormalization = 0.5 // BM25's b

	// rarityExponent is below 1, because the rarest word of a question is often a mere circumstance.
	rarityExponent = 0.5

	// An occurrence in one of these fields counts as this many occurrences in the text.
	headingWeight   = 4.0
	contextWeight   = 3.0
	linkLabelWeight = 1.5
	leadWeight      = 1.5 // the first terms of the text, which usually say what it is about

	// These parts are added to the BM25F score, which has the weight 1.
	headingBonus = 0.75 // the heading says what the question says, and little else
	passageBonus = 0.3  // the terms are close to each other
	pageBonus    = 0.5  // the rest of the page has the terms too

	// samePageFactor lowers the score of a section once for each better section of its page.
	samePageFactor = 0.93
)

const (
	leadTerms    = 15
	passageWords = 24
	excerptWords = 32
)

// Result is a section that matches at least one term of a question.
type Result struct {
	// Section is an index into the sections from which the [Index] was built.
	Section int
	// Score is relative to the best possible match, so that the results of two indexes can be merged.
	Score float64

	source       string
	passageStart int
}

// Excerpt returns the part of the section's text that matches the question best.
func (r Result) Excerpt() string {
	words := strings.Fields(r.source)
	from := max(0, r.passageStart-(excerptWords-passageWords))
	to := min(len(words), from+excerptWords)
	excerpt := strings.Join(words[from:to], " ")
	if from > 0 {
		excerpt = "… " + excerpt
	}
	if to < len(words) {
		excerpt += " …"
	}
	return excerpt
}

// queryTerm is a term of a question.
type queryTerm struct {
	expansion
	// importance is the term's share of the question. Rare terms have a larger share.
	importance float64
}

// Search returns the sections that match a question, best first.
func (x *Index) Search(query string) (results []Result) {
	terms := x.weighTerms(query)
	sectionScores, pageScores := x.scoreFrequencies(terms)
	for i, s := range x.sections {
		if sectionScores[i] == 0 {
			continue
		}
		start, passageScore := bestPassage(s.text, terms)
		score := sectionScores[i]
		score += headingBonus * scoreHeading(s.heading, terms)
		score += passageBonus * passageScore
		score += pageBonus * pageScores[s.page]
		results = append(results, Result{Section: i, Score: score * s.weight, source: s.source, passageStart: start})
	}
	x.sortAcrossPages(results)
	return results
}

// weighTerms expands the terms of a question, and gives each its share.
func (x *Index) weighTerms(query string) (terms []queryTerm) {
	total := 0.0
	for _, w := range x.parseQuery(query) {
		term := queryTerm{expansion: x.expand(w.stem)}
		term.importance = x.importance(term.expansion)
		total += term.importance
		terms = append(terms, term)
	}
	for i := range terms {
		terms[i].importance /= total
	}
	return terms
}

// importance weighs a term by its inverse document frequency. A term and its synonyms count as one,
// so a rare word for a common thing gets no great weight.
func (x *Index) importance(term expansion) float64 {
	matches := 0.0
	for _, s := range x.sections {
		weight := max(term.best(s.heading), term.best(s.text))
		matches += weight * weight
	}
	idf := math.Log(1 + (float64(len(x.sections))-matches+0.5)/(matches+0.5))
	return math.Pow(idf, rarityExponent)
}

// best returns the weight of the best match in a field.
func (e expansion) best(field []occurrence) float64 {
	var best float32
	for _, o := range field {
		if e[o.termID] > best {
			best = e[o.termID]
		}
	}
	return float64(best)
}

// count returns the number of matches in a field, each counted by its weight.
func (e expansion) count(field []occurrence) float64 {
	var sum float32
	for _, o := range field {
		sum += e[o.termID]
	}
	return float64(sum)
}

// scoreFrequencies returns the BM25F score of each section, and a score for each page.
func (x *Index) scoreFrequencies(terms []queryTerm) (sections []float64, pages map[string]float64) {
	sections = make([]float64, len(x.sections))
	pages = map[string]float64{}
	for _, term := range terms {
		sumOfPage := map[string]float64{}
		for i := range x.sections {
			s := &x.sections[i]
			match := x.scoreTerm(s, term.expansion)
			sections[i] += term.importance * match
			sumOfPage[s.page] += match
		}
		for page, sum := range sumOfPage {
			pages[page] += term.importance * math.Sqrt(sum/float64(x.sectionsOfPage[page]))
		}
	}
	return sections, pages
}

// scoreTerm returns how much a section is about a term, from 0 to 1.
func (x *Index) scoreTerm(s *indexedSection, term expansion) float64 {
	relativeLength := float64(len(s.text)) / max(1, x.averageLength)
	frequency := term.count(s.text) / (1 - lengthNormalization + lengthNormalization*relativeLength)
	frequency += headingWeight * term.best(s.heading)
	frequency += contextWeight * term.best(s.context)
	frequency += linkLabelWeight * term.best(s.linkLabels)
	frequency += leadWeight * term.best(s.text[:min(len(s.text), leadTerms)])
	return frequency / (frequency + saturation)
}

// scoreHeading returns the share of the question that a heading has, reduced by the share of the
// heading that the question lacks.
func scoreHeading(heading []occurrence, terms []queryTerm) float64 {
	ofQuestion, matches := 0.0, 0.0
	for _, term := range terms {
		weight := term.best(heading)
		ofQuestion += term.importance * weight
		matches += weight
	}
	return ofQuestion * min(1, (1+matches)/float64(1+len(heading)))
}

// bestPassage finds the run of [passageWords] words that has the largest share of the question. It
// returns the position of the first word, and that share.
func bestPassage(text []occurrence, terms []queryTerm) (start int, score float64) {
	var matches []occurrence
	for _, o := range text {
		if slices.ContainsFunc(terms, func(t queryTerm) bool { return t.expansion[o.termID] > 0 }) {
			matches = append(matches, o)
		}
	}
	end := 0
	for i, first := range matches {
		for end < len(matches) && matches[end].position < first.position+passageWords {
			end++
		}
		share := 0.0
		for _, term := range terms {
			share += term.importance * term.best(matches[i:end])
		}
		if share > score {
			start, score = int(first.position), share
		}
	}
	return start, score
}

// sortAcrossPages sorts results by score, after lowering those that follow others of the same page,
// so that one page does not fill the top of the list.
func (x *Index) sortAcrossPages(results []Result) {
	byScore := func(a, b Result) int { return cmp.Compare(b.Score, a.Score) }
	slices.SortStableFunc(results, byScore)
	earlier := map[string]float64{}
	for i, r := range results {
		page := x.sections[r.Section].page
		results[i].Score *= math.Pow(samePageFactor, earlier[page])
		earlier[page]++
	}
	slices.SortStableFunc(results, byScore)
}
