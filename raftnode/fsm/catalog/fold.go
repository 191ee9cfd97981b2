package catalog

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/cases"

	"redhen/provision/text/unicode15"
)

// foldName returns the case-folded form of a name. A directory can hold only one of the names that
// share a folded form, so that a space can be copied to any file system.
//
// The function implements Unicode full case folding: "Straße" and "STRASSE" are the same name,
// while "ılık" and "ilik" are different names. A test guards the Unicode tables, because boxes
// would disagree if a new Unicode version changed them.
func foldName(name string) string {
	if !strings.ContainsFunc(name, foldDiffersBetweenLevels) {
		return foldNameLevel1(name)
	}
	var b strings.Builder
	for _, r := range name {
		if foldDiffersBetweenLevels(r) {
			b.WriteString(cases.Fold().String(string(r)))
		} else {
			b.WriteRune(foldRune(r))
		}
	}
	return b.String()
}

// foldDiffersBetweenLevels is true for every letter that format levels 1 and 2 case-fold differently: the
// Turkish ı, and the letters that fold to several letters (CaseFolding.txt, status F).
func foldDiffersBetweenLevels(r rune) bool {
	return r >= 'ß' && (strings.ContainsRune("ßİıŉǰ\u0390\u03b0և", r) ||
		0x1e96 <= r && r <= 0x1e9e || 0x1f50 <= r && r <= 0x1ffc || 0xfb00 <= r && r <= 0xfb17)
}

// foldNameLevel1 is the case folding of format level 1, which maps each letter to exactly one
// letter.
func foldNameLevel1(name string) string {
	for i := range len(name) {
		if c := name[i]; c >= utf8.RuneSelf || 'A' <= c && c <= 'Z' {
			return strings.Map(foldRune, name)
		}
	}
	return name
}

func foldRune(r rune) rune { return unicode15.ToLower(unicode15.ToUpper(r)) }

// nameKeyFor returns the key under which a directory stores a name, or would store it. A name that
// was stored at format level 1 keeps its old key until the upgrade to level 2 has converted it.
func (v View) nameKeyFor(dir NodeID, name string) []byte {
	old := nameKey(dir, foldNameLevel1(name))
	if !strings.ContainsFunc(name, foldDiffersBetweenLevels) {
		return old
	}
	var e Entry
	if r := v.FormatState(); r.FormatLevel < 2 || r.IsConvertingNames && v.get(old, &e) && foldName(e.Name) == foldName(name) {
		return old
	}
	return nameKey(dir, foldName(name))
}

// ListKey returns the key by which the listings of a fully upgraded space are sorted.
func ListKey(name string) string { return foldName(name) }

// NeedsKeyConversion reports whether format levels 1 and 2 case-fold a name differently. Such a
// name has a different key at each level, and therefore a different position in directory listings.
func NeedsKeyConversion(name string) bool { return foldName(name) != foldNameLevel1(name) }

// SameNameAtLevel1 reports whether two names are equal under the case folding of format level 1, so
// that a directory can hold only one of them.
func SameNameAtLevel1(a, b string) bool { return foldNameLevel1(a) == foldNameLevel1(b) }

// ListCursorBefore returns a cursor for a directory listing at format level 1. If the directory has
// an entry with the given name, or with one that case-folds to the same key, the listing after the
// cursor starts with that entry.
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
