package s3

import (
	"context"
	"regexp"
	"strconv"
	"strings"
)

// XML 1.0 cannot represent most control characters, and a client's parser would reject a listing
// that has them. A listing without encoding-type therefore shows a stand-in for each, which later
// requests may use in its place. The stand-ins are Unicode's noncharacters U+FDD0 to U+FDEF.
const (
	firstStandIn = '\uFDD0'
	// firstEscape begins a second such range, for the real characters in a request's XML.
	firstEscape = '\U0010FF00'
	// nonXMLRunes has the character that each position of such a range stands for.
	nonXMLRunes = "\uFFFE\x01\x02\x03\x04\x05\x06\x07\x08\uFFFF\x0b\x0c\x0e\x0f\x10\x11\x12\x13\x14\x15\x16\x17\x18\x19\x1a\x1b\x1c\x1d\x1e\x1f"
)

var (
	toStandIns, fromStandIns = newReplacers(firstStandIn)
	toEscapes, fromEscapes   = newReplacers(firstEscape)

	characterReferencePattern = regexp.MustCompile(`&#(x[0-9a-fA-F]{1,8}|[0-9]{1,8});`)
)

// newReplacers returns the replacers between nonXMLRunes and the range that begins with first.
func newReplacers(first rune) (to, from *strings.Replacer) {
	var there, back []string
	for i, r := range []rune(nonXMLRunes) {
		there, back = append(there, string(r), string(first+rune(i))), append(back, string(first+rune(i)), string(r))
	}
	return strings.NewReplacer(there...), strings.NewReplacer(back...)
}

// escapeNonXML replaces the characters that encoding/xml rejects, and references to them. Clients
// send both forms in DeleteObjects. fromEscapes undoes the replacement.
func escapeNonXML(text []byte) []byte {
	return []byte(toEscapes.Replace(characterReferencePattern.ReplaceAllStringFunc(string(text), func(reference string) string {
		digits, base := strings.Trim(reference, "&#;"), 10
		if digits[0] == 'x' {
			digits, base = digits[1:], 16
		}
		if n, _ := strconv.ParseInt(digits, base, 32); strings.ContainsRune(nonXMLRunes, rune(n)) {
			return string(rune(n))
		}
		return reference
	})))
}

// realKey returns the key that a listing shows as listed. An object that really has the stand-ins in
// its key comes first.
func (s store) realKey(ctx context.Context, listed string) string {
	key := fromStandIns.Replace(listed)
	if key != listed {
		if _, err := s.get(ctx, objectName(listed)); err != errNoSuchKey {
			return listed
		}
	}
	return key
}
