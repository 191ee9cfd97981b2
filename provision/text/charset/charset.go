// Package charset detects the character encoding of a text file and decodes the file. It covers
// what Notepad wrote before Windows used UTF-8, and what phones and computers in Asia, Russia and
// Greece wrote. Such files do not declare their encoding, so the package picks the encoding in
// which the text is most plausible.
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

// Encoding is a character encoding.
type Encoding struct {
	// Name is the name from the WHATWG Encoding Standard, which browsers use, or else the IANA
	// name. An example is "windows-1252".
	Name string
	// HasBOM reports whether the text starts with a byte order mark. Browsers give such a mark
	// precedence over a declared encoding.
	HasBOM bool

	codec         encoding.Encoding // nil means UTF-8
	rarityPenalty float64           // initial score penalty for an uncommon encoding
	languages     []languageProfile // Latin-script languages that use this encoding
}

// Limits on how many bytes of a text are examined. The first applies to checks such as UTF-8
// validity, the second to the sample that is scored in each candidate encoding.
const (
	maxDetectBytes = 32 << 10
	maxSampleBytes = 4 << 10
)

// Detect returns the encoding of a text. The caller passes either the whole text or its first 32
// KiB, which may end in the middle of a character.
func Detect(text []byte) Encoding {
	text = text[:min(len(text), maxDetectBytes)]
	switch {
	case bytes.HasPrefix(text, []byte("\xef\xbb\xbf")):
		return Encoding{Name: "utf-8", HasBOM: true}
	case bytes.HasPrefix(text, []byte("\xff\xfe\x00\x00")):
		return Encoding{Name: "utf-32le", HasBOM: true, codec: utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM)}
	case bytes.HasPrefix(text, []byte("\xff\xfe")):
		return Encoding{Name: "utf-16le", HasBOM: true, codec: unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)}
	case bytes.HasPrefix(text, []byte("\xfe\xff")):
		return Encoding{Name: "utf-16be", HasBOM: true, codec: unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)}
	case bytes.Contains(text, []byte("\x1b$")) && !bytes.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf }):
		return Encoding{Name: "iso-2022-jp", codec: japanese.ISO2022JP}
	}
	if c, ok := detectUTF16(text); ok {
		return c
	}
	if isUTF8(text) {
		return Encoding{Name: "utf-8"}
	}
	return cachedMostLikelyEncoding(sampleNonASCIILines(text))
}

// sampleNonASCIILines returns the most informative lines of a text: those with non-ASCII bytes. Splitting
// at newlines is safe, because none of the candidate encodings uses that byte inside a character.
func sampleNonASCIILines(text []byte) (lines []byte) {
	for line := range bytes.Lines(text) {
		if countNonASCII(line) > 0 {
			lines = append(lines, line[:min(len(line), maxSampleBytes)]...)
		}
		if len(lines) >= maxSampleBytes {
			break
		}
	}
	return lines
}

// Decode converts text from this encoding to UTF-8 and removes the byte order mark. Invalid
// sequences become "\ufffd". An incomplete character at the end is dropped.
func (e Encoding) Decode(text []byte) string {
	return strings.TrimSuffix(e.decodeRaw(text), "\ufffd")
}

// decodeRaw is like [Encoding.Decode], but keeps the U+FFFD that an incomplete final character
// decodes to. Encoding detection needs it, because it lowers the score of a wrong candidate
// encoding.
func (e Encoding) decodeRaw(text []byte) string {
	if e.codec == nil {
		return strings.ToValidUTF8(string(bytes.TrimPrefix(trimPartialRune(text), []byte("\xef\xbb\xbf"))), "\ufffd")
	}
	b, err := e.codec.NewDecoder().Bytes(text)
	if err != nil {
		b = trimPartialRune(text)
	}
	return strings.TrimPrefix(strings.ToValidUTF8(string(b), "\ufffd"), "\ufeff")
}

// trimPartialRune removes an incomplete UTF-8 sequence from the end of text.
func trimPartialRune(text []byte) []byte {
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

// isUTF8 reports whether text is UTF-8. The text may end in the middle of a character, unless that
// is its only non-ASCII character and the text was not truncated. The exception is needed because
// the "é" of "Café" in a legacy encoding looks like the start of a UTF-8 sequence.
func isUTF8(text []byte) bool {
	complete := trimPartialRune(text)
	return utf8.Valid(complete) && (len(complete) == len(text) || len(text) == maxDetectBytes || countNonASCII(complete) > 0)
}

// detectUTF16 recognizes UTF-16 without a byte order mark. In alphabetic scripts, one byte of each
// code unit is lower than any byte that otherwise occurs in text.
func detectUTF16(text []byte) (Encoding, bool) {
	var low [2]int
	for i, b := range text {
		if b < '\a' {
			low[i%2]++
		}
	}
	switch threshold := len(text) / 6; {
	case low[1] > threshold && low[1] > 4*low[0]:
		return Encoding{Name: "utf-16le", codec: unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)}, true
	case low[0] > threshold && low[0] > 4*low[1]:
		return Encoding{Name: "utf-16be", codec: unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)}, true
	}
	return Encoding{}, false
}

