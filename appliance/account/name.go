package account

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"redhen/appliance/i18n"
	"redhen/provision/text/translit"
	"redhen/raftnode/fsm/circlestate"
)

const (
	// MinPasswordLen is the minimum number of characters in a password.
	MinPasswordLen   = 8
	maxPasswordBytes = 1024 // bytes
)

// Errors for names and passwords that break the rules.
var (
	// ErrInvalidLoginName means that the text is not a valid login name.
	ErrInvalidLoginName = i18n.InField("login", i18n.Conflict("bad-login", "refusal.bad-login"))
	// ErrReservedLoginName means that the name has another meaning in URLs.
	ErrReservedLoginName = i18n.InField("login", i18n.Conflict("bad-login", "error.reserved"))
	// ErrWeakPassword means that a password is too short or too well known.
	ErrWeakPassword = i18n.InField("password", i18n.Conflict("weak-password", "error.weak"))
)

// CheckLoginName returns an error if name cannot be a login name. It applies the rules of the
// circle state, and rejects names that have another meaning in URLs and logs.
func CheckLoginName(name string) error {
	if circlestate.CheckName(name) != nil {
		return ErrInvalidLoginName
	}
	switch name {
	case "admin", "api", "dav", "metrics", "redhen", "root", "s3", "www":
		return ErrReservedLoginName
	}
	return nil
}

// NormalizeLoginName converts a typed login name to its stored form. It removes surrounding spaces
// and invisible characters, and converts the rest to normal width and lower case. The result is not
// necessarily a valid login name.
func NormalizeLoginName(typed string) string {
	return strings.ToLower(strings.TrimSpace(norm.NFKC.String(strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Cf, r) {
			return -1
		}
		return r
	}, typed))))
}

const maxLoginNameLen = 32 // bytes

// SuggestLoginName derives a login name from a person's name. For example, "Zoë Müller" gives
// zoe.muller. A name that cannot be transliterated gets a short substitute, which is always the
// same for that name. An empty name gives "".
func SuggestLoginName(fullName string) string {
	name := translit.LoginName(fullName)
	if errors.Is(CheckLoginName(name), ErrReservedLoginName) {
		name += ".hen"
	}
	return name
}

// UnusedLoginName is like SuggestLoginName, but appends a number if the name is taken.
func UnusedLoginName(fullName string, taken func(login string) bool) string {
	name := SuggestLoginName(fullName)
	for n := 2; name != "" && taken(name); n++ {
		number, first := strconv.Itoa(n), SuggestLoginName(fullName)
		name = strings.TrimRight(first[:min(len(first), maxLoginNameLen-len(number))], ".-_") + number
	}
	return name
}

// CheckNewPassword returns ErrWeakPassword if the password is too short or too long, equals the
// login name, repeats a single character, is one of the most common passwords, or has the format of
// an app password.
func CheckNewPassword(name, password string) error {
	_, isAppPassword := normalizeAppPassword(password)
	first, _ := utf8.DecodeRuneInString(password)
	lower := strings.ToLower(password)
	weak := utf8.RuneCountInString(password) < MinPasswordLen || len(password) > maxPasswordBytes || !utf8.ValidString(password) ||
		lower == strings.ToLower(name) || strings.Trim(password, string(first)) == "" || isAppPassword
	if weak || slices.Contains(commonPasswords(), lower) {
		return ErrWeakPassword
	}
	return nil
}

func commonPasswords() []string {
	return []string{
		"12345678", "123456789", "1234567890", "87654321", "password", "password1", "password123", "passw0rd",
		"qwertyui", "qwertyuiop", "asdfghjkl", "1q2w3e4r", "iloveyou", "sunshine", "princess", "football",
		"baseball", "superman", "trustno1", "abcd1234", "letmein1", "welcome1", "changeme", "redhen123",
	}
}
