package redact

import (
	"bytes"
	"slices"
)

// Markers of ITU T.81, table B.1.
const (
	jpegBegins = "\xff\xd8\xff"

	markEnd   = 0xd9
	markScan  = 0xda
	markApp0  = 0xe0
	markApp1  = 0xe1
	markApp2  = 0xe2
	markAdobe = 0xee
	markIdle  = 0xef // APP15, which nobody reads
	markWords = 0xfe
)

// maxBehind bounds the tries at what follows a JPEG.
const maxBehind = 64

// photo is a JPEG and what phones put behind it: a gain map, which is a JPEG, and a short film. Other
// pictures there go out as zeros: they are previews or unedited originals.
func (s *survey) photo(all span) bool {
	end, ok := s.jpeg(all)
	for rest, tries := (span{end, all.end}), 0; ok && tries < maxBehind; tries++ {
		if rest = s.nextFile(rest); rest.size() == 0 || s.try(func() bool { return s.iso(rest) }) {
			break
		}
		end = rest.at + 1
		s.try(func() bool {
			after, is := s.jpeg(rest)
			if is {
				end = after
			}
			return is && s.isGainMap(span{rest.at, after})
		})
		rest.at = end
	}
	return ok
}

// isGainMap reports whether a JPEG says that it is the gain map of an HDR photo, in the way of
// Adobe and Google, of Apple, or of ISO 21496-1.
func (s *survey) isGainMap(p span) bool {
	head := s.head(p, 8<<10)
	return slices.ContainsFunc([]string{"hdr-gain-map", "HDRGainMap", "urn:iso:std:iso:ts:21496:-1"}, func(mark string) bool {
		return bytes.Contains(head, []byte(mark))
	})
}

// nextFile returns what is left of a part from where a JPEG or a film may begin.
func (s *survey) nextFile(p span) span {
	for p.size() >= 8 {
		b := s.head(p, window)
		if b == nil {
			break
		}
		at := bytes.Index(b, []byte(jpegBegins))
		if film := bytes.Index(b[4:], []byte("ftyp")); film >= 0 && (at < 0 || film < at) {
			at = film
		}
		if at >= 0 {
			return p.from(int64(at))
		}
		p = p.from(int64(len(b) - 7))
	}
	return span{p.end, p.end}
}

// jpeg returns where the JPEG ends with which a part begins. One that breaks off in its pixels is taken.
func (s *survey) jpeg(p span) (end int64, ok bool) {
	if !s.begins(p, jpegBegins) {
		return 0, false
	}
	s.keep(span{p.at, p.at + 2})
	scanned := false
	for p = p.from(2); p.size() >= 2; {
		b := s.head(p, 4)
		switch {
		case len(b) < 2 || b[0] != 0xff:
			return 0, false
		case b[1] == 0xff:
			s.keep(span{p.at, p.at + 1})
			p = p.from(1)
			continue
		case b[1] == markEnd:
			s.keep(span{p.at, p.at + 2})
			return p.at + 2, scanned
		case len(b) < 4:
			return p.end, scanned
		}
		mark := b[1]
		whole, fits := p.part(0, 2+int64(be.Uint16(b[2:])))
		if !fits || whole.size() < 4 || !s.segment(mark, whole) {
			return 0, false
		}
		if p.at = whole.end; mark == markScan {
			p.at, scanned = s.pixels(p), true
		}
	}
	return p.end, scanned
}

// pixels keeps the coded data with which a part begins, and returns where the next marker is.
func (s *survey) pixels(p span) (end int64) {
	rest := p
	for rest.size() >= 2 {
		b := s.ahead(rest)
		if b == nil {
			break
		}
		for i := 0; ; i++ {
			next := bytes.IndexByte(b[i:len(b)-1], 0xff)
			if next < 0 {
				break
			}
			if i += next; b[i+1] != 0 && b[i+1]&0xf8 != 0xd0 && b[i+1] != 0xff {
				s.keep(span{p.at, rest.at + int64(i)})
				return rest.at + int64(i)
			}
		}
		rest = rest.from(int64(len(b) - 1))
	}
	s.keep(p)
	return p.end
}

// segment takes one with its marker and length.
func (s *survey) segment(mark byte, whole span) bool {
	const exif, xmp = "Exif\x00\x00", "http://ns.adobe.com/xap/1.0/\x00"
	body := whole.from(4)
	front := func(n int) { s.keep(span{whole.at, body.from(int64(n)).at}) }
	switch {
	case mark >= 0xc0 && mark <= 0xcf, mark >= markScan && mark <= 0xdf:
		s.keep(whole)
	case mark == markApp0 && s.begins(body, "JFIF\x00"), mark == markAdobe && s.begins(body, "Adobe"):
		front(12)
	case mark == markApp1 && s.begins(body, exif) && s.exif(body.from(int64(len(exif)))):
		front(len(exif))
	case mark == markApp1 && s.begins(body, xmp):
		front(len(xmp))
		s.xmp(body.from(int64(len(xmp))))
	case mark == markApp2 && (s.begins(body, "ICC_PROFILE\x00") || s.begins(body, "MPF\x00") || s.begins(body, "urn:iso:std:iso:ts:21496:-1\x00")):
		s.keep(whole) // colours, where the pictures behind begin, and how bright they make this one
	case mark >= markApp0 && mark <= markWords:
		front(0)
		s.write(whole.at+1, []byte{markIdle})
	default:
		return false
	}
	return true
}