// candidateEncodings returns the legacy encodings that are in common use. If two have the same
// score, the earlier one wins.
func candidateEncodings() []Encoding {
	return []Encoding{
		{Name: "windows-1252", codec: charmap.Windows1252, languages: westernLanguages()},
		{Name: "iso-8859-15", codec: charmap.ISO8859_15, rarityPenalty: 1, languages: westernLanguages()},
		{Name: "windows-1250", codec: charmap.Windows1250, rarityPenalty: 0.1, languages: centralEuropeanLanguages()},
		{Name: "iso-8859-2", codec: charmap.ISO8859_2, rarityPenalty: 0.5, languages: centralEuropeanLanguages()},
		{Name: "windows-1254", codec: charmap.Windows1254, rarityPenalty: 0.1, languages: turkishLanguages()},
		{Name: "windows-1257", codec: charmap.Windows1257, rarityPenalty: 0.5, languages: balticLanguages()},
		{Name: "windows-1251", codec: charmap.Windows1251},
		{Name: "koi8-u", codec: charmap.KOI8U},
		{Name: "ibm866", codec: charmap.CodePage866},
		{Name: "windows-1253", codec: charmap.Windows1253},
		{Name: "windows-1255", codec: charmap.Windows1255},
		{Name: "windows-1256", codec: charmap.Windows1256},
		{Name: "windows-874", codec: charmap.Windows874},
		{Name: "macintosh", codec: charmap.Macintosh, rarityPenalty: 1, languages: westernLanguages()},
		{Name: "ibm850", codec: charmap.CodePage850, rarityPenalty: 1, languages: westernLanguages()},
		{Name: "gb18030", codec: simplifiedchinese.GB18030},
		{Name: "big5", codec: traditionalchinese.Big5},
		{Name: "shift_jis", codec: japanese.ShiftJIS},
		{Name: "euc-jp", codec: japanese.EUCJP},
		{Name: "euc-kr", codec: korean.EUCKR},
	}
}

// mostLikelyEncoding decodes text in each candidate encoding and returns the encoding with the most
// plausible result.
func mostLikelyEncoding(text []byte) Encoding {
	list := candidateEncodings()
	best, bestScore := list[0], -1e9
	hints := icuConfidence(text)
	hintWeight := 0.006 * float64(countNonASCII(text))
	if len(text) < 20 {
		hintWeight = 0 // too short for statistical detection
	}
	hasMacLineEndings := bytes.Contains(text, []byte("\r")) && !bytes.Contains(text, []byte("\n"))
	for _, c := range list {
		if hasMacLineEndings && c.codec == charmap.Macintosh { // as in Excel's "CSV (Macintosh)"
			c.rarityPenalty = 0
		}
		decoded := c.decodeRaw(text)
		score := plausibilityScore(decoded) + bestLanguageScore(decoded, c.languages) - c.rarityPenalty + hintWeight*hints[encodingFamily(c.Name)]
		if score > bestScore {
			best, bestScore = c, score
		}
	}
	return best
}

// countNonASCII returns the number of non-ASCII bytes in text.
func countNonASCII(text []byte) (n int) {
	for _, b := range text {
		if b >= utf8.RuneSelf {
			n++
		}
	}
	return n
}

// encodingFamily maps Latin-script encodings that differ in only a few code points to one name.
func encodingFamily(name string) string {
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

// icuConfidence runs ICU's statistical detection of Latin-script languages on text. It returns a
// confidence from 0 to 100 for each encoding family.
func icuConfidence(text []byte) map[string]float64 {
	hints := map[string]float64{}
	all, err := chardet.NewTextDetector().DetectAll(text)
	if err != nil {
		return hints
	}
	for _, r := range all {
		if f := encodingFamily(r.Charset); slices.Contains([]string{"windows-1252", "windows-1250", "windows-1254"}, f) {
			hints[f] = max(hints[f], float64(r.Confidence))
		}
	}
	return hints
}
