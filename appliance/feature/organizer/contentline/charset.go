package contentline

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/htmlindex"

	"redhen/provision/text/charset"
)

// byteOrderMark is the byte order mark.
const byteOrderMark = "\ufeff"

// toASCIICompatible returns a file in a coding in which the letters of ASCII are its bytes.
func toASCIICompatible(file []byte) []byte {
	if bytes.IndexByte(file[:min(len(file), 16)], 0) < 0 {
		return file
	}
	return []byte(charset.Detect(file).Decode(file))
}

// IsCleanUTF8 reports whether a file can go to any program as it is: UTF-8 without a mark and without control characters.
func IsCleanUTF8(file []byte) bool {
	return utf8.Valid(file) && !bytes.HasPrefix(file, []byte(byteOrderMark)) &&
		!bytes.ContainsFunc(file, func(r rune) bool { return isControlChar(r) && r != '\r' && r != '\n' })
}

func isControlChar(r rune) bool { return r < ' ' && r != '\t' }

// IsBase64 reports whether the value of a line is bytes in that encoding.
func IsBase64(l Property) bool {
	return slices.ContainsFunc(l.Parameters(), matchEncoding("BASE64", "B"))
}

func isQuotedPrintable(l Property) bool {
	return slices.ContainsFunc(l.Parameters(), matchEncoding("QUOTED-PRINTABLE"))
}

func matchEncoding(encodings ...string) func(Param) bool {
	return func(p Param) bool {
		return (p.Name == "" || p.Name == "ENCODING") && slices.Contains(encodings, strings.ToUpper(strings.TrimSpace(p.Value)))
	}
}

// toUTF8 decodes the lines. Those that are not UTF-8 and do not say what else are judged together:
// one name is too little to tell a coding by, and the English of the other lines would mislead.
func toUTF8(props []Property) {
	var unknown []byte
	for i := range props {
		l := &props[i]
		*l = decodeDeclaredEncoding(*l)
		if l.Value = trimPartialRune(l.Value); len(unknown) < 32<<10 && !utf8.ValidString(l.RawParams+l.Value) {
			unknown = append(unknown, l.RawParams+" "+l.Value+"\n"...)
		}
	}
	c := charset.Detect(unknown)
	for i := range props {
		for _, s := range []*string{&props[i].RawParams, &props[i].Value} {
			if !utf8.ValidString(*s) {
				*s = strings.TrimSuffix(c.Decode([]byte(*s+"\n")), "\n")
			}
			*s = escapeLineBreaks(*s)
		}
	}
}

// trimPartialRune returns UTF-8 that a program has shortened in the middle of a letter without that half; else s.
func trimPartialRune(s string) string {
	at := len(s) - 1
	for at > 0 && len(s)-at < utf8.UTFMax && !utf8.RuneStart(s[at]) {
		at--
	}
	if at > 0 && !utf8.FullRuneInString(s[at:]) && utf8.ValidString(s[:at]) && utf8.RuneCountInString(s[:at]) < at {
		return s[:at]
	}
	return s
}

// decodeDeclaredEncoding undoes the ENCODING and the CHARSET that a line names. Outlook names one that it does not use: UTF-8 goes first.
func decodeDeclaredEncoding(l Property) Property {
	charset, quoted := l.ParamValue("CHARSET"), isQuotedPrintable(l)
	if charset == "" && !quoted {
		return l
	}
	if quoted {
		l.Value = decodeQuotedPrintable(l.Value)
	}
	if e, err := htmlindex.Get(charset); err == nil && !strings.EqualFold(charset, "UTF-8") && (!utf8.ValidString(l.Value) || strings.Contains(l.Value, "\x1b")) {
		if text, err := e.NewDecoder().String(l.Value); err == nil {
			l.Value = text
		}
	}
	return l.WithParams(slices.DeleteFunc(l.Parameters(), func(p Param) bool { return p.Name == "CHARSET" || matchEncoding("QUOTED-PRINTABLE")(p) }))
}

// decodeQuotedPrintable reads QUOTED-PRINTABLE; an equals sign without its two digits stays, but for one at the end.
func decodeQuotedPrintable(s string) string {
	s = strings.TrimSuffix(strings.TrimRight(s, " \t"), "=")
	b := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		if s[i] == '=' && i+2 < len(s) {
			if c, err := strconv.ParseUint(s[i+1:i+3], 16, 8); err == nil {
				b, i = append(b, byte(c)), i+2
				continue
			}
		}
		b = append(b, s[i])
	}
	return string(b)
}

// escapeLineBreaks escapes the line ends of a value, and drops other control characters.
func escapeLineBreaks(s string) string {
	if !strings.ContainsFunc(s, isControlChar) {
		return s
	}
	s = strings.NewReplacer("\r\n", `\n`, "\r", `\n`, "\n", `\n`).Replace(s)
	return strings.Join(strings.FieldsFunc(s, isControlChar), "")
}
