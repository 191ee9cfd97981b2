package localname

import (
	"strings"

	"redhen/provision/text/translit"
)

const maxLabelLen = 63 // bytes (RFC 1035 §2.3.4)

// HouseConflictSuffix stands behind the public label of a house when a site has that name.
const HouseConflictSuffix = "-house"

// DNSLabel makes a DNS label of a name: "Oak Street" is oak-street, "Łąkowa 7" is lakowa-7. A
// name without letters gets a short one, always the same; an empty one gets none.
func DNSLabel(name string) string {
	if strings.TrimSpace(name) == "" {
		return ""
	}
	words := translit.ASCIIWords(name)
	if len(words) == 0 {
		words = translit.FallbackWords(name)
	}
	return joinWords(words, maxLabelLen)
}

// joinWords puts hyphens between words, as many as there is room for.
func joinWords(words []string, maxLen int) string {
	label := strings.Join(words, "-")
	if len(label) <= maxLen {
		return label
	}
	if end := strings.LastIndexByte(label[:maxLen+1], '-'); end > 0 {
		return label[:end]
	}
	return label[:maxLen]
}

// labelWithExpandedUmlauts is Label with umlauts written out: muellerweg, not mullerweg.
func labelWithExpandedUmlauts(name string) string {
	return joinWords(translit.ExpandedUmlautWords(name), maxLabelLen)
}

// legacyLabel is Label of the first release, which dropped what is not in a–z and 0–9. Boxes
// answer by it still.
func legacyLabel(name string) string {
	s := strings.Join(strings.FieldsFunc(strings.ToLower(name), func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < '0' || r > '9')
	}), "-")
	return strings.Trim(s[:min(len(s), maxLabelLen)], "-")
}
