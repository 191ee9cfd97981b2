package disklock

import (
	"encoding/hex"
	"slices"
	"unicode"

	"redhen/appliance/system/papercode"
	"redhen/board/disk/fscrypt"
)

// keyGroupLen is the number of hex digits in each group of a printed disk key.
const keyGroupLen = 8

// wrongSecretError returns the most helpful error for a secret that has opened no key slot. A text
// counts as a mistyped code if it has about the right length and, unlike most passwords, several digits.
func wrongSecretError(typed string) error {
	code, ok := papercode.DiskRecovery.Parse(typed)
	extra := len(code) - papercode.Len
	switch digits := slices.DeleteFunc([]rune(typed), func(r rune) bool { return !unicode.IsDigit(r) }); {
	case ok:
		return errOtherCode
	case -2 <= extra && extra <= 2 && len(digits) >= 3:
		return errMistypedCode
	}
	return ErrWrongSecret
}

func parseKey(typed string) (fscrypt.Key, bool) {
	b, err := hex.DecodeString(papercode.Normalize(typed))
	key, ok := toKey(b)
	return key, ok && err == nil
}

func toKey(b []byte) (key fscrypt.Key, ok bool) {
	copy(key[:], b)
	return key, len(b) == len(key)
}
