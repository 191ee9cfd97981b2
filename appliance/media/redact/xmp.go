package redact

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"regexp"
	"strings"
)

// maxXMP is the most bytes of which anything goes out.
const maxXMP = 1 << 20

var attribute = regexp.MustCompile(`([^\s=<>"']+)\s*=\s*("[^"]*"|'[^']*')`)

// needed reports whether a property goes out: those by which a picture is bright, moves or is a panorama.
func needed(name string) bool {
	for _, begins := range []string{
		"hdrgm:", "HDRGainMap:", "HDRToneMap:", "apdi:", "Container:", "Item:", "GContainer:", "GContainerItem:", "GPano:",
		"GCamera:MotionPhoto", "GCamera:MicroVideo", "Camera:MotionPhoto", "tiff:Orientation", "xmp:CreateDate",
	} {
		if strings.HasPrefix(name, begins) {
			return true
		}
	}
	return false
}

// xmp puts blanks for all properties but the needed ones, and for all of it if it is no XML.
func (s *survey) xmp(p span) {
	if p.size() > maxXMP {
		return
	}
	text := s.all(p)
	out := bytes.Repeat([]byte{' '}, len(text))
	if !sift(out, text) {
		out = bytes.Repeat([]byte{' '}, len(text))
	}
	s.write(p.at, out)
}

// fate is what becomes of an element.
type fate int

const (
	frame   fate = iota // its tags go out, but no text
	goesOut             // with its text
	stays               // with all that is in it
)

func fateOf(name string, within fate) fate {
	switch {
	case within == stays:
		return stays
	case needed(name):
		return goesOut
	case strings.HasPrefix(name, "rdf:"), name == "x:xmpmeta":
		return within
	}
	return stays
}

// sift copies what goes out of a text to the same places of out.
func sift(out, text []byte) bool {
	d := xml.NewDecoder(bytes.NewReader(bytes.TrimRight(text, "\x00")))
	open := []fate{frame}
	for {
		at := d.InputOffset()
		token, err := d.RawToken()
		if err != nil {
			return errors.Is(err, io.EOF) && len(open) == 1
		}
		raw, now := text[at:d.InputOffset()], open[len(open)-1]
		switch t := token.(type) {
		case xml.StartElement:
			if open = append(open, fateOf(t.Name.Space+":"+t.Name.Local, now)); open[len(open)-1] != stays {
				copy(out[at:], attribute.ReplaceAllFunc(raw, siftAttribute))
			}
		case xml.EndElement:
			if open = open[:len(open)-1]; len(open) == 0 {
				return false
			} else if now != stays {
				copy(out[at:], raw)
			}
		case xml.CharData:
			if now == goesOut {
				copy(out[at:], raw)
			}
		case xml.ProcInst:
			if t.Target == "xpacket" {
				copy(out[at:], raw)
			}
		}
	}
}

func siftAttribute(a []byte) []byte {
	name, value, _ := strings.Cut(string(a), "=")
	if needed(name) || strings.HasPrefix(name, "xmlns:") || name == "rdf:parseType" || name == "rdf:about" && len(value) == 2 {
		return a
	}
	return bytes.Repeat([]byte{' '}, len(a))
}
