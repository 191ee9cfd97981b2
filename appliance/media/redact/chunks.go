package redact

import (
	"bytes"
	"hash/crc32"
	"io"
	"slices"
	"strings"
	"time"

	"redhen/appliance/media/photometa"
)

const (
	pngSignature = "\x89PNG\r\n\x1a\n"
	pngXMPHeader = "XML:com.adobe.xmp\x00\x00\x00\x00\x00" // uncompressed, without a language
)

// isInCommaList reports whether a four-character code is in a comma-separated list.
func isInCommaList(name, list string) bool { return slices.Contains(strings.Split(list, ","), name) }

// parsePNG keeps the PNG chunks that are needed to render the image. It writes the capture date
// over one text chunk, and passes all other chunks to redactPNGChunk.
func (s *analyzer) parsePNG(file byteSpan) bool {
	s.keepSpan(byteSpan{file.start, file.start + 8})
	dateText := encodePNGDate(s.captureDate(file))
	for p := file.sliceFrom(8); ; {
		head := s.peek(p, 8)
		if len(head) < 8 {
			return false
		}
		name := string(head[4:])
		extent, fits := p.subspan(0, 12+int64(bigEndian.Uint32(head)))
		switch {
		case !fits:
			return false
		case isInCommaList(name, "IDAT,IHDR,PLTE,IEND,tRNS,gAMA,cHRM,sRGB,iCCP,cICP,mDCV,cLLI,sBIT,pHYs,bKGD,acTL,fcTL,fdAT,CgBI"):
			s.keepSpan(extent)
		case dateText != "" && isInCommaList(name, "tEXt,zTXt,iTXt") && s.overwritePNGText(extent, dateText):
			dateText = ""
		default:
			s.redactPNGChunk(name, extent)
		}
		if p.start = extent.end; name == "IEND" {
			return true
		}
	}
}

// encodePNGDate returns the content of a tEXt chunk for a local capture date, or "" for any other
// date. It leaves out the UTC offset, which may have been derived from GPS data.
func encodePNGDate(d photometa.Date) string {
	const keyword = "Creation Time\x00"
	switch {
	case d.Source == photometa.DateFromCaptureDay:
		return keyword + d.Time().Format(time.DateOnly)
	case d.Source == photometa.DateFromCapture && !d.IsUTC:
		return keyword + d.Time().Format("2006:01:02 15:04:05")
	}
	return ""
}

// overwritePNGText replaces a text chunk with a tEXt chunk that holds text, padded with spaces. It
// returns false and changes nothing if the chunk has an unsuitable size or holds uncompressed XMP.
func (s *analyzer) overwritePNGText(extent byteSpan, text string) bool {
	body := byteSpan{extent.start + 8, extent.end - 4}
	if body.size() < int64(len(text)) || body.size() > maxXMPSize || s.hasPrefix(body, pngXMPHeader) {
		return false
	}
	chunk := []byte("tEXt" + text + strings.Repeat(" ", int(body.size())-len(text)))
	s.keepSpan(byteSpan{extent.start, extent.start + 4})
	s.addPatch(extent.start+4, bigEndian.AppendUint32(chunk, crc32.ChecksumIEEE(chunk)))
	return true
}

// redactPNGChunk removes the metadata in a PNG chunk by turning it into a zero-filled ancillary
// chunk of an unknown type, which readers ignore. An Exif or XMP chunk is kept instead, with its
// private tags removed. In both cases the chunk gets the checksum of its redacted content.
func (s *analyzer) redactPNGChunk(name string, extent byteSpan) {
	body, keptBefore, patchesBefore := byteSpan{extent.start + 8, extent.end - 4}, len(s.keptSpans), len(s.patches)
	if name == "iTXt" && s.hasPrefix(body, pngXMPHeader) {
		packet := body.sliceFrom(int64(len(pngXMPHeader)))
		s.keepSpan(byteSpan{body.start, packet.start})
		s.redactXMP(packet)
	} else if name != "eXIf" || !s.parseExif(body) {
		name = "voId"
	}
	inner := &analyzer{size: s.size, keptSpans: slices.Clone(s.keptSpans[keptBefore:]), patches: slices.Clone(s.patches[patchesBefore:])}
	sum := crc32.NewIEEE()
	io.WriteString(sum, name) // writing to a hash never fails
	v, ok := inner.buildPlan()
	for p := body; ok && p.size() > 0 && s.err == nil; p = p.sliceFrom(readWindowSize) {
		b := bytes.Clone(s.peek(p, readWindowSize))
		v.redactInPlace(b, p.start)
		sum.Write(b)
	}
	s.keepSpan(byteSpan{extent.start, extent.start + 4})
	s.addPatch(extent.start+4, []byte(name))
	s.addPatch(body.end, sum.Sum(nil))
}

