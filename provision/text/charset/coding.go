// Package charset tells in which code an old text is written, and reads it: what Notepad
// wrote before Windows knew UTF-8, and what phones and computers in Asia, Russia and
// Greece did. Nobody says it with the file; it has to be seen by what makes sense.
package charset

import (
	"bytes"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/gogs/chardet"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/korean"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// Coding is one way to write letters in bytes.
type Coding struct {
	// Name is what browsers call it (WHATWG Encoding Standard), or else IANA: "windows-1252".
	Name string
	// Marked tells that the text begins with a mark of its coding, by which browsers go first.
	Marked bool

	code      encoding.Encoding // nil: UTF-8
	rare      float64           // what speaks against it from the start
	languages []language        // with Latin letters, that are written in it
}

// Bounds of how much of a text is looked at, in bytes: for what cannot be UTF-8, and for
// what makes sense in which coding.
const (
	maxLook    = 32 << 10
	maxTelling = 4 << 10
)

// Of tells the coding of a text by all of it, or by its first 32 KiB, which may end within a letter.
func Of(text []byte) Coding {
	text = text[:min(len(text), maxLook)]
	switch {
	case bytes.HasPrefix(text, []byte("\xef\xbb\xbf")):
		return Coding{Name: "utf-8", Marked: true}
	case bytes.HasPrefix(text, []byte("\xff\xfe\x00\x00")):
		return Coding{Name: "utf-32le", Marked: true, code: utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM)}
	case bytes.HasPrefix(text, []byte("\xff\xfe")):
		return Coding{Name: "utf-16le", Marked: true, code: unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)}
	case bytes.HasPrefix(text, []byte("\xfe\xff")):
		return Coding{Name: "utf-16be", Marked: true, code: unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)}
	case bytes.Contains(text, []byte("\x1b$")) && !bytes.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf }):
		return Coding{Name: "iso-2022-jp", code: japanese.ISO2022JP}
	}
	if c, ok := wide(text); ok {
		return c
	}
	if isUTF8(text) {
		return Coding{Name: "utf-8"}
	}
	return likeliest(telling(text))
}

// telling is some lines that say most: with letters that ASCII has not. In none of the
// codings is the end of a line a part of a letter.
func telling(text []byte) (lines []byte) {
	for line := range bytes.Lines(text) {
		if strange(line) > 0 {
			lines = append(lines, line[:min(len(line), maxTelling)]...)
		}
		if len(lines) >= maxTelling {
			break
		}
	}
	return lines
}

// Read returns the text, which is in this coding, without its mark. What cannot be read is
// "\ufffd"; the beginning of a letter at the end is left out.
func (c Coding) Read(text []byte) string {
	return strings.TrimSuffix(c.read(text), "\ufffd")
}

// read keeps what the beginning of a letter at the end looks like: it speaks against a coding.
func (c Coding) read(text []byte) string {
	if c.code == nil {
		return strings.ToValidUTF8(string(bytes.TrimPrefix(whole(text), []byte("\xef\xbb\xbf"))), "\ufffd")
	}
	b, err := c.code.NewDecoder().Bytes(text)
	if err != nil {
		b = whole(text)
	}
	return strings.TrimPrefix(strings.ToValidUTF8(string(b), "\ufffd"), "\ufeff")
}

// whole cuts the beginning of a letter off the end.
func whole(text []byte) []byte {
	for i := 1; i <= min(3, len(text)); i++ {
		if b := text[len(text)-i]; utf8.RuneStart(b) {
			if !utf8.FullRune(text[len(text)-i:]) {
				return text[:len(text)-i]
			}
			break
		}
	}
	return text
}

// isUTF8 lets a text end within a letter, unless that would be its only one beyond ASCII
// and nobody cut it: the "é" of an old "Café" looks like the beginning of one.
func isUTF8(text []byte) bool {
	most := whole(text)
	return utf8.Valid(most) && (len(most) == len(text) || len(text) == maxLook || strange(most) > 0)
}

