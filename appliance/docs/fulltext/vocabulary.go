package fulltext

import (
	"cmp"
	_ "embed"
	"strings"
)

// The file en.txt describes the format of a vocabulary.
var (
	//go:embed en.txt
	englishVocabulary string
	//go:embed de.txt
	germanVocabulary string
)

// entry is what the vocabulary says about a term.
type entry struct {
	synonyms []string // terms that mean the same
	related  []string // terms that a manual would use when it answers a question about this one
	english  string   // the translation, if the language is not English
}

// parseVocabulary adds the lines of a vocabulary file to the language.
func (l *Language) parseVocabulary(file string) {
	stems := stemCache{}
	for line := range strings.Lines(file) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		if list, ok := strings.CutPrefix(line, "filler:"); ok {
			addWords(l.filler, list)
		} else if list, ok := strings.CutPrefix(line, "particles:"); ok {
			addWords(l.particles, list)
		} else {
			l.parseSynonyms(line, stems)
		}
	}
}

func addWords(set map[string]bool, list string) {
	for _, w := range strings.Fields(list) {
		set[w] = true
	}
}

// parseSynonyms adds a line of the form "synonyms > related terms = translation". The second and
// third parts are optional.
func (l *Language) parseSynonyms(line string, stems stemCache) {
	line, english, _ := strings.Cut(line, "=")
	left, right, _ := strings.Cut(line, ">")
	synonyms := l.parseTerms(left, stems)
	related := l.parseTerms(right, stems)
	for _, term := range synonyms {
		if l.vocabulary[term] == nil {
			l.vocabulary[term] = &entry{}
		}
		e := l.vocabulary[term]
		e.synonyms = append(e.synonyms, synonyms...)
		e.related = append(e.related, related...)
		e.english = cmp.Or(e.english, strings.TrimSpace(english))
	}
}

// parseTerms returns the terms of a comma-separated list, and records the phrases among them.
func (l *Language) parseTerms(list string, stems stemCache) (terms []string) {
	for item := range strings.SplitSeq(list, ",") {
		words := l.split(item, stems)
		if len(words) == 0 {
			continue
		}
		if len(words) > 1 {
			var phrase []string
			for _, w := range words {
				phrase = append(phrase, w.stem)
			}
			l.phrases[phrase[0]] = append(l.phrases[phrase[0]], phrase)
		}
		terms = append(terms, joinStems(words))
	}
	return terms
}
