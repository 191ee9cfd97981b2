// Package translit writes names of people, houses and boxes out in a–z and 0–9, as their
// own people do it: for addresses and for log-ins. No other place does.
package translit

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/mozillazg/go-unidecode"
	"golang.org/x/text/unicode/norm"
)

// maxNameBytes bounds how much of a name is read, in bytes.
const maxNameBytes = 255

// ASCIIWords are the words of a name in a–z and 0–9: "Łąkowa 7" gives lakowa and 7. What
// cannot be written out truthfully is left out; see Short for names without any word.
func ASCIIWords(name string) (words []string) {
	name = normalize(name)
	if isASCII(name) {
		return splitWords(name)
	}
	t := newRomanizer(name)
	for _, word := range splitWords(name) {
		words = append(words, t.romanizeWord(word)...)
	}
	return words
}

func isASCII(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r >= utf8.RuneSelf })
}

// NamesMatch reports whether somebody who types one name may mean the other: Lakowa 7 is Łąkowa 7.
func NamesMatch(typed, name string) bool {
	return slices.Equal(OriginalWords(typed), OriginalWords(name)) || slices.Equal(ASCIIWords(typed), ASCIIWords(name)) && len(ASCIIWords(name)) > 0 ||
		slices.Equal(ASCIIWords(typed), ExpandedUmlautWords(name)) && len(ASCIIWords(typed)) > 0
}

// normalize returns a name in composed letters of usual width, in lower case.
func normalize(name string) string {
	name = strings.ToValidUTF8(name[:min(len(name), maxNameBytes)], "")
	if isASCII(name) {
		return strings.ToLower(name)
	}
	name = strings.ReplaceAll(norm.NFKC.String(name), "İ", "i") // else it leaves a dot behind
	return norm.NFC.String(strings.ToLower(name))
}

// splitWords parts a name where something stands that is no letter, digit or accent. An
// apostrophe, and what nobody sees, part nothing.
func splitWords(name string) []string {
	return strings.Fields(strings.Map(func(r rune) rune {
		switch {
		case r >= 'a' && r <= 'z' || r >= '0' && r <= '9':
			return r
		case strings.ContainsRune("'’‘ʼ`´ʹʻ׳״\"", r), unicode.Is(unicode.Cf, r):
			return -1
		case unicode.IsLetter(r) || unicode.IsMark(r) || unicode.IsDigit(r):
			return r
		}
		return ' '
	}, name))
}

// romanizer is how letters are read that several languages share.
type romanizer struct {
	cyrillicTable *strings.Replacer
	hanIsJapanese bool
}

func newRomanizer(name string) romanizer { return romanizer{cyrillicTableFor(name), isJapanese(name)} }

// romanizeWord writes out one word, script by script; some are several words in letters.
func (t romanizer) romanizeWord(word string) []string {
	var b strings.Builder
	for word != "" {
		s, n := firstScriptRun(word)
		b.WriteString(t.romanizeRun(s, word[:n]))
		word = word[n:]
	}
	return strings.Fields(strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' || r == ' ' {
			return r
		}
		return -1
	}, b.String()))
}

// script is a way to read letters.
type script int

const (
	scriptOther script = iota // letter by letter, by the tables of unidecode
	scriptCyrillic
	scriptGreek
	scriptSemitic
	scriptIndic
	scriptThai
	scriptJapanese // kana, and Han beside it
	scriptHan
)

func scriptOf(r rune) script {
	switch {
	case r < 0x370 || unicode.IsDigit(r):
		return scriptOther
	case unicode.Is(unicode.Cyrillic, r):
		return scriptCyrillic
	case unicode.Is(unicode.Greek, r):
		return scriptGreek
	case unicode.In(r, unicode.Hebrew, unicode.Arabic):
		return scriptSemitic
	case r >= indicRangeStart && r < indicRangeEnd:
		return scriptIndic
	case unicode.Is(unicode.Thai, r):
		return scriptThai
	case isKana(r):
		return scriptJapanese
	case unicode.Is(unicode.Han, r):
		return scriptHan
	}
	return scriptOther
}

// firstScriptRun is how the first letters of a word are read, and how many bytes they have.
func firstScriptRun(word string) (first script, n int) {
	for i, r := range word {
		s := scriptOf(r)
		switch {
		case i == 0:
			first = s
		case s == scriptOther && unicode.IsMark(r): // an accent of any script
		case s == scriptJapanese && first == scriptHan, s == scriptHan && first == scriptJapanese:
			first = scriptJapanese
		case s != first:
			return first, i
		}
	}
	return first, len(word)
}

func (t romanizer) romanizeRun(s script, word string) string {
	switch s {
	case scriptCyrillic:
		return applyTable(t.cyrillicTable, word)
	case scriptGreek:
		return romanizeGreek(word)
	case scriptSemitic:
		return romanizeSemitic(word)
	case scriptIndic:
		return romanizeIndic(word)
	case scriptThai:
		return romanizeThai(word)
	case scriptJapanese:
		return romanizeJapanese(word)
	case scriptHan:
		if t.hanIsJapanese {
			return romanizeJapanese(word)
		}
		return romanizeChinese(word)
	}
	return applyTable(overrideTable, word)
}

// applyTable reads a word by a table that may know its beginning, ^, and its end, $; what the table
// leaves is read letter by letter.
func applyTable(replacer *strings.Replacer, word string) string {
	return strings.ToLower(unidecode.Unidecode(replacer.Replace("^" + word + "$")))
}

// parseTable makes a Replacer of pairs, where the first that fits counts; "-" is nothing.
func parseTable(pairs string) *strings.Replacer {
	list := strings.Fields(pairs)
	for i := 1; i < len(list); i += 2 {
		list[i] = strings.Trim(list[i], "-")
	}
	return strings.NewReplacer(list...)
}
