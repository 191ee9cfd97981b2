package redact

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"regexp"
	"strings"
)

// maxXMPSize is the most bytes of which anything goes out.
const maxXMPSize = 1 << 20

var xmlAttributePattern = regexp.MustCompile(`([^\s=<>"']+)\s*=\s*("[^"]*"|'[^']*')`)

// isAllowedXMPProperty reports whether a property goes out: those by which a picture is bright, moves or is a panorama.
func isAllowedXMPProperty(name string) bool {
	for _, prefix := range []string{
		"hdrgm:", "HDRGainMap:", "HDRToneMap:", "apdi:", "Container:", "Item:", "GContainer:", "GContainerItem:", "GPano:",
		"GCamera:MotionPhoto", "GCamera:MicroVideo", "Camera:MotionPhoto", "tiff:Orientation", "xmp:CreateDate",
	} {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}

// redactXMP puts blanks for all properties but the needed ones, and for all of it if it is no XML.
func (s *analyzer) redactXMP(p byteSpan) {
	if p.size() > maxXMPSize {
		return
	}
	text := s.readAll(p)
	out := bytes.Repeat([]byte{' '}, len(text))
	if !filterXMP(out, text) {
		out = bytes.Repeat([]byte{' '}, len(text))
	}
	s.addPatch(p.start, out)
}

// elementPolicy is what becomes of an element.
type elementPolicy int

const (
	keepTagsOnly elementPolicy = iota // its tags go out, but no text
	keepElement                       // with its text
	dropElement                       // with all that is in it
)

func policyForElement(name string, parent elementPolicy) elementPolicy {
	switch {
	case parent == dropElement:
		return dropElement
	case isAllowedXMPProperty(name):
		return keepElement
	case strings.HasPrefix(name, "rdf:"), name == "x:xmpmeta":
		return parent
	}
	return dropElement
}

// filterXMP copies what goes out of a text to the same places of out.
func filterXMP(out, text []byte) bool {
	d := xml.NewDecoder(bytes.NewReader(bytes.TrimRight(text, "\x00")))
	stack := []elementPolicy{keepTagsOnly}
	for {
		at := d.InputOffset()
		token, err := d.RawToken()
		if err != nil {
			return errors.Is(err, io.EOF) && len(stack) == 1
		}
		raw, current := text[at:d.InputOffset()], stack[len(stack)-1]
		switch t := token.(type) {
		case xml.StartElement:
			if stack = append(stack, policyForElement(t.Name.Space+":"+t.Name.Local, current)); stack[len(stack)-1] != dropElement {
				copy(out[at:], xmlAttributePattern.ReplaceAllFunc(raw, filterAttribute))
			}
		case xml.EndElement:
			if stack = stack[:len(stack)-1]; len(stack) == 0 {
				return false
			} else if current != dropElement {
				copy(out[at:], raw)
			}
		case xml.CharData:
			if current == keepElement {
				copy(out[at:], raw)
			}
		case xml.ProcInst:
			if t.Target == "xpacket" {
				copy(out[at:], raw)
			}
		}
	}
}

func filterAttribute(a []byte) []byte {
	name, value, _ := strings.Cut(string(a), "=")
	if isAllowedXMPProperty(name) || strings.HasPrefix(name, "xmlns:") || name == "rdf:parseType" || name == "rdf:about" && len(value) == 2 {
		return a
	}
	return bytes.Repeat([]byte{' '}, len(a))
}
