package catalog

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/cases"
)

// fold returns the form of a name that is equal for names which differ in case
// only: in one directory only one of them can stand, so that a space fits every
// file system. It is Unicode's full case folding: "Straße" and "STRASSE" are one name,
// "ılık" and "ilik" two. A test guards the tables: if a new Unicode version changes them,
// boxes with the old ones would disagree.
func fold(name string) string {
	if !strings.ContainsFunc(name, special) {
		return oldFold(name)
	}
	var b strings.Builder
	for _, r := range name {
		if special(r) {
			b.WriteString(cases.Fold().String(string(r)))
		} else {
			b.WriteRune(foldRune(r))
		}
	}
	return b.String()
}

// special is true of all letters that the two levels fold differently: the Turkish ı, and
// those that fold to several (CaseFolding.txt, status F).
func special(r rune) bool {
	return r >= 'ß' && (strings.ContainsRune("ßİıŉǰ\u0390\u03b0և", r) ||
		0x1e96 <= r && r <= 0x1e9e || 0x1f50 <= r && r <= 0x1ffc || 0xfb00 <= r && r <= 0xfb17)
}

// oldFold is fold at level 1: letter for letter.
func oldFold(name string) string {
	for i := range len(name) {
		if c := name[i]; c >= utf8.RuneSelf || 'A' <= c && c <= 'Z' {
			return strings.Map(foldRune, name)
		}
	}
	return name
}

func foldRune(r rune) rune { return unicode.ToLower(unicode.ToUpper(r)) }

// keyOf returns the key under which a directory has a name, or would have it. Until it is
// converted, a name of level 1 stays under the key that it had.
func (v View) keyOf(dir NodeID, name string) []byte {
	old := nameKey(dir, oldFold(name))
	if !strings.ContainsFunc(name, special) {
		return old
	}
	var e Entry
	if r := v.Rules(); r.Level < 2 || r.Converting && v.get(old, &e) && fold(e.Name) == fold(name) {
		return old
	}
	return nameKey(dir, fold(name))
}

// Converts reports whether a name has another place in lists at level 2 than at level 1.
func Converts(name string) bool { return fold(name) != oldFold(name) }

// SameOldName reports whether a directory of level 1 can hold only one of two names.
func SameOldName(a, b string) bool { return oldFold(a) == oldFold(b) }

// Before returns a string behind which a list of level 1 begins with what has the name, or
// one that counts as the same, if anything has.
func Before(name string) string {
	last, size := utf8.DecodeLastRuneInString(name)
	stem := name[:len(name)-size]
	for r := foldRune(last) - 1; r >= ' '; r-- {
		if utf8.ValidRune(r) && foldRune(r) == r {
			return stem + string(r) + string(unicode.MaxRune)
		}
	}
	return stem
}
