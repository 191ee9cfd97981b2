package contentline

import (
	"slices"
	"strings"
	"time"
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

// Timestamp returns the Unix time of a property in the basic or extended format of ISO 8601, or 0.
func (c *Component) Timestamp(name string) int64 {
	date, clock, _ := strings.Cut(strings.ToUpper(c.FirstProperty(name).Text()), "T")
	text := strings.ReplaceAll(date, "-", "") + strings.ReplaceAll(clock, ":", "")
	for _, layout := range []string{"20060102150405Z0700", "20060102150405Z07", "20060102150405", "20060102"} {
		if t, err := time.Parse(layout, text); err == nil {
			return max(t.Unix(), 0)
		}
	}
	return 0
}
