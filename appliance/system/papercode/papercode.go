// Package papercode creates and parses the codes that people print and later type in.
//
// A code is six groups of five characters in Crockford's base 32. The first 26 characters hold 130
// random bits, and the last four are a checksum.
package papercode

import (
	"crypto/rand"
	"crypto/sha256"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// The number of characters in a code without its hyphens, and in each group.
const (
	Len      = randomLen + checkLen
	GroupLen = 5
)

const (
	alphabet  = "0123456789abcdefghjkmnpqrstvwxyz"
	randomLen = 26
	checkLen  = 4
)

// Kind is the purpose of a code. It is part of the checksum, so a box can tell that somebody has
// picked up the wrong sheet.
type Kind string

// The kinds of code.
const (
	DiskRecovery Kind = ""
	Backup       Kind = "backup"
)

// New returns a random code, without hyphens.
func (k Kind) New() string {
	random := make([]byte, randomLen)
	rand.Read(random)
	return k.withChecksum(spell(random))
}

// Parse normalizes a typed code, and reports whether it is a valid code of this kind.
func (k Kind) Parse(typed string) (code string, ok bool) {
	code = Normalize(typed)
	return code, len(code) == Len && code == k.withChecksum(code[:randomLen])
}

func (k Kind) withChecksum(text string) string {
	sum := sha256.Sum256([]byte(string(k) + text))
	return text + spell(sum[:checkLen])
}

func spell(b []byte) (text string) {
	for _, c := range b {
		text += string(alphabet[c%32])
	}
	return text
}

// InGroups inserts a hyphen after every n characters.
func InGroups(text string, n int) string {
	var groups []string
	for group := range slices.Chunk([]byte(text), n) {
		groups = append(groups, string(group))
	}
	return strings.Join(groups, "-")
}

// Normalize removes separators, quotation marks and invisible characters from a typed code, and
// corrects look-alike characters.
func Normalize(typed string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsSpace(r) || unicode.In(r, unicode.Dash, unicode.Cf, unicode.Quotation_Mark):
			return -1
		case r == 'o':
			return '0'
		case r == 'i' || r == 'l':
			return '1'
		}
		return r
	}, strings.ToLower(norm.NFKC.String(typed)))
}

// Confirms reports whether typed is the end of code, and includes at least its last group.
func Confirms(typed, code string) bool {
	typed = Normalize(typed)
	return len(typed) >= GroupLen && strings.HasSuffix(code, typed)
}
