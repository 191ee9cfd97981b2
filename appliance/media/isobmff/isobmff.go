// Package isobmff parses the ISO base media file format (ISO-BMFF, ISO/IEC 14496-12), which is the
// container of MP4 and QuickTime videos and of HEIC and AVIF images. A file is a tree of boxes,
// which QuickTime calls atoms. Callers supply the I/O, the limits and the tolerance of damage.
package isobmff

import "iter"

// Box is the type and the position of a box. Its header occupies the offsets from Start to BodyOffset,
// and its payload those from BodyOffset to End.
type Box struct {
	Type                   string
	Start, BodyOffset, End int64
}

// Reader reads lists of sibling boxes (ISO/IEC 14496-12, 4.2).
type Reader struct {
	// Read returns at least n bytes from offset at, or fewer if they cannot be read. The bytes need
	// to stay valid only until the next call.
	Read func(at, n int64) []byte
	// MaxBoxes limits the length of a list. It must be set.
	MaxBoxes int
	// OverflowPolicy applies to 64-bit box sizes.
	OverflowPolicy OverflowPolicy
	// AllowTruncated shortens a box that extends past the end of its list, instead of rejecting it.
	AllowTruncated bool
}

// Boxes iterates over the boxes between two offsets. It stops at the first malformed box.
func (r Reader) Boxes(start, end int64) iter.Seq[Box] {
	return func(yield func(Box) bool) {
		for at, i := start, 0; end-at >= 8 && i < r.MaxBoxes; i++ {
			b, ok := r.readBox(at, end-at)
			if !ok || !yield(b) {
				return
			}
			at = b.End
		}
	}
}

// readBox reads the header of the box at offset at, which may occupy up to room bytes.
func (r Reader) readBox(at, room int64) (Box, bool) {
	f := NewFields(r.Read(at, 8), r.OverflowPolicy)
	size, boxType, headerSize := f.Int64(4), string(f.Bytes(4)), int64(8)
	switch {
	case f.Truncated:
	case size == 0: // the box extends to the end of the list
		size = room
	case size == 1 && room >= 16: // a 64-bit size follows
		if len(f.Unread) < 8 {
			f.Unread = r.Read(at+8, 8)
		}
		size, headerSize = f.Int64(8), 16
	}
	ok := !f.Truncated && size >= headerSize && (size <= room || r.AllowTruncated)
	return Box{boxType, at, at + headerSize, at + min(size, room)}, ok
}
