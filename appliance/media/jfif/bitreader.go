package jfif

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
)

// bitReader is the bytes of a JPEG, and within a scan its bits. At a marker the bits go on as zeros;
// where the bytes end, the picture does.
type bitReader struct {
	r            *bufio.Reader
	marker       byte   // the one that the bits ran into; zero for none yet
	bitBuffer    uint64 // the next bits, from the top
	bufferedBits int    // how many
	paddingBits  int    // how many were made up
	invalidCode  bool   // a code was in no table
}

// nextScanByte returns the next byte of a scan; zero once a marker is reached.
func (in *bitReader) nextScanByte() byte {
	for in.marker == 0 {
		b, err := in.r.ReadByte()
		if err == nil && b != 0xff {
			return b
		}
		for err == nil && b == 0xff {
			b, err = in.r.ReadByte()
		}
		if err != nil {
			b = markerEndOfImage
		}
		if in.marker = b; b == 0 {
			return 0xff
		}
	}
	in.paddingBits += 8
	return 0
}

// nextMarker skips to behind the next marker.
func (in *bitReader) nextMarker() byte {
	for in.marker == 0 {
		in.nextScanByte()
	}
	m := in.marker
	*in = bitReader{r: in.r}
	return m
}

func (in *bitReader) readSegment() ([]byte, error) {
	var length uint16
	if err := binary.Read(in.r, binary.BigEndian, &length); err != nil || length < 2 {
		return nil, fmt.Errorf("%w: length of a segment", ErrCorrupt)
	}
	b := make([]byte, length-2)
	if _, err := io.ReadFull(in.r, b); err != nil {
		return nil, fmt.Errorf("%w: %v", ErrCorrupt, err)
	}
	return b, nil
}

// isCorrupt reports whether bits were used that the file does not have, or that mean nothing.
func (in *bitReader) isCorrupt() bool { return in.invalidCode || in.paddingBits > in.bufferedBits }

func (in *bitReader) fillBuffer() {
	for ; in.bufferedBits <= 56; in.bufferedBits += 8 {
		in.bitBuffer |= uint64(in.nextScanByte()) << (uint(56-in.bufferedBits) & 63)
	}
}

// readBits reads up to 16 bits that are there. After a symbol, they are.
func (in *bitReader) readBits(n int) int {
	v := in.bitBuffer >> 32 >> (uint(32-n) & 63)
	in.bitBuffer <<= uint(n) & 63
	in.bufferedBits -= n
	return int(v)
}

func (in *bitReader) readBit() bool {
	if in.bufferedBits == 0 {
		in.fillBuffer()
	}
	return in.readBits(1) == 1
}

// readSigned reads the value that follows a symbol (F.2.2.1).
func (in *bitReader) readSigned(n int) int {
	v := in.readBits(n)
	return v + (v-1<<(n&15)>>1)>>31&(1-1<<(n&15))
}

const lookupBits = 10

// huffmanTable is a table of codes (annex C). Zero has none.
type huffmanTable struct {
	lookup       [1 << lookupBits]uint16 // by the next bits: the length of the code and, below, its symbol
	codeLimit    [17]int                 // by length: the first code that is longer
	symbolOffset [17]int                 // and what leads from a code to its symbol
	symbols      []byte
}

// parse returns how many bytes the table has, zero if they are none.
func (h *huffmanTable) parse(b []byte) int {
	if *h = (huffmanTable{}); len(b) < 16 {
		return 0
	}
	h.symbols = b[16:]
	code, n := 0, 0
	for length := 1; length <= 16; length, code = length+1, code<<1 {
		count := int(b[length-1])
		if code+count > 1<<length || n+count > len(h.symbols) {
			return 0
		}
		h.codeLimit[length], h.symbolOffset[length] = code+count, n-code
		if unusedBits := lookupBits - length; unusedBits >= 0 {
			for i := range count << unusedBits {
				h.lookup[code<<unusedBits+i] = uint16(length)<<8 | uint16(h.symbols[n+i>>unusedBits])
			}
		}
		code, n = code+count, n+count
	}
	return 16 + n
}

// readSymbol reads a code, and returns the two halves of its symbol.
func (in *bitReader) readSymbol(h *huffmanTable) (high, low int) {
	if in.bufferedBits < 32 {
		in.fillBuffer()
	}
	if e := h.lookup[in.bitBuffer>>(64-lookupBits)]; e != 0 {
		in.readBits(int(e >> 8))
		return int(e >> 4 & 15), int(e & 15)
	}
	for length := lookupBits + 1; length <= 16; length++ {
		if int(in.bitBuffer>>(64-length)) < h.codeLimit[length] {
			s := h.symbols[in.readBits(length)+h.symbolOffset[length]]
			return int(s >> 4), int(s & 15)
		}
	}
	in.invalidCode = true
	return 0, 0
}
