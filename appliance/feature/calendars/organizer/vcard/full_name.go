package vcard

import (
	"cmp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// nameReplacement replaces the bytes [start, end) of a full name with text.
type nameReplacement struct {
	start, end int
	text       string
}

// renameInFullName applies a change of the names from old to f to a full name (FN) that someone has
// worded, such as "Smith, Jane (choir)". It replaces only whole words, so a full name such as "Mum" stays.
func renameInFullName(full string, old, f Fields) string {
	type change struct{ from, to string }
	given, family := change{old.GivenName, f.GivenName}, change{old.FamilyName, f.FamilyName}
	if old.GivenName == "" { // a name that is added goes beside the other one
		family.to = strings.TrimSpace(f.GivenName + " " + f.FamilyName)
	} else if old.FamilyName == "" {
		given.to = strings.TrimSpace(f.GivenName + " " + f.FamilyName)
	}
	changes := []change{given, family}
	if len(family.from) > len(given.from) { // the longer name may contain the shorter one
		slices.Reverse(changes)
	}
	renamed := norm.NFC.String(strings.ToValidUTF8(full, ""))
	unmatched := lowerKeepingOffsets(renamed)
	var replacements []nameReplacement
	for _, c := range changes {
		word := lowerKeepingOffsets(norm.NFC.String(c.from))
		start := indexWord(unmatched, word)
		if start < 0 {
			continue
		}
		end := start + len(word)
		unmatched = unmatched[:start] + strings.Repeat("\x00", len(word)) + unmatched[end:]
		if c.to != c.from {
			replacements = append(replacements, nameReplacement{start, end, c.to})
		}
	}
	if len(replacements) == 0 {
		return full
	}
	slices.SortFunc(replacements, func(a, b nameReplacement) int { return cmp.Compare(b.start, a.start) })
	for _, r := range replacements {
		renamed = renamed[:r.start] + r.text + renamed[r.end:]
	}
	return strings.Trim(strings.Join(strings.Fields(renamed), " "), ", ")
}

// lowerKeepingOffsets returns valid UTF-8 text in lower case, except for the few letters whose length
// would change.
func lowerKeepingOffsets(text string) string {
	return strings.Map(func(r rune) rune {
		if lower := unicode.ToLower(r); utf8.RuneLen(lower) == utf8.RuneLen(r) {
			return lower
		}
		return r
	}, text)
}

// indexWord returns the first index at which text has word as a whole word, or -1.
func indexWord(text, word string) int {
	for end := 0; word != ""; {
		i := strings.Index(text[end:], word)
		if i < 0 {
			break
		}
		start := end + i
		end = start + len(word)
		before, _ := utf8.DecodeLastRuneInString(text[:start])
		after, _ := utf8.DecodeRuneInString(text[end:])
		if !continuesWord(before) && !continuesWord(after) {
			return start
		}
	}
	return -1
}

// continuesWord reports whether r belongs to the same word as a letter beside it. Chinese, Japanese
// and Korean names are written without a space between them.
func continuesWord(r rune) bool {
	if unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Hangul) {
		return false
	}
	return unicode.In(r, unicode.Letter, unicode.Mark, unicode.Digit)
}
