package catalog

import (
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// conflictCopyName returns the name of a conflict copy, such as "name (kept at Oak Street, 12
// Nov).ext". at is the date in Unix milliseconds. attempt counts from 1, and is added to the name
// from the second attempt on.
func conflictCopyName(name, houseName string, at int64, attempt int) string {
	stem, ext := splitExt(name)
	if i := strings.LastIndex(stem, conflictCopyMarker); i > 0 && strings.HasSuffix(stem, ")") {
		stem = stem[:i] // replace an earlier suffix instead of adding another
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
	return TruncateName(stem, MaxNameLen-suffix.Len()-len(ext)) + suffix.String() + ext
}

// conflictCopyMarker starts the suffix that marks a file name as a conflict copy.
const conflictCopyMarker = " (kept"

// conflictCopyPattern matches the results of conflictCopyName.
var conflictCopyPattern = regexp.MustCompile(`^(.+) \(kept(?: at .+)?, \d{1,2} [A-Z][a-z]{2}(?:, \d+)?\)(\.[^. ]*)?$`)

// NameBeforeConflict returns the name of the file that a conflict copy belongs to. Other names stay as
// they are.
func NameBeforeConflict(name string) string {
	if !strings.Contains(name, conflictCopyMarker) { // much faster than the pattern, in a folder with many files
		return name
	}
	return conflictCopyPattern.ReplaceAllString(name, "$1$2")
}

// sanitizeNameRune is a mapping for strings.Map that replaces or drops the characters that a name
// may not contain.
func sanitizeNameRune(r rune) rune {
	switch {
	case r == '/':
		return '-'
	case unicode.IsControl(r) || r == utf8.RuneError:
		return -1
	}
	return r
}

// splitExt splits off a file extension such as ".jpg". A name that consists only of an extension is
// treated as having none.
func splitExt(name string) (stem, ext string) {
	i := strings.LastIndexByte(name, '.')
	if i <= 0 || len(name)-i > 16 || strings.ContainsRune(name[i:], ' ') {
		return name, ""
	}
	return name[:i], name[i:]
}

// TruncateName shortens s to at most n bytes without splitting a character.
func TruncateName(s string, n int) string {
	if len(s) <= n {
		return s
	}
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return s[:n]
}
