package fulltext

import (
	"slices"
	"strings"
)

const (
	maxQueryBytes  = 400 // the rest of a question is ignored
	maxQueryTerms  = 16
	maxParticleGap = 6 // words between a verb and its particle
	minPartBytes   = 4 // of a prefix, or of a part of a compound
	minTypoBytes   = 5 // a shorter term is too similar to others to be corrected
)

// The weights say how much another term counts, compared with the term that was typed.
const (
	synonymWeight = 0.85
	relatedWeight = 0.45
	partialWeight = 0.6 // a longer word, or a word with another spelling
)

// parseQuery returns the distinct terms of a question. The stem of each result is the term, and its
// text is what was typed.
func (x *Index) parseQuery(query string) (terms []word) {
	words := x.language.split(query[:min(len(query), maxQueryBytes)], stemCache{})
	words = x.joinPhrases(words)
	words = x.joinParticles(words)
	for _, w := range words {
		for _, part := range x.splitCompound(w) {
			isRepeated := slices.ContainsFunc(terms, func(t word) bool { return t.stem == part.stem })
			if !isRepeated && !x.language.filler[part.text] {
				terms = append(terms, part)
			}
		}
	}
	return terms[:min(len(terms), maxQueryTerms)]
}

// joinPhrases makes one word of each phrase, and of each known hyphenated word.
func (x *Index) joinPhrases(words []word) (joined []word) {
	for len(words) > 0 {
		n := x.language.phraseLength(words)
		if h := hyphenatedLength(words); h > n && x.knows(joinStems(words[:h])) {
			n = h
		}
		var texts []string
		for _, w := range words[:n] {
			texts = append(texts, w.text)
		}
		joined = append(joined, word{text: strings.Join(texts, "-"), stem: joinStems(words[:n])})
		words = words[n:]
	}
	return joined
}

// joinParticles makes one word of a verb and its particle, as in "back my photos up" or "lade Fotos
// hoch". The last particle goes first, because an earlier one may be a preposition or an article.
func (x *Index) joinParticles(words []word) []word {
	for i := len(words) - 1; i > 0; i-- {
		particle := words[i].text
		if !x.language.particles[particle] {
			continue
		}
		for verb := max(0, i-1-maxParticleGap); verb < i; verb++ {
			term := x.language.joinParticle(words[verb].text, particle)
			if x.language.vocabulary[term] != nil {
				words[verb] = word{text: words[verb].text + "-" + particle, stem: term}
				words = slices.Delete(words, i, i+1)
				break
			}
		}
	}
	return words
}

// splitCompound returns the two known words of which an unknown word consists, or else the word.
func (x *Index) splitCompound(w word) []word {
	if !x.language.hasCompounds || x.knows(w.stem) || x.language.filler[w.text] {
		return []word{w}
	}
	for i := range w.text {
		if i < minPartBytes || len(w.text)-i < minPartBytes {
			continue
		}
		first := word{text: w.text[:i], stem: x.language.stem(w.text[:i])}
		second := word{text: w.text[i:], stem: x.language.stem(w.text[i:])}
		if x.knows(first.stem) && x.knows(second.stem) {
			return []word{first, second}
		}
	}
	return []word{w}
}

// Translate returns a question with its known terms in English, so that it can be used to search
// the pages that have no translation.
func (x *Index) Translate(query string) string {
	var english []string
	for _, term := range x.parseQuery(query) {
		if e := x.language.vocabulary[term.stem]; e != nil && e.english != "" {
			term.text = e.english
		}
		english = append(english, term.text)
	}
	return strings.Join(english, " ")
}

// expansion says, for each term ID of an index, how well that term stands for one term of a
// question. The values range from 0 to 1.
type expansion []float32

// expand returns the indexed terms that can stand for a term of a question.
func (x *Index) expand(term string) expansion {
	weights := make(expansion, len(x.termIDs))
	add := func(weight float32, terms ...string) {
		for _, t := range terms {
			if id, ok := x.termIDs[t]; ok {
				weights[id] = max(weights[id], weight)
			}
		}
	}
	add(1, term)
	if e := x.language.vocabulary[term]; e != nil {
		add(synonymWeight, e.synonyms...)
		add(relatedWeight, e.related...)
	}
	if len(term) < minPartBytes {
		return weights
	}
	isUnknown := !x.knows(term)
	for other := range x.termIDs {
		if x.language.hasCompounds && isPartOfCompound(term, other) {
			add(partialWeight, other)
		}
		// An unknown word may be unfinished or misspelt.
		if isUnknown && (strings.HasPrefix(other, term) || isTypo(term, other)) {
			add(partialWeight, other)
		}
	}
	return weights
}

// isPartOfCompound reports whether a term is the first or last part of a compound.
func isPartOfCompound(term, compound string) bool {
	if len(compound)-len(term) < minPartBytes {
		return false
	}
	return strings.HasPrefix(compound, term) || strings.HasSuffix(compound, term)
}

// isTypo reports whether typed differs from term by one missing, extra or wrong letter, or by two
// swapped letters. The first letter must be right.
func isTypo(typed, term string) bool {
	if len(typed) < minTypoBytes || !strings.HasPrefix(term, typed[:1]) {
		return false
	}
	for typed != "" && term != "" && typed[0] == term[0] {
		typed, term = typed[1:], term[1:]
	}
	switch len(typed) - len(term) {
	case 1:
		return typed[1:] == term
	case -1:
		return typed == term[1:]
	case 0:
		if len(typed) < 2 || typed[1:] == term[1:] {
			return true
		}
		return typed[0] == term[1] && typed[1] == term[0] && typed[2:] == term[2:]
	}
	return false
}
