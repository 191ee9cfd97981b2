package sharedspace

import (
	"errors"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// MaxTitleLength is how many letters a title may have.
const MaxTitleLength = 80

// ErrInvalidTitle says that a title is empty or too long.
var ErrInvalidTitle = errors.New("not a possible title")

// CleanTitle returns a title on one line, as it is stored.
func CleanTitle(title string) (string, error) {
	if title = collapseToOneLine(title); title == "" || title != TruncateTitle(title) {
		return "", ErrInvalidTitle
	}
	return title, nil
}

// TruncateTitle makes a title of a name that nobody typed as one: it cuts what is too long.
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
