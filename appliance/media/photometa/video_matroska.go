package photometa

import (
	"cmp"
	"iter"
	"math"
	"math/bits"
	"time"
)

// The IDs of the elements in an MKV or WebM file (RFC 9559, section 5).
const (
	mkvSegment        = 0x18538067
	mkvInfo           = 0x1549a966
	mkvTimestampScale = 0x2ad7b1
	mkvDuration       = 0x4489
	mkvDateUTC        = 0x4461
	mkvTracks         = 0x1654ae6b
	mkvCodecID        = 0x86
	mkvVideo          = 0xe0
	mkvPixelWidth     = 0xb0
	mkvPixelHeight    = 0xba
	mkvTags           = 0x1254c367
	mkvTagName        = 0x45a3
	mkvTagString      = 0x4487
	mkvCluster        = 0x1f43b675
)

// ebmlElements iterates over the IDs and the bodies of the elements in s (RFC 8794, sections 4 to 6).
func (s fileSection) ebmlElements() iter.Seq2[uint64, fileSection] {
	return func(yield func(uint64, fileSection) bool) {
		for rest := s; ; {
			head := rest.readPrefix(12)
			id, idWidth := ebmlVarint(head)
			size, sizeWidth := ebmlVarint(head[idWidth:])
			if sizeWidth == 0 {
				return
			}
			marker := uint64(1) << (7 * sizeWidth)
			if size -= marker; size == marker-1 { // a live recording does not know the size
				size = uint64(rest.size)
			}
			body := rest.subsection(idWidth+sizeWidth, int64(size))
			if !yield(id, body) {
				return
			}
			rest = rest.sliceFrom(idWidth + sizeWidth + body.size)
		}
	}
}

// ebmlVarint returns the variable-size integer at the start of b, including its marker bit, and its
// width in bytes. The width is zero if the integer is invalid.
func ebmlVarint(b []byte) (value uint64, width int64) {
	if len(b) == 0 || b[0] == 0 || bits.LeadingZeros8(b[0]) >= len(b) {
		return 0, 0
	}
	width = int64(bits.LeadingZeros8(b[0]) + 1)
	return bigEndianUint(b[:width]), width
}

func bigEndianUint(b []byte) (value uint64) {
	for _, c := range b {
		value = value<<8 | uint64(c)
	}
	return value
}

// findElement returns the body of the first EBML element with the given ID, or an empty section.
func (s fileSection) findElement(id uint64) fileSection {
	for found, body := range s.ebmlElements() {
		if found == id {
			return body
		}
	}
	return s.subsection(0, 0)
}

// uintElement returns the value of an EBML element, or zero if the element is missing.
func (s fileSection) uintElement(id uint64) uint64 {
	return bigEndianUint(s.findElement(id).readPrefix(8))
}

// parseMatroska reads the elements before the first frame of an MKV or WebM file.
func (v *videoParser) parseMatroska(file fileSection) {
	for id, body := range file.findElement(mkvSegment).ebmlElements() {
		switch id {
		case mkvInfo:
			v.parseMatroskaInfo(body)
		case mkvTracks:
			for _, track := range body.ebmlElements() {
				if video := track.findElement(mkvVideo); video.size > 0 && v.Codec == CodecUnknown {
					v.setSize(float64(video.uintElement(mkvPixelWidth)), float64(video.uintElement(mkvPixelHeight)))
					v.Codec = codecForID(track.findElement(mkvCodecID).readText())
				}
			}
		case mkvTags:
			for _, group := range body.ebmlElements() {
				for _, tag := range group.ebmlElements() {
					v.addTag(tag.findElement(mkvTagName).readText(), tag.findElement(mkvTagString).readText())
				}
			}
		case mkvCluster:
			return
		}
	}
}

func (v *videoParser) parseMatroskaInfo(info fileSection) {
	if nanos := info.uintElement(mkvDateUTC); nanos != 0 {
		v.setHeaderTime(time.Date(2001, 1, 1, 0, 0, 0, 0, time.UTC).Add(time.Duration(nanos)))
	}
	tickSeconds := float64(cmp.Or(info.uintElement(mkvTimestampScale), 1e6)) / 1e9
	switch b := info.findElement(mkvDuration).readPrefix(8); len(b) {
	case 4:
		v.setDuration(tickSeconds * float64(math.Float32frombits(bigEndian.Uint32(b))))
	case 8:
		v.setDuration(tickSeconds * math.Float64frombits(bigEndian.Uint64(b)))
	}
}
