package account

import (
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/korean"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"
	"golang.org/x/text/unicode/norm"

	"redhen/provision/text/charset"
)

// legacyTextEncodings returns the text encodings that clients used before UTF-8, and that some still
// use. The most common comes first.
func legacyTextEncodings() []encoding.Encoding {
	return []encoding.Encoding{
		charmap.Windows1252, charmap.Windows1250, charmap.Windows1251, charmap.Windows1254, simplifiedchinese.GB18030,
		japanese.ShiftJIS, korean.EUCKR, traditionalchinese.Big5, charmap.Macintosh,
	}
}

// candidateDecodings returns the strings that a user may have typed if the client sent s, the most
// likely first. The list is never empty.
//
// If s is not valid UTF-8, the candidates are s decoded with the most plausible encoding and then
// with each common legacy encoding. Otherwise they are s itself, s with a double UTF-8 encoding
// undone, and s with its characters in normal width.
func candidateDecodings(s string) (list []string) {
	add := func(text string, err error) {
		text = norm.NFC.String(text)
		if err == nil && utf8.ValidString(text) && !strings.ContainsRune(text, utf8.RuneError) && !slices.Contains(list, text) {
			list = append(list, text)
		}
	}
	if utf8.ValidString(s) {
		list = append(list, norm.NFC.String(s))
		add(charmap.Windows1252.NewEncoder().String(s))
		add(norm.NFKC.String(s), nil)
		return list
	}
	add(charset.Detect([]byte(s)).Decode([]byte(s)), nil)
	for _, c := range legacyTextEncodings() {
		add(c.NewDecoder().String(s))
	}
	if len(list) == 0 {
		return []string{s}
	}
	return list
}

// passwordCandidates returns the candidate decodings of a password, followed by the same strings
// without leading and trailing spaces.
func passwordCandidates(password string) []string {
	list := candidateDecodings(password)
	for _, text := range list {
		if trimmed := strings.TrimSpace(text); trimmed != "" && !slices.Contains(list, trimmed) {
			list = append(list, trimmed)
		}
	}
	return list
}

// toUTF8 converts a name to UTF-8. A name that is not valid UTF-8 is assumed to be in Windows-1252,
// the most common legacy encoding.
func toUTF8(name string) string {
	if utf8.ValidString(name) {
		return name
	}
	text, err := charmap.Windows1252.NewDecoder().String(name)
	if err != nil {
		return ""
	}
	return text
}
