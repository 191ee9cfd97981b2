package photometa

// The identifiers at the start of JPEG application segments.
const (
	exifIdentifier      = "Exif\x00" // followed by a padding byte
	xmpIdentifier       = "http://ns.adobe.com/xap/1.0/\x00"
	photoshopIdentifier = "Photoshop 3.0\x00"
)

// parseJPEGFile parses a JPEG file, which may be a motion photo, or the first image of an MPO file.
func (s *stillParser) parseJPEGFile(p fileSection) {
	s.parseJPEG(p)
	s.findEmbeddedVideo(p)
}

// parseJPEG parses the JPEG segments that precede the image data (ITU T.81, B.1).
func (s *stillParser) parseJPEG(p fileSection) {
	for at := int64(2); ; {
		head := p.readBytes(at, 10)
		if head == nil || head[0] == 0xff && head[1] == 0xda {
			return
		}
		marker, n := head[1], int64(bigEndian.Uint16(head[2:]))
		switch body := p.subsection(at+4, n-2); {
		case head[0] != 0xff || marker == 0xff || marker == 0: // padding, which decoders also skip
			n = -1
		case marker == 0xe1 && body.hasPrefix(exifIdentifier):
			s.addExif(body)
		case marker == 0xe1 && body.hasPrefix(xmpIdentifier):
			s.addXMP(body.sliceFrom(int64(len(xmpIdentifier))))
		case marker == 0xed && body.hasPrefix(photoshopIdentifier):
			s.addPhotoshopResources(body.sliceFrom(int64(len(photoshopIdentifier))))
		case marker&0xf0 == 0xc0 && marker != 0xc4 && marker != 0xc8 && marker != 0xcc && s.Width == 0:
			s.Height, s.Width = int(bigEndian.Uint16(head[5:])), int(bigEndian.Uint16(head[7:]))
		}
		at += 2 + n
	}
}

// parseWebP parses the chunks of a WebP file (RFC 9649, 2).
func (s *stillParser) parseWebP(p fileSection) {
	for at := int64(12); ; {
		head := p.readBytes(at, 18)
		if head == nil {
			return
		}
		n, body := int64(littleEndian.Uint32(head[4:])), head[8:]
		switch name := string(head[:4]); {
		case name == "EXIF":
			s.addExif(p.subsection(at+8, n))
		case name == "XMP ":
			s.addXMP(p.subsection(at+8, n))
		case s.Width != 0:
		case name == "VP8X":
			s.Width, s.Height = int(littleEndian.Uint32(body[3:])>>8)+1, int(littleEndian.Uint32(body[6:])>>8)+1
		case name == "VP8 ":
			s.Width, s.Height = int(littleEndian.Uint16(body[6:])&0x3fff), int(littleEndian.Uint16(body[8:])&0x3fff)
		case name == "VP8L":
			bits := littleEndian.Uint32(body[1:])
			s.Width, s.Height = int(bits&0x3fff)+1, int(bits>>14&0x3fff)+1
		}
		at += 8 + n + n&1
	}
}

// parseGIF reads the size, and the XMP extension if it precedes the first frame (GIF89a, 18 and 26).
func (s *stillParser) parseGIF(p fileSection) {
	const xmpExtension = "!\xff\x0bXMP DataXMP"
	s.Width, s.Height = int(p.littleEndianAt(6, 2)), int(p.littleEndianAt(8, 2))
	at := int64(13)
	if flags := p.littleEndianAt(10, 1); flags&0x80 != 0 {
		at += 6 << (flags & 7) // the colour table
	}
	for p.sliceFrom(at).hasPrefix("!") {
		if p.sliceFrom(at).hasPrefix(xmpExtension) { // the packet's length is not recorded
			s.addXMP(p.subsection(at+int64(len(xmpExtension)), maxReadSize))
			return
		}
		at += 2
		for n := int64(-1); n != 0; at += 1 + n {
			n = p.littleEndianAt(at, 1)
		}
	}
}

// parseBMP reads the size of a Windows or OS/2 bitmap. A negative height means top-down rows.
func (s *stillParser) parseBMP(p fileSection) {
	const os2HeaderSize = 12
	if p.littleEndianAt(14, 4) == os2HeaderSize {
		s.Width, s.Height = int(p.littleEndianAt(18, 2)), int(p.littleEndianAt(20, 2))
		return
	}
	height := int(int32(p.littleEndianAt(22, 4)))
	s.Width, s.Height = int(p.littleEndianAt(18, 4)), max(height, -height)
}

// parseJPEGBoxes parses a JPEG XL or JPEG 2000 container. It does not read JPEG XL's image size and
// Brotli-compressed boxes.
func (s *stillParser) parseJPEGBoxes(p fileSection) {
	const exifUUID, xmpUUIDPrefix = "JpgTiffExif->JP2", "\xbe\x7a\xcf\xcb"
	for name, body := range p.isoBoxes() {
		switch {
		case name == "Exif":
			s.addExif(body.sliceFrom(4 + body.bigEndianAt(0, 4)))
		case name == "xml ":
			s.addXMP(body)
		case name == "uuid" && body.hasPrefix(exifUUID):
			s.addExif(body.sliceFrom(16))
		case name == "uuid" && body.hasPrefix(xmpUUIDPrefix):
			s.addXMP(body.sliceFrom(16))
		case name == "jp2h":
			header := body.findBox("ihdr")
			s.Height, s.Width = int(header.bigEndianAt(0, 4)), int(header.bigEndianAt(4, 4))
		}
	}
}
