package contentline

import (
	"slices"
	"strings"
)

// Truncate cuts a text that is longer than maxBytes at a character boundary and adds an ellipsis.
func Truncate(text string, maxBytes int) string {
	if len(text) <= maxBytes {
		return text
	}
	return strings.ToValidUTF8(text[:maxBytes], "") + "…"
}

// JoinNonEmpty joins the parts of a name or address that are not empty. It may modify parts.
func JoinNonEmpty(separator string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), separator)
}
