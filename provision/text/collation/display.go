package collation

import (
	"strings"
	"unicode"
)

// DisplayName returns a name as it is shown, so that its end is where it is: without the marks
// that turn the direction of writing for others ("photo\u202egpj.exe"), and with one space
// for many, and for letters that nobody sees. Names in Arabic or Hebrew need none of that.
func DisplayName(name string) string {
	if isPrintableASCII(name) && !strings.Contains(name, "  ") {
		return name
	}
	var b strings.Builder
	gap := false
	for _, r := range name {
		switch {
		case isBidiControl(r), r == '\u00ad', r == '\ufeff', r == '\u200b', r == '\u2060':
		case unicode.IsSpace(r):
			if !gap {
				b.WriteRune(r)
			}
			gap = true
		case r == '\u2800', r == '\u3164', r == '\uffa0', r == '\u115f', r == '\u1160': // letters of nothing
			if !gap {
				b.WriteByte(' ')
			}
			gap = true
		default:
			b.WriteRune(r)
			gap = false
		}
	}
	if strings.TrimSpace(b.String()) == "" {
		return "␣"
	}
	return b.String()
}

// IsolateBidi returns a name or another text as it stands in a sentence: one in Arabic or Hebrew
// does not turn what is written around it, and none can do so on purpose (UAX 9, 2.4).
func IsolateBidi(text string) string {
	if isPrintableASCII(text) {
		return text
	}
	text = strings.Map(func(r rune) rune {
		if isBidiControl(r) {
			return -1
		}
		return r
	}, text)
	if !strings.ContainsFunc(text, func(r rune) bool {
		return unicode.In(r, unicode.Hebrew, unicode.Arabic, unicode.Syriac, unicode.Thaana, unicode.Nko)
	}) {
		return text
	}
	return "\u2068" + text + "\u2069"
}

// isBidiControl reports whether a mark changes the direction of what stands behind it (UAX 9).
func isBidiControl(r rune) bool {
	return '\u202a' <= r && r <= '\u202e' || '\u2066' <= r && r <= '\u2069'
}
