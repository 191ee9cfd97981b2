// Package textfile converts between the bytes of a text file and the text that an editor shows. The
// conversion preserves the character encoding, the byte order mark (BOM) and the line endings, so
// that saving a file changes only what the user has changed. [Merge] combines two people's changes.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/htmlindex"

	"redhen/provision/text/charset"
)

// UTF8 is the name of the encoding of new files.
const UTF8 = "utf-8"

const byteOrderMark = "\ufeff"

// The errors of [Decode].
var (
	// ErrBinary means that a file contains a NUL character, which no text does.
	ErrBinary = errors.New("not a text file")
	// ErrEncoding means that a file would change if it were decoded and encoded again.
	ErrEncoding = errors.New("invalid or unsupported encoding")
)

// CharacterError means that the encoding of a file lacks a character of the text.
type CharacterError struct {
	Character rune
	Line      int // the first line is 1
}

// Error names the character and its line.
func (e *CharacterError) Error() string {
	return fmt.Sprintf("line %d: cannot encode %q", e.Line, e.Character)
}

// Format says how a text is stored.
type Format struct {
	Encoding string // a name from the WHATWG Encoding Standard
	HasBOM   bool
	Newline  string // the most frequent line ending: "\n", "\r\n" or "\r"
}

// File is a decoded text file.
type File struct {
	Format
	Text string // without the BOM, and with the original line endings
}

// New returns an empty file in UTF-8.
func New() File { return File{Format: Format{Encoding: UTF8, Newline: "\n"}} }

// Decode decodes a whole file. It returns [ErrBinary] or [ErrEncoding] unless [File.Encode] can
// reproduce data exactly. The result then holds only the name of the detected encoding.
func Decode(data []byte) (File, error) {
	f := File{Format: Format{Encoding: detectEncoding(data)}}
	codec, err := htmlindex.Get(f.Encoding)
	if err != nil {
		return f, ErrEncoding
	}
	decoded, err := codec.NewDecoder().Bytes(data)
	if err != nil {
		return f, ErrEncoding
	}
	if bytes.IndexByte(decoded, 0) >= 0 {
		return f, ErrBinary
	}
	encoded, err := codec.NewEncoder().Bytes(decoded)
	if err != nil || !bytes.Equal(encoded, data) {
		return f, ErrEncoding
	}
	f.Text, f.HasBOM = strings.CutPrefix(string(decoded), byteOrderMark)
	f.Newline = mostFrequentNewline(f.Text)
	return f, nil
}

// detectEncoding returns the name of the encoding. [charset.Detect] examines only the beginning of a
// text, so a file that is not UTF-8 after all is examined again from its first line that is not.
func detectEncoding(data []byte) string {
	detected := charset.Detect(data)
	if detected.Name != UTF8 || detected.HasBOM {
		return detected.Name
	}
	offset := 0
	for line := range bytes.Lines(data) {
		if !utf8.Valid(line) {
			return charset.Detect(data[offset:]).Name
		}
		if utf8.RuneCount(line) < len(line) {
			break // the line is UTF-8 beyond ASCII, so any invalid bytes after it are damage
		}
		offset += len(line)
	}
	return UTF8
}

func mostFrequentNewline(text string) string {
	crlf := strings.Count(text, "\r\n")
	lf := strings.Count(text, "\n") - crlf
	cr := strings.Count(text, "\r") - crlf
	switch max(lf, crlf, cr) {
	case lf:
		return "\n"
	case crlf:
		return "\r\n"
	}
	return "\r"
}

// Encode returns the bytes of the file after its text has been replaced with edited, whose own line
// endings do not matter. The error is a [CharacterError] or [ErrEncoding].
func (f File) Encode(edited string) ([]byte, error) {
	codec, err := htmlindex.Get(f.Encoding)
	if err != nil || !utf8.ValidString(edited) {
		return nil, ErrEncoding
	}
	text := f.restoreLineEndings(edited)
	if f.HasBOM {
		text = byteOrderMark + text
	}
	encoder := codec.NewEncoder()
	if data, err := encoder.Bytes([]byte(text)); err == nil {
		return data, nil
	}
	number := 0
	for line := range lines(edited) {
		number++
		if _, err := encoder.String(line); err == nil {
			continue
		}
		for _, r := range line {
			if _, err := encoder.String(string(r)); err != nil {
				return nil, &CharacterError{Character: r, Line: number}
			}
		}
	}
	return nil, ErrEncoding
}

// UnixText returns the text with "\n" as its only line ending.
func (f File) UnixText() string {
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(f.Text)
}

// ReplaceByte returns the bytes of the file after one ASCII character of its text has been replaced
// with another. line and column count from zero, and column counts the bytes of f.Text.
func (f File) ReplaceByte(line, column int, replacement byte) ([]byte, error) {
	codec, err := htmlindex.Get(f.Encoding)
	if err != nil {
		return nil, ErrEncoding
	}
	offset := column
	for text, ending := range lines(f.Text) {
		if line == 0 {
			break
		}
		line--
		offset += len(text) + len(ending)
	}
	text := []byte(f.Text)
	text[offset] = replacement
	if f.HasBOM {
		text = append([]byte(byteOrderMark), text...)
	}
	return codec.NewEncoder().Bytes(text)
}

// lineOccurrence identifies a line by its text, and by how many equal lines precede it.
type lineOccurrence struct {
	text  string
	index int
}

// restoreLineEndings gives each line of edited the ending that the same line has in f. New and
// changed lines get the most frequent ending.
func (f File) restoreLineEndings(edited string) string {
	unusual := f.unusualLineEndings()
	seen := map[string]int{}
	var out strings.Builder
	previous := ""
	for line, ending := range lines(edited) {
		out.WriteString(line)
		if ending == "" {
			break
		}
		ending = f.Newline
		if len(unusual) > 0 {
			if original, ok := unusual[lineOccurrence{line, seen[line]}]; ok {
				ending = original
			}
			seen[line]++
		}
		if previous == "\r" && line == "" && ending == "\n" {
			ending = "\r" // the two endings would otherwise merge into one
		}
		out.WriteString(ending)
		previous = ending
	}
	return out.String()
}

// unusualLineEndings returns the endings of the lines that do not end in f.Newline.
func (f File) unusualLineEndings() map[lineOccurrence]string {
	unusual := map[lineOccurrence]string{}
	seen := map[string]int{}
	for line, ending := range lines(f.Text) {
		if ending != f.Newline && ending != "" {
			unusual[lineOccurrence{line, seen[line]}] = ending
		}
		seen[line]++
	}
	return unusual
}

// lines iterates over the lines of text and their endings. Only the last ending can be empty.
func lines(text string) iter.Seq2[string, string] {
	return func(yield func(line, ending string) bool) {
		for rest := text; rest != ""; {
			end := strings.IndexAny(rest, "\r\n")
			if end < 0 {
				yield(rest, "")
				return
			}
			next := end + 1
			if strings.HasPrefix(rest[end:], "\r\n") {
				next++
			}
			if !yield(rest[:end], rest[end:next]) {
				return
			}
			rest = rest[next:]
		}
	}
}
