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

// byteOrderMark is the Unicode byte order mark, in UTF-8.
const byteOrderMark = "\ufeff"

// toASCIICompatible converts a file in a wide encoding such as UTF-16, so that each ASCII character
// is a single byte. It returns other files unchanged.
func toASCIICompatible(file []byte) []byte {
	if bytes.IndexByte(file[:min(len(file), 16)], 0) < 0 {
		return file
	}
	return []byte(charset.Detect(file).Decode(file))
}

// IsCleanUTF8 reports whether a file can be sent to any client unchanged. The file must be UTF-8
// without a byte order mark and without control characters.
func IsCleanUTF8(file []byte) bool {
	return utf8.Valid(file) && !bytes.HasPrefix(file, []byte(byteOrderMark)) &&
		!bytes.ContainsFunc(file, func(r rune) bool { return isControlChar(r) && r != '\r' && r != '\n' })
}

func isControlChar(r rune) bool { return r < ' ' && r != '\t' }

// IsBase64 reports whether the property's value is base64-encoded.
func IsBase64(l Property) bool {
	return slices.ContainsFunc(l.Parameters(), matchEncoding("BASE64", "B"))
}

func isQuotedPrintable(l Property) bool {
	return slices.ContainsFunc(l.Parameters(), matchEncoding("QUOTED-PRINTABLE"))
}

// matchEncoding returns a predicate for parameters that declare one of the given encodings.
func matchEncoding(encodings ...string) func(Param) bool {
	return func(p Param) bool {
		return (p.Name == "" || p.Name == "ENCODING") && slices.Contains(encodings, strings.ToUpper(strings.TrimSpace(p.Value)))
	}
}

// toUTF8 converts the properties to UTF-8 in place. For lines that are not UTF-8 and declare no
// charset, the charset is detected from all such lines together. A single name is too short for
// detection, and the English text of the other lines would mislead it.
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

// trimPartialRune removes the incomplete last character from UTF-8 text that a program has
// truncated. It returns any other string unchanged.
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

// decodeDeclaredEncoding decodes a value according to its ENCODING and CHARSET parameters. Valid
// UTF-8 takes precedence over CHARSET, because Outlook declares a charset that it does not use.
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

// decodeQuotedPrintable decodes QUOTED-PRINTABLE text. An equals sign that is not followed by two
// hex digits is kept, unless it is at the end.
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

// escapeLineBreaks escapes the line breaks in a value and removes other control characters.
func escapeLineBreaks(s string) string {
	if !strings.ContainsFunc(s, isControlChar) {
		return s
	}
	s = strings.NewReplacer("\r\n", `\n`, "\r", `\n`, "\n", `\n`).Replace(s)
	return strings.Join(strings.FieldsFunc(s, isControlChar), "")
}