// parseWebP keeps the WebP chunks that are needed to render the image, and filters the Exif and XMP
// chunks.
func (s *analyzer) parseWebP(file byteSpan) bool {
	head := s.peek(file, 8)
	if head == nil {
		return false
	}
	p, fits := file.subspan(0, 8+int64(littleEndian.Uint32(head[4:])))
	if !fits {
		return false
	}
	s.keepSpan(byteSpan{file.start, file.start + 12})
	for p = p.sliceFrom(12); p.size() > 0; {
		head := s.peek(p, 8)
		if len(head) < 8 {
			return false
		}
		name := string(head[:4])
		body, fits := p.subspan(8, int64(littleEndian.Uint32(head[4:])))
		s.keepSpan(byteSpan{p.start, body.start})
		switch {
		case !fits:
			return false
		case isInCommaList(name, "VP8 ,VP8L,VP8X,ALPH,ANIM,ANMF,ICCP"):
			s.keepSpan(body)
		case name == "XMP ":
			s.redactXMP(body)
		case name == "EXIF" && s.hasPrefix(body, "Exif\x00\x00"):
			s.keepSpan(byteSpan{body.start, body.start + 6})
			s.parseExif(body.sliceFrom(6))
		case name == "EXIF":
			s.parseExif(body)
		}
		p = p.sliceFrom(8 + body.size() + body.size()%2)
	}
	return true
}

// parseBMP keeps a BMP file unchanged, because the format has no metadata. It rejects a BMP file
// that embeds an image of another format.
func (s *analyzer) parseBMP(file byteSpan) bool {
	head := s.peek(file, 34)
	if len(head) < 34 || littleEndian.Uint32(head[14:]) < 40 || littleEndian.Uint32(head[14:]) > 124 || littleEndian.Uint32(head[30:]) > 3 {
		return false
	}
	p, fits := file.subspan(0, int64(littleEndian.Uint32(head[2:])))
	s.keepSpan(p)
	return fits && p.size() > 34
}

// parseGIF keeps the frames of a GIF file, their timing and the loop count, and filters its XMP
// data. Every other extension is replaced by an empty comment.
func (s *analyzer) parseGIF(file byteSpan) bool {
	colorTableSize := func(flags byte) int64 { return int64(flags>>7) * 3 << (flags&7 + 1) }
	screen := s.peek(file, 11)
	if screen == nil {
		return false
	}
	p := file.sliceFrom(13 + colorTableSize(screen[10]))
	s.keepSpan(byteSpan{file.start, p.start})
	for {
		head, extent := s.peek(p, 14), p
		switch {
		case len(head) > 0 && head[0] == ';':
			s.keepSpan(byteSpan{p.start, p.start + 1})
			return true
		case len(head) >= 11 && head[0] == ',':
			extent.end = s.gifBlocksEnd(p.sliceFrom(11 + colorTableSize(head[9])))
			s.keepSpan(extent)
		case len(head) >= 3 && head[0] == '!':
			needed := head[1] == 0xf9 || string(head[3:]) == "NETSCAPE2.0"
			if extent.end = s.gifBlocksEnd(p.sliceFrom(2)); needed {
				s.keepSpan(extent)
			} else if extent.size() <= maxXMPSize {
				s.redactGIFExtension(extent)
			} else {
				return false
			}
		default:
			return false
		}
		p.start = extent.end
	}
}

// redactGIFExtension filters an XMP extension, and blanks any other. An XMP packet is followed by a
// fixed trailer that leads GIF decoders to its end (XMP Specification Part 3, GIF).
func (s *analyzer) redactGIFExtension(extent byteSpan) {
	const xmpHeader = "!\xff\x0bXMP DataXMP"
	trailer := [258]byte{1}
	packet := byteSpan{extent.start + int64(len(xmpHeader)), extent.end - int64(len(trailer))}
	if packet.size() <= 0 || !s.hasPrefix(extent, xmpHeader) {
		s.addPatch(extent.start, emptyGIFComment(int(extent.size())))
		return
	}
	for i := range 256 {
		trailer[1+i] = byte(255 - i)
	}
	s.keepSpan(byteSpan{extent.start, packet.start})
	s.redactXMP(packet)
	s.addPatch(packet.end, trailer[:])
}

// gifBlocksEnd returns the offset at which the GIF data sub-blocks at the start of p end.
func (s *analyzer) gifBlocksEnd(p byteSpan) int64 {
	for {
		n := s.peek(p, 1)
		if n == nil {
			return p.end
		}
		if p = p.sliceFrom(1 + int64(n[0])); n[0] == 0 {
			return p.start
		}
	}
}

// emptyGIFComment returns a GIF comment extension of the given size that contains only zeros. The
// size must be at least 3.
func emptyGIFComment(size int) []byte {
	b := make([]byte, size)
	b[0], b[1] = '!', 0xfe
	for at := 2; size-1-at >= 2; at += 1 + int(b[at]) {
		n := min(size-2-at, 255)
		if size-2-at-n == 1 { // do not leave one byte, which is too short for a sub-block
			n--
		}
		b[at] = byte(n)
	}
	return b
}
