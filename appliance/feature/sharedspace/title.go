package sharedspace

import (
	"errors"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// MaxTitle is how many letters a title may have.
const MaxTitle = 80

// ErrTitle says that a title is empty or too long.
var ErrTitle = errors.New("not a possible title")

// CleanTitle returns a title on one line, as it is stored.
func CleanTitle(title string) (string, error) {
	if title = oneLine(title); title == "" || title != FitTitle(title) {
		return "", ErrTitle
	}
	return title, nil
}

// FitTitle makes a title of a name that nobody typed as one: it cuts what is too long.
func FitTitle(name string) string {
	letters := []rune(oneLine(name))
	title := string(letters[:min(len(letters), MaxTitle)])
	return strings.TrimSpace(strings.ToValidUTF8(title[:min(len(title), 255)], ""))
}

func oneLine(title string) string {
	apart := func(r rune) bool {
		return unicode.IsSpace(r) || unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)
	}
	return norm.NFC.String(strings.Join(strings.FieldsFunc(strings.ToValidUTF8(title, ""), apart), " "))
}
