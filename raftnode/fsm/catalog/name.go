package catalog

import (
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// conflictCopyName returns the name under which a write's content stands beside another
// that has its name: "name (kept at Oak Street, 12 Nov).ext". try counts from 1.
func conflictCopyName(name, houseName string, at int64, attempt int) string {
	stem, ext := splitExt(name)
	if i := strings.LastIndex(stem, conflictCopyMarker); i > 0 && strings.HasSuffix(stem, ")") {
		stem = stem[:i] // not one mark behind the other
	}
	suffix := strings.Builder{}
	suffix.WriteString(conflictCopyMarker)
	if houseName = strings.Map(sanitizeNameRune, houseName); houseName != "" {
		suffix.WriteString(" at " + houseName)
	}
	suffix.WriteString(time.UnixMilli(at).UTC().Format(", 2 Jan"))
	if attempt > 1 {
		suffix.WriteString(", " + strconv.Itoa(attempt))
	}
	suffix.WriteString(")")
	return truncateName(stem, MaxNameLen-suffix.Len()-len(ext)) + suffix.String() + ext
}

const conflictCopyMarker = " (kept"

// sanitizeNameRune drops what a name may not have.
func sanitizeNameRune(r rune) rune {
	switch {
	case r == '/':
		return '-'
	case unicode.IsControl(r) || r == utf8.RuneError:
		return -1
	}
	return r
}

// splitExt splits off an ending like ".jpg"; a name that is all ending has none.
func splitExt(name string) (stem, ext string) {
	i := strings.LastIndexByte(name, '.')
	if i <= 0 || len(name)-i > 16 || strings.ContainsRune(name[i:], ' ') {
		return name, ""
	}
	return name[:i], name[i:]
}

// truncateName shortens s to at most n bytes between two characters.
func truncateName(s string, n int) string {
	if len(s) <= n {
		return s
	}
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return s[:n]
}
