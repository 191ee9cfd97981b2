package disklock

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"redhen/board/disk/fscrypt"
)

// A recovery code is six groups of five characters in Crockford's base 32. The first 26 characters
// hold 130 random bits, and the last four are a checksum.
const (
	codeAlphabet  = "0123456789abcdefghjkmnpqrstvwxyz"
	codeRandomLen = 26
	codeCheckLen  = 4
	codeGroupLen  = 5
	keyGroupLen   = 8
)

func newCode() string {
	random := make([]byte, codeRandomLen)
	rand.Read(random)
	return withChecksum(spell(random))
}

func spell(b []byte) (text string) {
	for _, c := range b {
		text += string(codeAlphabet[c%32])
	}
	return text
}

func withChecksum(text string) string {
	sum := sha256.Sum256([]byte(text))
	return text + spell(sum[:codeCheckLen])
}

// inGroups inserts a hyphen after every n characters.
func inGroups(text string, n int) string {
	var groups []string
	for group := range slices.Chunk([]byte(text), n) {
		groups = append(groups, string(group))
	}
	return strings.Join(groups, "-")
}

// normalize removes the separators from a typed code or key, and corrects look-alike characters.
func normalize(typed string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsSpace(r) || unicode.Is(unicode.Dash, r):
			return -1
		case r == 'o':
			return '0'
		case r == 'i' || r == 'l':
			return '1'
		}
		return r
	}, strings.ToLower(norm.NFKC.String(typed)))
}

func parseCode(typed string) (code string, ok bool) {
	code = normalize(typed)
	return code, len(code) > codeRandomLen && code == withChecksum(code[:codeRandomLen])
}

// wrongSecretError returns the most helpful error for a secret that has opened no key slot. A text
// counts as a mistyped code if it has about the right length and, unlike most passwords, several digits.
func wrongSecretError(typed string) error {
	code, ok := parseCode(typed)
	extra := len(code) - codeRandomLen - codeCheckLen
	switch digits := slices.DeleteFunc([]rune(typed), func(r rune) bool { return !unicode.IsDigit(r) }); {
	case ok:
		return errOtherCode
	case -2 <= extra && extra <= 2 && len(digits) >= 3:
		return errMistypedCode
	}
	return ErrWrongSecret
}

// confirmsCode reports whether typed is the end of code, and includes at least its last group.
func confirmsCode(typed, code string) bool {
	typed = normalize(typed)
	return len(typed) >= codeGroupLen && strings.HasSuffix(code, typed)
}

func parseKey(typed string) (fscrypt.Key, bool) {
	b, err := hex.DecodeString(normalize(typed))
	key, ok := toKey(b)
	return key, ok && err == nil
}

func toKey(b []byte) (key fscrypt.Key, ok bool) {
	copy(key[:], b)
	return key, len(b) == len(key)
}
