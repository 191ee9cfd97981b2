package account

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"redhen/provision/text/translit"
	"redhen/raftnode/fsm/circlestate"
)

const (
	// MinPasswordLen is the least number of characters of a password.
	MinPasswordLen   = 8
	maxPasswordBytes = 1024 // bytes
)

// Errors of the rules for names and passwords.
var (
	// ErrInvalidLoginName says that a text cannot be a login name.
	ErrInvalidLoginName = errors.New("account: a login name has 1 to 32 of a–z, 0–9, dot, dash and underscore, and begins and ends with a letter or digit")
	// ErrReservedLoginName says that the name means something else in addresses.
	ErrReservedLoginName = errors.New("account: that name is not to be had")
	// ErrWeakPassword says that a password is too short or known to all.
	ErrWeakPassword = errors.New("account: a password needs 8 characters or more, and not the first ones that everybody tries")
)

// CheckLoginName refuses what cannot be a login name: the directory's rules, and names
// that stand for something else in addresses and logs.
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

// NormalizeLoginName returns a typed login name as it is stored: without spaces at its ends and what
// nobody sees, in letters of usual width, in lower case. What it returns may still be no login name.
func NormalizeLoginName(typed string) string {
	return strings.ToLower(strings.TrimSpace(norm.NFKC.String(strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Cf, r) {
			return -1
		}
		return r
	}, typed))))
}

const maxLoginNameLen = 32 // bytes

// SuggestLoginName makes a login name from the name of a person: "Zoë Müller" gives zoe.muller. A
// name that nobody here can write out gets a short one, always the same. It returns "" for
// an empty name.
func SuggestLoginName(fullName string) string {
	name := translit.LoginName(fullName)
	if errors.Is(CheckLoginName(name), ErrReservedLoginName) {
		name += ".hen"
	}
	return name
}

// UnusedLoginName is SuggestLoginName, with a number when the name is taken.
func UnusedLoginName(fullName string, taken func(login string) bool) string {
	name := SuggestLoginName(fullName)
	for n := 2; name != "" && taken(name); n++ {
		number, first := strconv.Itoa(n), SuggestLoginName(fullName)
		name = strings.TrimRight(first[:min(len(first), maxLoginNameLen-len(number))], ".-_") + number
	}
	return name
}

// CheckNewPassword refuses a password that is too short or too long, the login
// name, one character repeated, one of the first that everybody tries, or of the
// shape of a device password.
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
