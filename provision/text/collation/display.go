package collation

import (
	"strings"
	"unicode"
)

// DisplayName returns a name in a form that cannot disguise how it ends. It removes bidirectional
// control characters ("photo\u202egpj.exe"), and collapses each run of spaces and invisible letters
// into one space. Arabic and Hebrew names display correctly without those characters.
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
		case r == '\u2800', r == '\u3164', r == '\uffa0', r == '\u115f', r == '\u1160': // letters that render as blanks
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

// IsolateBidi prepares a name or other text for embedding in a sentence. Arabic or Hebrew text is
// isolated so that it does not reorder the surrounding words, and control characters that would do
// so on purpose are removed (UAX 9, 2.4).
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

// isBidiControl reports whether r changes the writing direction of the text that follows it (UAX
// 9).
func isBidiControl(r rune) bool {
	return '\u202a' <= r && r <= '\u202e' || '\u2066' <= r && r <= '\u2069'
}
