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

// maxName bounds how much of a name is read, in bytes.
const maxName = 255

// Words are the words of a name in a–z and 0–9: "Łąkowa 7" gives lakowa and 7. What
// cannot be written out truthfully is left out; see Short for names without any word.
func Words(name string) (words []string) {
	name = clean(name)
	if isPlain(name) {
		return split(name)
	}
	t := tongueOf(name)
	for _, word := range split(name) {
		words = append(words, t.spell(word)...)
	}
	return words
}

func isPlain(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r >= utf8.RuneSelf })
}

// Same reports whether somebody who types one name may mean the other: Lakowa 7 is Łąkowa 7.
func Same(typed, name string) bool {
	return slices.Equal(Plain(typed), Plain(name)) || slices.Equal(Words(typed), Words(name)) && len(Words(name)) > 0 ||
		slices.Equal(Words(typed), WithUmlauts(name)) && len(Words(typed)) > 0
}

// clean returns a name in composed letters of usual width, in lower case.
func clean(name string) string {
	name = strings.ToValidUTF8(name[:min(len(name), maxName)], "")
	if isPlain(name) {
		return strings.ToLower(name)
	}
	name = strings.ReplaceAll(norm.NFKC.String(name), "İ", "i") // else it leaves a dot behind
	return norm.NFC.String(strings.ToLower(name))
}

// split parts a name where something stands that is no letter, digit or accent. An
// apostrophe, and what nobody sees, part nothing.
func split(name string) []string {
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

// tongue is how letters are read that several languages share.
type tongue struct {
	cyrillic *strings.Replacer
	japanese bool
}

func tongueOf(name string) tongue { return tongue{cyrillicOf(name), isJapanese(name)} }

// spell writes out one word, script by script; some are several words in letters.
func (t tongue) spell(word string) []string {
	var b strings.Builder
	for word != "" {
		s, n := beginning(word)
		b.WriteString(t.read(s, word[:n]))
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
	other script = iota // letter by letter, by the tables of unidecode
	cyrillic
	greek
	semitic
	indic
	thai
	japanese // kana, and Han beside it
	han
)

func scriptOf(r rune) script {
	switch {
	case r < 0x370 || unicode.IsDigit(r):
		return other
	case unicode.Is(unicode.Cyrillic, r):
		return cyrillic
	case unicode.Is(unicode.Greek, r):
		return greek
	case unicode.In(r, unicode.Hebrew, unicode.Arabic):
		return semitic
	case r >= firstIndic && r < endIndic:
		return indic
	case unicode.Is(unicode.Thai, r):
		return thai
	case isKana(r):
		return japanese
	case unicode.Is(unicode.Han, r):
		return han
	}
	return other
}

// beginning is how the first letters of a word are read, and how many bytes they have.
func beginning(word string) (first script, n int) {
	for i, r := range word {
		s := scriptOf(r)
		switch {
		case i == 0:
			first = s
		case s == other && unicode.IsMark(r): // an accent of any script
		case s == japanese && first == han, s == han && first == japanese:
			first = japanese
		case s != first:
			return first, i
		}
	}
	return first, len(word)
}

func (t tongue) read(s script, word string) string {
	switch s {
	case cyrillic:
		return byPlace(t.cyrillic, word)
	case greek:
		return readGreek(word)
	case semitic:
		return readSemitic(word)
	case indic:
		return readIndic(word)
	case thai:
		return readThai(word)
	case japanese:
		return readJapanese(word)
	case han:
		if t.japanese {
			return readJapanese(word)
		}
		return readChinese(word)
	}
	return byPlace(alphabets, word)
}

// byPlace reads a word by a table that may know its beginning, ^, and its end, $; what the table
// leaves is read letter by letter.
func byPlace(table *strings.Replacer, word string) string {
	return strings.ToLower(unidecode.Unidecode(table.Replace("^" + word + "$")))
}

// table makes a Replacer of pairs, where the first that fits counts; "-" is nothing.
func table(pairs string) *strings.Replacer {
	list := strings.Fields(pairs)
	for i := 1; i < len(list); i += 2 {
		list[i] = strings.Trim(list[i], "-")
	}
	return strings.NewReplacer(list...)
}
