package redact

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"regexp"
	"strings"
)

// maxXMPSize is the size in bytes of the largest XMP packet that is filtered. A larger packet is
// zeroed completely.
const maxXMPSize = 1 << 20

var xmlAttributePattern = regexp.MustCompile(`([^\s=<>"']+)\s*=\s*("[^"]*"|'[^']*')`)

// isAllowedXMPProperty reports whether an XMP property is kept. The allowed properties describe HDR
// gain maps, motion photos, panoramas, the orientation and the creation date.
func isAllowedXMPProperty(name string) bool {
	for _, prefix := range []string{
		"hdrgm:", "HDRGainMap:", "HDRToneMap:", "apdi:", "Container:", "Item:", "GContainer:", "GContainerItem:", "GPano:",
		"GCamera:MotionPhoto", "GCamera:MicroVideo", "Camera:MotionPhoto", "tiff:Orientation",
		"xmp:CreateDate", "xap:CreateDate", "exif:DateTimeOriginal", "exif:DateTimeDigitized", "photoshop:DateCreated",
	} {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}

// redactXMP replaces all XMP properties except the allowed ones with spaces. It blanks the whole
// packet if it is not valid XML.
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

// xmlElementPolicy says how much of an XML element is kept.
type xmlElementPolicy int

const (
	keepXMLTagsOnly xmlElementPolicy = iota // keep the tags but not the text
	keepElement                             // keep the tags and the text
	dropElement                             // remove the element and all of its content
)

func policyForElement(name string, parent xmlElementPolicy) xmlElementPolicy {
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

// filterXMP copies the allowed parts of the XMP packet text to the same offsets in out. It returns
// false if the XML is malformed.
func filterXMP(out, text []byte) bool {
	d := xml.NewDecoder(bytes.NewReader(bytes.TrimRight(text, "\x00")))
	stack := []xmlElementPolicy{keepXMLTagsOnly}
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
