package kmsg

import (
	"regexp"
	"slices"
	"strings"
	"sync"
)

// replacement replaces each match of a pattern.
type replacement struct {
	pattern *regexp.Regexp
	with    string
}

// identifyingPatterns is compiled on first use, because most processes never need it.
var identifyingPatterns = sync.OnceValue(func() []replacement {
	const group = `[0-9a-f]{1,4}` // of an IPv6 address
	rule := func(pattern, with string) replacement { return replacement{regexp.MustCompile(`(?i)` + pattern), with} }
	return []replacement{
		rule(`\b(serial ?(?:number|no\.?)?|s/n|ssid)( ?[:=] ?).*`, "$1$2(removed)"),
		rule(`\b[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}\b|\b[0-9a-f]{16,}\b`, "(id)"),
		rule(`\b\d{1,3}(?:\.\d{1,3}){3}\b`, "(address)"),
		rule(`\b(?:`+group+`:){7,}`+group+`\b|\b(?:`+group+`:)+:(?:`+group+`(?::`+group+`)*)?`, "(address)"),
		rule(`\b[0-9a-f]{2}(?:[:-][0-9a-f]{2}){5,}\b|\b(?:enx|wlx)[0-9a-f]{12}\b`, "(address)"),
		rule(`\b[0-9a-f]{2}(?: [0-9a-f]{2}){5,}\b.*`, "(data)"), // a hex dump, which may end with the same bytes as text
	}
})

// Anonymize replaces the parts of a kernel or system error message that could identify a device or
// a household: IP and MAC addresses, UUIDs and other long hexadecimal IDs, hex dumps, and whatever
// follows a label for a serial number or a Wi-Fi name. It does not recognize names in free text; see
// [NewAnonymizer].
func Anonymize(text string) string {
	for _, r := range identifyingPatterns() {
		text = r.pattern.ReplaceAllString(text, r.with)
	}
	return text
}

// NewAnonymizer returns a function that applies [Anonymize] to a kernel message, and also removes
// paths in home directories and the given names and serial numbers. A name matches as a whole word
// in any ASCII letter case. Names of less than two bytes are ignored.
func NewAnonymizer(names []string) func(text string) string {
	// Names are removed last. A name such as "Ed" or "12" can occur within an address, and Anonymize
	// would not recognize the rest. The pattern therefore has the names as Anonymize leaves them.
	var words []string
	for _, name := range names {
		if len(name) > 1 {
			words = append(words, regexp.QuoteMeta(Escape(name)), regexp.QuoteMeta(Anonymize(Escape(name))))
		}
	}
	slices.SortFunc(words, func(a, b string) int { return len(b) - len(a) }) // "Anna Lee" before "Anna"
	words = slices.Insert(words, 0, `(?:/home|/Users)/\S+`)
	pattern := regexp.MustCompile(`(?i)(^|[^a-z0-9])(?:` + strings.Join(words, "|") + `)($|[^a-z0-9])`)
	return func(text string) string {
		text = Anonymize(text)
		for range 2 { // two adjacent names share the character between them
			text = pattern.ReplaceAllString(text, "${1}(removed)${2}")
		}
		return text
	}
}
