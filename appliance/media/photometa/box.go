package photometa

import "iter"

// boxes goes through the boxes of a part: their names and what is in them (ISO/IEC 14496-12, 4.2).
func (p part) boxes() iter.Seq2[string, part] {
	return func(yield func(string, part) bool) {
		for at := int64(0); ; {
			head := p.bytes(at, 8)
			if head == nil {
				return
			}
			size, skip := int64(be.Uint32(head)), int64(8)
			if size == 0 {
				size = p.size - at
			} else if size == 1 {
				long := cursor(p.bytes(at+8, 8))
				size, skip = int64(long.take(8)), 16
			}
			if size < skip || !yield(string(head[4:]), p.sub(at+skip, size-skip)) || size > p.size-at {
				return
			}
			at += size
		}
	}
}

// box returns the first box of a name, an empty part when there is none.
func (p part) box(name string) part {
	for n, body := range p.boxes() {
		if n == name {
			return body
		}
	}
	return p.sub(0, 0)
}

// iso reads a HEIC or AVIF, which has a meta box at its top, or a film.
func (f *Facts) iso(p part) {
	for name, body := range p.boxes() {
		switch name {
		case "meta":
			if f.heif(p, body.from(4)); f.Width != 0 {
				return
			}
		case "moov":
			f.film(body)
			return
		}
	}
}
