package contentline

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"unicode/utf8"
)

// width is the most bytes of a written line.
const width = 75

// Bytes returns the part as a file: UTF-8, CRLF, folded between letters.
func (p *Part) Bytes() []byte { return p.appendTo(nil) }

func (p *Part) appendTo(b []byte) []byte {
	b = appendFolded(b, "BEGIN:"+p.Name)
	for _, l := range p.Props {
		b = appendFolded(b, l.line())
	}
	for _, inner := range p.Parts {
		b = inner.appendTo(b)
	}
	return appendFolded(b, "END:"+p.Name)
}

func (l Prop) line() string {
	name := l.Name
	if l.Group != "" {
		name = l.Group + "." + name
	}
	return name + l.Params + ":" + l.Value
}

func appendFolded(b []byte, line string) []byte {
	for room := width; len(line) > room; room = width - 1 {
		for room > width/2 && !utf8.RuneStart(line[room]) {
			room--
		}
		b, line = append(append(b, line[:room]...), "\r\n "...), line[room:]
	}
	return append(append(b, line...), "\r\n"...)
}

// Sum returns 32 hex digits that stand for what the part says: whatever the order of its lines, and
// without those that tell when and by which program it was written out.
func (p *Part) Sum() string {
	all := []string{p.Name}
	for _, l := range p.Props {
		if l.Name != "DTSTAMP" && l.Name != "PRODID" && l.Name != "REV" {
			all = append(all, l.line())
		}
	}
	for _, inner := range p.Parts {
		all = append(all, inner.Sum())
	}
	slices.Sort(all)
	return Hash(all...)
}

// Hash returns 32 hex digits that stand for some lines.
func Hash(lines ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(lines, "\n")))
	return hex.EncodeToString(sum[:16])
}
