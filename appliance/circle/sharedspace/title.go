package sharedspace

import (
	"errors"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// MaxTitleLength is the maximum length of a title in characters.
const MaxTitleLength = 80

// ErrInvalidTitle indicates that a title is empty or too long.
var ErrInvalidTitle = errors.New("invalid title")

// CleanTitle returns title in the single-line form in which it is stored. It returns
// [ErrInvalidTitle] if the title is empty or too long.
func CleanTitle(title string) (string, error) {
	if title = collapseToOneLine(title); title == "" || title != TruncateTitle(title) {
		return "", ErrInvalidTitle
	}
	return title, nil
}

// TruncateTitle converts name to a single-line title. It is meant for names that the user did not
// enter as a title, so it truncates a name that is too long instead of rejecting it.
func TruncateTitle(name string) string {
	runes := []rune(collapseToOneLine(name))
	title := string(runes[:min(len(runes), MaxTitleLength)])
	return strings.TrimSpace(strings.ToValidUTF8(title[:min(len(title), 255)], ""))
}

func collapseToOneLine(title string) string {
	isSeparator := func(r rune) bool {
		return unicode.IsSpace(r) || unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)
	}
	return norm.NFC.String(strings.Join(strings.FieldsFunc(strings.ToValidUTF8(title, ""), isSeparator), " "))
}
