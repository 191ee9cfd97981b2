package redact

import (
	"bytes"
	"hash/crc32"
	"io"
	"slices"
	"strings"
)

const pngBegins = "\x89PNG\r\n\x1a\n"

// among reports whether a name of four letters is one of a list that has a comma between two.
func among(name, list string) bool { return slices.Contains(strings.Split(list, ","), name) }

// png keeps the chunks that draw. The others become one that no reader knows or needs.
func (s *survey) png(all span) bool {
	s.keep(span{all.at, all.at + 8})
	for p := all.from(8); ; {
		head := s.head(p, 8)
		if len(head) < 8 {
			return false
		}
		name := string(head[4:])
		whole, fits := p.part(0, 12+int64(be.Uint32(head)))
		switch {
		case !fits:
			return false
		case among(name, "IDAT,IHDR,PLTE,IEND,tRNS,gAMA,cHRM,sRGB,iCCP,cICP,mDCV,cLLI,sBIT,pHYs,bKGD,acTL,fcTL,fdAT,CgBI"):
			s.keep(whole)
		default:
			s.pngOther(name, whole)
		}
		if p.at = whole.end; name == "IEND" {
			return true
		}
	}
}

// pngOther gives a chunk the checksum of what goes out.
func (s *survey) pngOther(name string, whole span) {
	body, kept, put := span{whole.at + 8, whole.end - 4}, len(s.kept), len(s.put)
	if name != "eXIf" || !s.exif(body) {
		name = "voId"
	}
	inner := &survey{size: s.size, kept: slices.Clone(s.kept[kept:]), put: slices.Clone(s.put[put:])}
	sum := crc32.NewIEEE()
	io.WriteString(sum, name) // a hash takes all
	v, ok := inner.veil()
	for p := body; ok && p.size() > 0 && s.err == nil; p = p.from(window) {
		b := bytes.Clone(s.head(p, window))
		v.cover(b, p.at)
		sum.Write(b)
	}
	s.keep(span{whole.at, whole.at + 4})
	s.write(whole.at+4, []byte(name))
	s.write(body.end, sum.Sum(nil))
}

func (s *survey) webp(all span) bool {
	head := s.head(all, 8)
	if head == nil {
		return false
	}
	p, fits := all.part(0, 8+int64(le.Uint32(head[4:])))
	if !fits {
		return false
	}
	s.keep(span{all.at, all.at + 12})
	for p = p.from(12); p.size() > 0; {
		head := s.head(p, 8)
		if len(head) < 8 {
			return false
		}
		name := string(head[:4])
		body, fits := p.part(8, int64(le.Uint32(head[4:])))
		s.keep(span{p.at, body.at})
		switch {
		case !fits:
			return false
		case among(name, "VP8 ,VP8L,VP8X,ALPH,ANIM,ANMF,ICCP"):
			s.keep(body)
		case name == "XMP ":
			s.xmp(body)
		case name == "EXIF" && s.begins(body, "Exif\x00\x00"):
			s.keep(span{body.at, body.at + 6})
			s.exif(body.from(6))
		case name == "EXIF":
			s.exif(body)
		}
		p = p.from(8 + body.size() + body.size()%2)
	}
	return true
}

// bmp has nothing but pixels, unless they are a file of another kind.
func (s *survey) bmp(all span) bool {
	head := s.head(all, 34)
	if len(head) < 34 || le.Uint32(head[14:]) < 40 || le.Uint32(head[14:]) > 124 || le.Uint32(head[30:]) > 3 {
		return false
	}
	p, fits := all.part(0, int64(le.Uint32(head[2:])))
	s.keep(p)
	return fits && p.size() > 34
}

// gif keeps pictures, their timing and how often they are played. All else becomes an empty remark.
func (s *survey) gif(all span) bool {
	colours := func(flags byte) int64 { return int64(flags>>7) * 3 << (flags&7 + 1) }
	screen := s.head(all, 11)
	if screen == nil {
		return false
	}
	p := all.from(13 + colours(screen[10]))
	s.keep(span{all.at, p.at})
	for {
		head, whole := s.head(p, 14), p
		switch {
		case len(head) > 0 && head[0] == ';':
			s.keep(span{p.at, p.at + 1})
			return true
		case len(head) >= 11 && head[0] == ',':
			whole.end = s.blocks(p.from(11 + colours(head[9])))
			s.keep(whole)
		case len(head) >= 3 && head[0] == '!':
			draws := head[1] == 0xf9 || string(head[3:]) == "NETSCAPE2.0"
			if whole.end = s.blocks(p.from(2)); draws {
				s.keep(whole)
			} else if whole.size() <= maxXMP {
				s.write(whole.at, remark(int(whole.size())))
			} else {
				return false
			}
		default:
			return false
		}
		p.at = whole.end
	}
}

// blocks returns where those of a GIF end with which a part begins.
func (s *survey) blocks(p span) int64 {
	for {
		n := s.head(p, 1)
		if n == nil {
			return p.end
		}
		if p = p.from(1 + int64(n[0])); n[0] == 0 {
			return p.at
		}
	}
}

// remark returns one of a GIF that says nothing in so many bytes, three or more.
func remark(size int) []byte {
	b := make([]byte, size)
	b[0], b[1] = '!', 0xfe
	for at := 2; size-1-at >= 2; at += 1 + int(b[at]) {
		n := min(size-2-at, 255)
		if size-2-at-n == 1 { // no block has one byte in all
			n--
		}
		b[at] = byte(n)
	}
	return b
}
