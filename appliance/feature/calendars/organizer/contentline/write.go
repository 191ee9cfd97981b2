package contentline

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"unicode/utf8"
)

// maxLineBytes is the maximum length of an output line before it is folded.
const maxLineBytes = 75

// Bytes serializes the component as a UTF-8 file with CRLF line endings. Lines are folded at
// character boundaries.
func (c *Component) Bytes() []byte { return c.appendTo(nil) }

// BytesSpelledAs is like [Component.Bytes], but writes the names of extension properties in the case
// that they have in file, such as Apple's "X-ABLabel". Not every program ignores the case.
func (c *Component) BytesSpelledAs(file []byte) []byte {
	spellings := map[string]string{}
	for line := range bytes.Lines(file) {
		end := bytes.IndexAny(line[:min(len(line), maxLineBytes)], ";:")
		if end < 0 {
			continue
		}
		name := string(line[bytes.LastIndexByte(line[:end], '.')+1 : end])
		if upper := strings.ToUpper(name); IsValidName(name) && spellings[upper] == "" && strings.HasPrefix(upper, "X-") {
			spellings[upper] = name
		}
	}
	spelled := c.Clone()
	for i, l := range spelled.Props {
		spelled.Props[i].Name = cmp.Or(spellings[l.Name], l.Name)
	}
	return spelled.Bytes()
}

func (c *Component) appendTo(b []byte) []byte {
	b = appendFolded(b, "BEGIN:"+c.Name)
	for _, l := range c.Props {
		b = appendFolded(b, l.formatLine())
	}
	for _, inner := range c.Children {
		b = inner.appendTo(b)
	}
	return appendFolded(b, "END:"+c.Name)
}

func (l Property) formatLine() string {
	name := l.Name
	if l.Group != "" {
		name = l.Group + "." + name
	}
	return name + l.RawParams + ":" + l.Value
}

func appendFolded(b []byte, line string) []byte {
	for limit := maxLineBytes; len(line) > limit; limit = maxLineBytes - 1 {
		for limit > maxLineBytes/2 && !utf8.RuneStart(line[limit]) {
			limit--
		}
		b, line = append(append(b, line[:limit]...), "\r\n "...), line[limit:]
	}
	return append(append(b, line...), "\r\n"...)
}

// ContentHash returns a hash of the component's content as 32 hex digits. The hash ignores the
// order of the lines, and the lines that record when and by which program the component was
// written.
func (c *Component) ContentHash() string {
	all := []string{c.Name}
	for _, l := range c.Props {
		if l.Name != "DTSTAMP" && l.Name != "PRODID" && l.Name != "REV" {
			all = append(all, l.formatLine())
		}
	}
	for _, inner := range c.Children {
		all = append(all, inner.ContentHash())
	}
	slices.Sort(all)
	return HashLines(all...)
}

// HashLines returns a hash of the given lines as 32 hex digits.
func HashLines(lines ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(lines, "\n")))
	return hex.EncodeToString(sum[:16])
}
