package photometa

import "iter"

// isoBoxes iterates over the ISO base media file format (ISO-BMFF) boxes in p. It yields the type
// and the body of each box (ISO/IEC 14496-12, 4.2).
func (p fileSection) isoBoxes() iter.Seq2[string, fileSection] {
	return func(yield func(string, fileSection) bool) {
		for at := int64(0); ; {
			head := p.readBytes(at, 8)
			if head == nil {
				return
			}
			size, skip := int64(bigEndian.Uint32(head)), int64(8)
			if size == 0 {
				size = p.size - at
			} else if size == 1 {
				long := byteCursor(p.readBytes(at+8, 8))
				size, skip = int64(long.readUint(8)), 16
			}
			if size < skip || !yield(string(head[4:]), p.subsection(at+skip, size-skip)) || size > p.size-at {
				return
			}
			at += size
		}
	}
}

// findBox returns the body of the first ISO-BMFF box of the given type, or an empty section if
// there is none.
func (p fileSection) findBox(name string) fileSection {
	for n, body := range p.isoBoxes() {
		if n == name {
			return body
		}
	}
	return p.subsection(0, 0)
}

// parseISOBMFF parses an ISO-BMFF file. The file is either a HEIC or AVIF image, which has a
// top-level meta box, or a video.
func (f *Metadata) parseISOBMFF(p fileSection) {
	for name, body := range p.isoBoxes() {
		switch name {
		case "meta":
			if f.parseHEIF(p, body.sliceFrom(4)); f.Width != 0 {
				return
			}
		case "moov":
			f.parseVideo(body)
			return
		}
	}
}
