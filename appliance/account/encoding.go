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

// legacyEncodings are how programs wrote text before UTF-8, and some do still, the most usual first.
func legacyEncodings() []encoding.Encoding {
	return []encoding.Encoding{
		charmap.Windows1252, charmap.Windows1250, charmap.Windows1251, charmap.Windows1254, simplifiedchinese.GB18030,
		japanese.ShiftJIS, korean.EUCKR, traditionalchinese.Big5, charmap.Macintosh,
	}
}

// candidateDecodings are what somebody may have typed whose program sent s, the most likely first:
// where it is no UTF-8, the text in the coding in which it makes most sense, and in the usual ones of
// old; else s itself, the text before it was made UTF-8 twice, and letters in their usual width.
// There is always one.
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
	for _, c := range legacyEncodings() {
		add(c.NewDecoder().String(s))
	}
	if len(list) == 0 {
		return []string{s}
	}
	return list
}

// passwordCandidates are the readings of a password, and after them those without the spaces at its ends.
func passwordCandidates(password string) []string {
	list := candidateDecodings(password)
	for _, text := range list {
		if trimmed := strings.TrimSpace(text); trimmed != "" && !slices.Contains(list, trimmed) {
			list = append(list, trimmed)
		}
	}
	return list
}

// toUTF8 is a name in UTF-8; one in another coding is taken for the most usual one.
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
