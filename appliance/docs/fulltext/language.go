package fulltext

import (
	"slices"
	"strings"
	"unicode"

	"github.com/blevesearch/snowballstem"
	"github.com/blevesearch/snowballstem/english"
	"github.com/blevesearch/snowballstem/german"
)

// Language holds the rules and the vocabulary with which the text of one language is searched.
type Language struct {
	stem func(word string) string
	// joinParticle returns the term for a verb whose particle stands apart from it.
	joinParticle func(verb, particle string) string
	// hasCompounds is true if the language writes compound nouns as one word.
	hasCompounds bool

	filler     map[string]bool
	particles  map[string]bool
	phrases    map[string][][]string // the stems of each phrase, by its first stem
	vocabulary map[string]*entry     // by term
}

// NewLanguage returns the language with a code such as "en". A language for which the package has
// no rules is searched without stemming and synonyms.
func NewLanguage(code string) *Language {
	l := &Language{
		stem:       func(word string) string { return word },
		filler:     map[string]bool{},
		particles:  map[string]bool{},
		phrases:    map[string][][]string{},
		vocabulary: map[string]*entry{},
	}
	switch code {
	case "en":
		l.stem = stemEnglish
		l.joinParticle = func(verb, particle string) string { return stemEnglish(verb) + particle }
		l.parseVocabulary(englishVocabulary)
	case "de":
		l.stem = stemGerman
		l.joinParticle = func(verb, particle string) string { return stemGerman(particle + verb) }
		l.hasCompounds = true
		l.parseVocabulary(germanVocabulary)
	}
	return l
}

func runSnowball(stemmer func(*snowballstem.Env) bool, word string) string {
	env := snowballstem.NewEnv(word)
	stemmer(env)
	return env.Current()
}

// stemEnglish also reduces "cannot", "won't" and the like to "not".
func stemEnglish(word string) string {
	if word == "cannot" || strings.HasSuffix(word, "n't") {
		return "not"
	}
	return runSnowball(english.Stem, word)
}

// stemGerman also removes what Snowball leaves: the plural of loan words ("Fotos"), and the affixes
// of verbs ("gelöscht").
func stemGerman(word string) string {
	const minStem = 4
	stem := runSnowball(german.Stem, word)
	if len(stem) > minStem {
		stem = stem[:minStem] + strings.TrimRight(stem[minStem:], "st")
	}
	if rest, ok := strings.CutPrefix(stem, "ge"); ok && len(rest) >= minStem {
		stem = rest
	}
	return runSnowball(german.Stem, stem)
}

// word is a run of letters and digits, in lower case.
type word struct {
	text, stem string
	position   int32 // index into strings.Fields of the text
}

// stemCache holds the stems of the words that have been seen. Stemming is the slow part of indexing.
type stemCache map[string]string

// split returns the words of a text. An apostrophe within a word belongs to it.
func (l *Language) split(text string, stems stemCache) (words []word) {
	isSeparator := func(r rune) bool { return r != '\'' && !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	text = strings.ReplaceAll(strings.ToLower(text), "’", "'")
	for position, field := range strings.Fields(text) {
		for part := range strings.FieldsFuncSeq(field, isSeparator) {
			part = strings.TrimSuffix(strings.Trim(part, "'"), "'s")
			if part == "" {
				continue
			}
			if stems[part] == "" {
				stems[part] = l.stem(part)
			}
			words = append(words, word{part, stems[part], int32(position)})
		}
	}
	return words
}

// hyphenatedLength returns how many of the first words are written without a space between them, as
// in "Wi-Fi" or "redhen.toml".
func hyphenatedLength(words []word) int {
	n := 1
	for n < len(words) && words[n].position == words[0].position {
		n++
	}
	return n
}

// phraseLength returns the length of the longest phrase of the vocabulary with which the words
// begin, or 1 if there is none.
func (l *Language) phraseLength(words []word) int {
	hasStem := func(w word, stem string) bool { return w.stem == stem }
	longest := 1
	for _, stems := range l.phrases[words[0].stem] {
		if len(stems) <= len(words) && slices.EqualFunc(words[:len(stems)], stems, hasStem) {
			longest = max(longest, len(stems))
		}
	}
	return longest
}

// joinStems returns the term for several words. It has no separator, so that "Wi-Fi" equals "wifi"
// and "backed up" equals "backup".
func joinStems(words []word) (term string) {
	for _, w := range words {
		term += w.stem
	}
	return term
}
