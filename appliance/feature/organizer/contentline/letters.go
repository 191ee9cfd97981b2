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

// mark is the byte order mark.
const mark = "\ufeff"

// narrow returns a file in a coding in which the letters of ASCII are its bytes.
func narrow(file []byte) []byte {
	if bytes.IndexByte(file[:min(len(file), 16)], 0) < 0 {
		return file
	}
	return []byte(charset.Of(file).Read(file))
}

// Clean reports whether a file can go to any program as it is: UTF-8 without a mark and without control characters.
func Clean(file []byte) bool {
	return utf8.Valid(file) && !bytes.HasPrefix(file, []byte(mark)) &&
		!bytes.ContainsFunc(file, func(r rune) bool { return control(r) && r != '\r' && r != '\n' })
}

func control(r rune) bool { return r < ' ' && r != '\t' }

// Base64 reports whether the value of a line is bytes in that encoding.
func Base64(l Prop) bool { return slices.ContainsFunc(l.Parameters(), encodes("BASE64", "B")) }

func printable(l Prop) bool { return slices.ContainsFunc(l.Parameters(), encodes("QUOTED-PRINTABLE")) }

func encodes(ways ...string) func(Param) bool {
	return func(p Param) bool {
		return (p.Name == "" || p.Name == "ENCODING") && slices.Contains(ways, strings.ToUpper(strings.TrimSpace(p.Value)))
	}
}

// toUTF8 decodes the lines. Those that are not UTF-8 and do not say what else are judged together:
// one name is too little to tell a coding by, and the English of the other lines would mislead.
func toUTF8(props []Prop) {
	var unknown []byte
	for i := range props {
		l := &props[i]
		*l = declared(*l)
		if l.Value = whole(l.Value); len(unknown) < 32<<10 && !utf8.ValidString(l.Params+l.Value) {
			unknown = append(unknown, l.Params+" "+l.Value+"\n"...)
		}
	}
	c := charset.Of(unknown)
	for i := range props {
		for _, s := range []*string{&props[i].Params, &props[i].Value} {
			if !utf8.ValidString(*s) {
				*s = strings.TrimSuffix(c.Read([]byte(*s+"\n")), "\n")
			}
			*s = oneLine(*s)
		}
	}
}

// whole returns UTF-8 that a program has shortened in the middle of a letter without that half; else s.
func whole(s string) string {
	at := len(s) - 1
	for at > 0 && len(s)-at < utf8.UTFMax && !utf8.RuneStart(s[at]) {
		at--
	}
	if at > 0 && !utf8.FullRuneInString(s[at:]) && utf8.ValidString(s[:at]) && utf8.RuneCountInString(s[:at]) < at {
		return s[:at]
	}
	return s
}

// declared undoes the ENCODING and the CHARSET that a line names. Outlook names one that it does not use: UTF-8 goes first.
func declared(l Prop) Prop {
	charset, quoted := l.Param("CHARSET"), printable(l)
	if charset == "" && !quoted {
		return l
	}
	if quoted {
		l.Value = unquote(l.Value)
	}
	if e, err := htmlindex.Get(charset); err == nil && !strings.EqualFold(charset, "UTF-8") && (!utf8.ValidString(l.Value) || strings.Contains(l.Value, "\x1b")) {
		if text, err := e.NewDecoder().String(l.Value); err == nil {
			l.Value = text
		}
	}
	return l.With(slices.DeleteFunc(l.Parameters(), func(p Param) bool { return p.Name == "CHARSET" || encodes("QUOTED-PRINTABLE")(p) }))
}

// unquote reads QUOTED-PRINTABLE; an equals sign without its two digits stays, but for one at the end.
func unquote(s string) string {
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

// oneLine escapes the line ends of a value, and drops other control characters.
func oneLine(s string) string {
	if !strings.ContainsFunc(s, control) {
		return s
	}
	s = strings.NewReplacer("\r\n", `\n`, "\r", `\n`, "\n", `\n`).Replace(s)
	return strings.Join(strings.FieldsFunc(s, control), "")
}
