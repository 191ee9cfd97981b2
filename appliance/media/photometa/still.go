package photometa

// jpeg goes through the segments before the picture (ITU T.81, B.1).
func (f *Facts) jpeg(p part) {
	defer f.stand()
	for at, read := int64(2), false; ; {
		head := p.bytes(at, 10)
		if head == nil || head[0] != 0xff || head[1] == 0xda {
			return
		}
		marker, n := head[1], int64(be.Uint16(head[2:]))
		switch {
		case marker == 0xff: // filling
			n = -1
		case marker == 0xe1 && string(head[4:]) == "Exif\x00\x00" && !read:
			f.exif(p.sub(at+4, n-2))
			read = true
		case marker&0xf0 == 0xc0 && marker != 0xc4 && marker != 0xc8 && marker != 0xcc:
			f.Height, f.Width = int(be.Uint16(head[5:])), int(be.Uint16(head[7:]))
			return
		}
		at += 2 + n
	}
}

// png goes through the chunks up to the pixels (PNG, third edition, 5.3).
func (f *Facts) png(p part) {
	defer f.stand()
	for at := int64(8); ; {
		head := p.bytes(at, 16)
		if head == nil {
			return
		}
		n := int64(be.Uint32(head))
		switch string(head[4:8]) {
		case "IHDR":
			f.Width, f.Height = int(int32(be.Uint32(head[8:]))), int(int32(be.Uint32(head[12:])))
		case "eXIf":
			f.exif(p.sub(at+8, n))
		case "IDAT":
			return
		}
		at += 12 + n
	}
}

// webp goes through the chunks (RFC 9649, 2).
func (f *Facts) webp(p part) {
	defer f.stand()
	for at := int64(12); ; {
		head := p.bytes(at, 18)
		if head == nil {
			return
		}
		n, body := int64(le.Uint32(head[4:])), head[8:]
		switch name := string(head[:4]); {
		case name == "EXIF":
			f.exif(p.sub(at+8, n))
		case f.Width != 0:
		case name == "VP8X":
			f.Width, f.Height = int(le.Uint32(body[3:])>>8)+1, int(le.Uint32(body[6:])>>8)+1
		case name == "VP8 ":
			f.Width, f.Height = int(le.Uint16(body[6:])&0x3fff), int(le.Uint16(body[8:])&0x3fff)
		case name == "VP8L":
			bits := le.Uint32(body[1:])
			f.Width, f.Height = int(bits&0x3fff)+1, int(bits>>14&0x3fff)+1
		}
		at += 8 + n + n&1
	}
}