// wide finds UTF-16 without a mark: one byte of each letter of an alphabet is less than any
// that a text has otherwise.
func wide(text []byte) (Coding, bool) {
	var low [2]int
	for i, b := range text {
		if b < '\a' {
			low[i%2]++
		}
	}
	switch enough := len(text) / 6; {
	case low[1] > enough && low[1] > 4*low[0]:
		return Coding{Name: "utf-16le", code: unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)}, true
	case low[0] > enough && low[0] > 4*low[1]:
		return Coding{Name: "utf-16be", code: unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)}, true
	}
	return Coding{}, false
}

// candidates are the codings of people who write; the first of equals counts.
func candidates() []Coding {
	return []Coding{
		{Name: "windows-1252", code: charmap.Windows1252, languages: western()},
		{Name: "iso-8859-15", code: charmap.ISO8859_15, rare: 1, languages: western()},
		{Name: "windows-1250", code: charmap.Windows1250, rare: 0.1, languages: central()},
		{Name: "iso-8859-2", code: charmap.ISO8859_2, rare: 0.5, languages: central()},
		{Name: "windows-1254", code: charmap.Windows1254, rare: 0.1, languages: turkish()},
		{Name: "windows-1257", code: charmap.Windows1257, rare: 0.5, languages: baltic()},
		{Name: "windows-1251", code: charmap.Windows1251},
		{Name: "koi8-u", code: charmap.KOI8U},
		{Name: "ibm866", code: charmap.CodePage866},
		{Name: "windows-1253", code: charmap.Windows1253},
		{Name: "windows-1255", code: charmap.Windows1255},
		{Name: "windows-1256", code: charmap.Windows1256},
		{Name: "windows-874", code: charmap.Windows874},
		{Name: "macintosh", code: charmap.Macintosh, rare: 1, languages: western()},
		{Name: "ibm850", code: charmap.CodePage850, rare: 1, languages: western()},
		{Name: "gb18030", code: simplifiedchinese.GB18030},
		{Name: "big5", code: traditionalchinese.Big5},
		{Name: "shift_jis", code: japanese.ShiftJIS},
		{Name: "euc-jp", code: japanese.EUCJP},
		{Name: "euc-kr", code: korean.EUCKR},
	}
}

// likeliest reads the text in each coding, and takes the one in which it makes most sense.
func likeliest(text []byte) Coding {
	list := candidates()
	best, most := list[0], -1e9
	hints := hinted(text)
	trust := 0.006 * float64(strange(text))
	if len(text) < 20 {
		trust = 0 // statistics need some words
	}
	for _, c := range list {
		read := c.read(text)
		sense := senseOf(read) + fit(read, c.languages) - c.rare + trust*hints[family(c.Name)]
		if sense > most {
			best, most = c, sense
		}
	}
	return best
}

// strange counts the bytes that ASCII has not.
func strange(text []byte) (n int) {
	for _, b := range text {
		if b >= utf8.RuneSelf {
			n++
		}
	}
	return n
}

// family joins the codings of Latin letters that differ in few places.
func family(name string) string {
	switch name = strings.ToLower(name); name {
	case "iso-8859-1":
		return "windows-1252"
	case "iso-8859-2":
		return "windows-1250"
	case "iso-8859-9":
		return "windows-1254"
	}
	return name
}

// hinted asks the statistics of ICU which languages with Latin letters it looks like: 0 to
// 100 for each family.
func hinted(text []byte) map[string]float64 {
	hints := map[string]float64{}
	all, err := chardet.NewTextDetector().DetectAll(text)
	if err != nil {
		return hints
	}
	for _, r := range all {
		if f := family(r.Charset); slices.Contains([]string{"windows-1252", "windows-1250", "windows-1254"}, f) {
			hints[f] = max(hints[f], float64(r.Confidence))
		}
	}
	return hints
}
