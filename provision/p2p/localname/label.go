package localname

import (
	"strings"

	"redhen/provision/text/translit"
)

const maxLabel = 63 // bytes (RFC 1035 §2.3.4)

// Yielded stands behind the public label of a house when a site has that name.
const Yielded = "-house"

// Label makes a DNS label of a name: "Oak Street" is oak-street, "Łąkowa 7" is lakowa-7. A
// name without letters gets a short one, always the same; an empty one gets none.
func Label(name string) string {
	if strings.TrimSpace(name) == "" {
		return ""
	}
	words := translit.Words(name)
	if len(words) == 0 {
		words = translit.Short(name)
	}
	return joined(words, maxLabel)
}

// joined puts hyphens between words, as many as there is room for.
func joined(words []string, room int) string {
	label := strings.Join(words, "-")
	if len(label) <= room {
		return label
	}
	if end := strings.LastIndexByte(label[:room+1], '-'); end > 0 {
		return label[:end]
	}
	return label[:room]
}

// withUmlauts is Label with umlauts written out: muellerweg, not mullerweg.
func withUmlauts(name string) string { return joined(translit.WithUmlauts(name), maxLabel) }

// firstLabel is Label of the first release, which dropped what is not in a–z and 0–9. Boxes
// answer by it still.
func firstLabel(name string) string {
	s := strings.Join(strings.FieldsFunc(strings.ToLower(name), func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < '0' || r > '9')
	}), "-")
	return strings.Trim(s[:min(len(s), maxLabel)], "-")
}
