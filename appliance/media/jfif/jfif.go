// Package jfif decodes a JPEG at an eighth, a quarter, a half or all of its size, row by
// row (ITU-T T.81, whose sections the comments name). The usual kind takes the memory of a
// few rows however large it is; a progressive one, that of its coefficients at that size.
package jfif

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// What is refused.
var (
	ErrBroken   = errors.New("jpeg: broken")
	ErrTooLarge = errors.New("jpeg: too large")
	// ErrUnsupported is for what no camera makes: inks, red-green-blue, 12 bits, arithmetic codes.
	ErrUnsupported = errors.New("jpeg: not supported")
)

// Markers (table B.1).
const (
	markBaseline    = 0xc0
	markProgressive = 0xc2
	markHuffman     = 0xc4
	markLastFrame   = 0xcf
	markRestart     = 0xd0 // to 0xd7
	markEnd         = 0xd9
	markScan        = 0xda
	markQuantizers  = 0xdb
	markInterval    = 0xdd
	markExif        = 0xe1
	markProfile     = 0xe2
	markAdobe       = 0xee
)

const (
	maxPixels = 400_000_000
	maxScans  = 100 // each is a walk over all blocks, however few bytes it has
)

// Picture is a JPEG of which all before its first scan was read.
type Picture struct {
	Width, Height int
	// Exif is its TIFF structure, and Profile the beginning of its ICC profile; nil for none.
	Exif, Profile []byte

	in          input
	header      []byte // of the scan that comes next; nil after the last
	components  []component
	progressive bool
	rgb         bool
	maxH, maxV  int
	columns     int // of MCUs, the groups of blocks that come together
	rows        int
	interval    int
	quantizers  [4][64]uint16 // in the order of the zigzag
	tables      [2][4]huffman // for the first coefficient and for the others
	side        int           // of a block as it is decoded: 1, 2, 4 or 8
	slots       [64]int8      // where each coefficient of the zigzag is kept; -1 for nowhere
	emptyRun    int           // EOBRUN
}

// Open reads the headers of a JPEG.
func Open(r io.Reader) (*Picture, error) {
	p := &Picture{in: input{r: bufio.NewReaderSize(r, 64<<10)}}
	if head, _ := p.in.r.Peek(2); string(head) != "\xff\xd8" {
		return nil, fmt.Errorf("%w: no start", ErrBroken)
	}
	if err := p.toScan(); err != nil {
		return nil, err
	}
	if p.header == nil || p.components == nil {
		return nil, fmt.Errorf("%w: no picture", ErrBroken)
	}
	if p.rgb && len(p.components) == 3 {
		return nil, fmt.Errorf("%w: red, green and blue", ErrUnsupported)
	}
	return p, nil
}

// toScan reads segments up to the header of the next scan, or to the end.
func (p *Picture) toScan() error {
	for p.header = nil; p.header == nil; {
		marker := p.in.nextMarker()
		if marker == markEnd {
			return nil
		}
		if marker == 1 || markRestart <= marker && marker < markEnd { // they have no body
			continue
		}
		body, err := p.in.segment()
		if err != nil {
			return err
		}
		if err := p.take(marker, body); err != nil {
			return err
		}
	}
	return nil
}

func (p *Picture) take(marker byte, b []byte) error {
	switch {
	case marker == markScan:
		p.header = b
	case marker == markHuffman:
		return p.parseTables(b)
	case marker == markQuantizers:
		return p.parseQuantizers(b)
	case markBaseline <= marker && marker <= markLastFrame:
		return p.parseFrame(marker, b)
	case marker == markInterval && len(b) == 2:
		p.interval = int(binary.BigEndian.Uint16(b))
	case marker == markExif && p.Exif == nil && bytes.HasPrefix(b, []byte("Exif\x00\x00")):
		p.Exif = b[6:]
	case marker == markProfile && len(b) > 14 && bytes.HasPrefix(b, []byte("ICC_PROFILE\x00\x01")):
		p.Profile = b[14:]
	case marker == markAdobe && len(b) >= 12 && bytes.HasPrefix(b, []byte("Adobe")):
		p.rgb = b[11] == 0
	}
	return nil
}

// parseFrame is B.2.2.
func (p *Picture) parseFrame(marker byte, b []byte) error {
	if p.components != nil || len(b) < 9 || len(b) != 6+3*int(b[5]) {
		return fmt.Errorf("%w: header of the frame", ErrBroken)
	}
	if marker > markProgressive || b[0] != 8 || b[5] != 1 && b[5] != 3 {
		return fmt.Errorf("%w: kind %x with %d components of %d bits", ErrUnsupported, marker, b[5], b[0])
	}
	p.Height, p.Width, p.progressive = int(binary.BigEndian.Uint16(b[1:])), int(binary.BigEndian.Uint16(b[3:])), marker == markProgressive
	if p.Width == 0 || p.Height == 0 || p.Width > maxPixels/p.Height {
		return fmt.Errorf("%w: %d by %d pixels", ErrTooLarge, p.Width, p.Height)
	}
	for rest := b[6:]; len(rest) > 0; rest = rest[3:] {
		c := component{id: rest[0], h: int(rest[1] >> 4), v: int(rest[1] & 15), quantizer: rest[2]}
		if c.h < 1 || c.h > 4 || c.v < 1 || c.v > 4 || c.quantizer > 3 {
			return fmt.Errorf("%w: a component", ErrBroken)
		}
		if b[5] == 1 { // alone it comes block by block, whatever it says (A.2.2)
			c.h, c.v = 1, 1
		}
		p.components, p.maxH, p.maxV = append(p.components, c), max(p.maxH, c.h), max(p.maxV, c.v)
	}
	p.rgb = p.rgb || b[6] == 'R'
	p.columns, p.rows = ceil(p.Width, 8*p.maxH), ceil(p.Height, 8*p.maxV)
	return nil
}

// parseQuantizers is B.2.4.1.
func (p *Picture) parseQuantizers(b []byte) error {
	for len(b) > 0 {
		wide, id := int(b[0]>>4), b[0]&15
		if b = b[1:]; wide > 1 || id > 3 || len(b) < 64<<wide {
			return fmt.Errorf("%w: quantizers", ErrBroken)
		}
		for i := range 64 {
			p.quantizers[id][i] = uint16(b[i<<wide])<<(8*wide) | uint16(b[i<<wide+wide])
		}
		b = b[64<<wide:]
	}
	return nil
}

// parseTables is B.2.4.2.
func (p *Picture) parseTables(b []byte) error {
	for len(b) > 0 {
		n := 0
		if class, id := b[0]>>4, b[0]&15; class < 2 && id < 4 {
			n = p.tables[class][id].parse(b[1:])
		}
		if n == 0 {
			return fmt.Errorf("%w: a table of codes", ErrBroken)
		}
		b = b[1+n:]
	}
	return nil
}

func ceil(a, b int) int { return (a + b - 1) / b }
