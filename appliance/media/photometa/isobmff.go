package photometa

import (
	"iter"

	"redhen/appliance/media/isobmff"
)

// isoBoxes iterates over the ISO base media file format (ISO-BMFF) boxes in p. It yields the type
// and the body of each box (ISO/IEC 14496-12, 4.2).
func (s fileSection) isoBoxes() iter.Seq2[string, fileSection] {
	r := isobmff.Reader{Read: s.readBytes, MaxBoxes: maxReadsPerFile, OverflowPolicy: isobmff.WrapOverflow, AllowTruncated: true}
	return func(yield func(string, fileSection) bool) {
		for b := range r.Boxes(0, s.size) {
			if !yield(b.Type, s.subsection(b.BodyOffset, b.End-b.BodyOffset)) {
				return
			}
		}
	}
}

// readFields returns a reader for the first n bytes of p. The reader is empty if they cannot all be
// read.
func (s fileSection) readFields(n int64) *isobmff.Fields {
	return isobmff.NewFields(s.readBytes(0, n), isobmff.WrapOverflow)
}

// readBoxFields returns a reader for the body of the first ISO-BMFF box of the given type.
func (s fileSection) readBoxFields(name string) *isobmff.Fields {
	body := s.findBox(name)
	return body.readFields(body.size)
}

// findBox returns the body of the first ISO-BMFF box of the given type, or an empty section if
// there is none.
func (s fileSection) findBox(name string) fileSection {
	for n, body := range s.isoBoxes() {
		if n == name {
			return body
		}
	}
	return s.subsection(0, 0)
}

// parseISOImage parses a HEIC or AVIF image, and reports whether the file is one. Such a file
// describes its image in a top-level meta box.
func (m *Metadata) parseISOImage(p fileSection) bool {
	for name, body := range p.isoBoxes() {
		switch name {
		case "meta":
			if m.parseHEIF(p, body.sliceFrom(4)); m.Width != 0 {
				return true
			}
		case "moov":
			return false
		}
	}
	return !m.TakenAt.IsZero()
}
