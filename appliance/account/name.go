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
	// MinPassword is the least number of characters of a password.
	MinPassword = 8
	maxPassword = 1024 // bytes
)

// Errors of the rules for names and passwords.
var (
	// ErrName says that a text cannot be a login name.
	ErrName = errors.New("account: a login name has 1 to 32 of a–z, 0–9, dot, dash and underscore, and begins and ends with a letter or digit")
	// ErrReserved says that the name means something else in addresses.
	ErrReserved = errors.New("account: that name is not to be had")
	// ErrWeak says that a password is too short or known to all.
	ErrWeak = errors.New("account: a password needs 8 characters or more, and not the first ones that everybody tries")
)

// CheckName refuses what cannot be a login name: the directory's rules, and names
// that stand for something else in addresses and logs.
func CheckName(name string) error {
	if circlestate.CheckName(name) != nil {
		return ErrName
	}
	switch name {
	case "admin", "api", "dav", "metrics", "redhen", "root", "s3", "www":
		return ErrReserved
	}
	return nil
}

// CleanName returns a typed login name as it is stored: without spaces at its ends and what
// nobody sees, in letters of usual width, in lower case. What it returns may still be no login name.
func CleanName(typed string) string {
	return strings.ToLower(strings.TrimSpace(norm.NFKC.String(strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Cf, r) {
			return -1
		}
		return r
	}, typed))))
}

const maxLogin = 32 // bytes

// SuggestName makes a login name from the name of a person: "Zoë Müller" gives zoe.muller. A
// name that nobody here can write out gets a short one, always the same. It returns "" for
// an empty name.
func SuggestName(person string) string {
	name := translit.Login(person)
	if errors.Is(CheckName(name), ErrReserved) {
		name += ".hen"
	}
	return name
}

// FreeName is SuggestName, with a number when the name is taken.
func FreeName(person string, taken func(login string) bool) string {
	name := SuggestName(person)
	for n := 2; name != "" && taken(name); n++ {
		number, first := strconv.Itoa(n), SuggestName(person)
		name = strings.TrimRight(first[:min(len(first), maxLogin-len(number))], ".-_") + number
	}
	return name
}

// CheckNewPassword refuses a password that is too short or too long, the login
// name, one character repeated, one of the first that everybody tries, or of the
// shape of a device password.
func CheckNewPassword(name, password string) error {
	_, device := cleanDevicePassword(password)
	first, _ := utf8.DecodeRuneInString(password)
	lower := strings.ToLower(password)
	weak := utf8.RuneCountInString(password) < MinPassword || len(password) > maxPassword || !utf8.ValidString(password) ||
		lower == strings.ToLower(name) || strings.Trim(password, string(first)) == "" || device
	if weak || slices.Contains(firstTried(), lower) {
		return ErrWeak
	}
	return nil
}

func firstTried() []string {
	return []string{
		"12345678", "123456789", "1234567890", "87654321", "password", "password1", "password123", "passw0rd",
		"qwertyui", "qwertyuiop", "asdfghjkl", "1q2w3e4r", "iloveyou", "sunshine", "princess", "football",
		"baseball", "superman", "trustno1", "abcd1234", "letmein1", "welcome1", "changeme", "redhen123",
	}
}
