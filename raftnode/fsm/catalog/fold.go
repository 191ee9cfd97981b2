package catalog

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/cases"
)

// foldName returns the form of a name that is equal for names which differ in case
// only: in one directory only one of them can stand, so that a space fits every
// file system. It is Unicode's full case folding: "Straße" and "STRASSE" are one name,
// "ılık" and "ilik" two. A test guards the tables: if a new Unicode version changes them,
// boxes with the old ones would disagree.
func foldName(name string) string {
	if !strings.ContainsFunc(name, foldsDifferently) {
		return foldNameLevel1(name)
	}
	var b strings.Builder
	for _, r := range name {
		if foldsDifferently(r) {
			b.WriteString(cases.Fold().String(string(r)))
		} else {
			b.WriteRune(foldRune(r))
		}
	}
	return b.String()
}

// foldsDifferently is true of all letters that the two levels fold differently: the Turkish ı, and
// those that fold to several (CaseFolding.txt, status F).
func foldsDifferently(r rune) bool {
	return r >= 'ß' && (strings.ContainsRune("ßİıŉǰ\u0390\u03b0և", r) ||
		0x1e96 <= r && r <= 0x1e9e || 0x1f50 <= r && r <= 0x1ffc || 0xfb00 <= r && r <= 0xfb17)
}

// foldNameLevel1 is fold at level 1: letter for letter.
func foldNameLevel1(name string) string {
	for i := range len(name) {
		if c := name[i]; c >= utf8.RuneSelf || 'A' <= c && c <= 'Z' {
			return strings.Map(foldRune, name)
		}
	}
	return name
}

func foldRune(r rune) rune { return unicode.ToLower(unicode.ToUpper(r)) }

// nameKeyFor returns the key under which a directory has a name, or would have it. Until it is
// converted, a name of level 1 stays under the key that it had.
func (v View) nameKeyFor(dir NodeID, name string) []byte {
	old := nameKey(dir, foldNameLevel1(name))
	if !strings.ContainsFunc(name, foldsDifferently) {
		return old
	}
	var e Entry
	if r := v.FormatState(); r.Level < 2 || r.Converting && v.get(old, &e) && foldName(e.Name) == foldName(name) {
		return old
	}
	return nameKey(dir, foldName(name))
}

// NeedsKeyConversion reports whether a name has another place in lists at level 2 than at level 1.
func NeedsKeyConversion(name string) bool { return foldName(name) != foldNameLevel1(name) }

// SameNameAtLevel1 reports whether a directory of level 1 can hold only one of two names.
func SameNameAtLevel1(a, b string) bool { return foldNameLevel1(a) == foldNameLevel1(b) }

// ListCursorBefore returns a string behind which a list of level 1 begins with what has the name, or
// one that counts as the same, if anything has.
func ListCursorBefore(name string) string {
	last, size := utf8.DecodeLastRuneInString(name)
	stem := name[:len(name)-size]
	for r := foldRune(last) - 1; r >= ' '; r-- {
		if utf8.ValidRune(r) && foldRune(r) == r {
			return stem + string(r) + string(unicode.MaxRune)
		}
	}
	return stem
}
