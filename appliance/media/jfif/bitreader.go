package jfif

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
)

// bitReader reads the bytes of a JPEG file and, within a scan, its entropy-coded bits. After it
// reaches a marker, it supplies zero bits. It treats the end of the input as the end-of-image
// marker.
type bitReader struct {
	r            *bufio.Reader
	endMarker    byte   // the marker that ended the scan data; zero if none yet
	bitBuffer    uint64 // buffered bits, most significant first
	bufferedBits int    // number of buffered bits
	paddingBits  int    // number of zero bits supplied after the marker
	invalidCode  bool   // a Huffman code or restart marker was invalid
}

// nextScanByte returns the next byte of scan data. It returns zero once a marker has been reached.
func (br *bitReader) nextScanByte() byte {
	for br.endMarker == 0 {
		b, err := br.r.ReadByte()
		if err == nil && b != 0xff {
			return b
		}
		for err == nil && b == 0xff {
			b, err = br.r.ReadByte()
		}
		if err != nil {
			b = markerEndOfImage
		}
		if br.endMarker = b; b == 0 {
			return 0xff
		}
	}
	br.paddingBits += 8
	return 0
}

// nextMarker skips past the next marker and returns it.
func (br *bitReader) nextMarker() byte {
	for br.endMarker == 0 {
		br.nextScanByte()
	}
	m := br.endMarker
	*br = bitReader{r: br.r}
	return m
}

// readSegment reads a length-prefixed marker segment and returns its body.
func (br *bitReader) readSegment() ([]byte, error) {
	var length uint16
	if err := binary.Read(br.r, binary.BigEndian, &length); err != nil || length < 2 {
		return nil, fmt.Errorf("%w: length of a segment", ErrCorrupt)
	}
	b := make([]byte, length-2)
	if _, err := io.ReadFull(br.r, b); err != nil {
		return nil, fmt.Errorf("%w: %v", ErrCorrupt, err)
	}
	return b, nil
}

// isCorrupt reports whether the decoder has read past the end of the scan data or has found an
// invalid code.
func (br *bitReader) isCorrupt() bool { return br.invalidCode || br.paddingBits > br.bufferedBits }

// fillBuffer reads as many bytes as fit into the bit buffer.
func (br *bitReader) fillBuffer() {
	if next, _ := br.r.Peek(8); len(next) == 8 && br.endMarker == 0 {
		const lowBits, highBits = 0x0101010101010101, 0x8080808080808080
		if v := binary.BigEndian.Uint64(next); (^v-lowBits)&v&highBits == 0 { // no byte is 0xff
			n := (64 - br.bufferedBits) &^ 7
			br.bitBuffer |= v >> (64 - n) << (64 - n - br.bufferedBits)
			br.bufferedBits += n
			br.r.Discard(n / 8) // cannot fail after Peek
			return
		}
	}
	for ; br.bufferedBits <= 56; br.bufferedBits += 8 {
		br.bitBuffer |= uint64(br.nextScanByte()) << (uint(56-br.bufferedBits) & 63)
	}
}

// readBits consumes n bits, at most 16, which must already be buffered. Enough bits are always
// buffered after a call to readSymbol.
func (br *bitReader) readBits(n int) int {
	v := br.bitBuffer >> 32 >> (uint(32-n) & 63)
	br.bitBuffer <<= uint(n) & 63
	br.bufferedBits -= n
	return int(v)
}

func (br *bitReader) readBit() bool {
	if br.bufferedBits == 0 {
		br.fillBuffer()
	}
	return br.readBits(1) == 1
}

// readSigned reads the n-bit signed value that follows a Huffman symbol (JPEG standard T.81,
// F.2.2.1).
func (br *bitReader) readSigned(n int) int {
	v := br.readBits(n)
	return v + (v-1<<(n&15)>>1)>>31&(1-1<<(n&15))
}

// huffmanLookupBits is the length of the longest Huffman code that is decoded by a single table lookup.
const huffmanLookupBits = 10

// huffmanTable is a table of Huffman codes (JPEG standard T.81, annex C). The zero value contains
// no codes.
type huffmanTable struct {
	lookup       [1 << huffmanLookupBits]uint16 // indexed by the next huffmanLookupBits bits of input; holds code length<<8 | symbol
	codeLimit    [17]int                        // indexed by code length; one more than the last code of that length
	symbolOffset [17]int                        // indexed by code length; added to a code to get its index in symbols
	symbols      []byte
	shortCoeffs  [1 << huffmanLookupBits]shortCoeff // indexed like lookup
}

// shortCoeff is a nonzero AC coefficient whose code and value together fit into huffmanLookupBits
// bits, as most do. A bitCount of zero means that the input starts with something else.
type shortCoeff struct {
	value             int16
	zeroRun, bitCount uint8
}

// fillShortCoeffs derives h.shortCoeffs from h.lookup.
func (h *huffmanTable) fillShortCoeffs() {
	for i, e := range &h.lookup {
		if length, size := int(e>>8), int(e&15); size > 0 && length+size <= huffmanLookupBits {
			afterCode := bitReader{bitBuffer: uint64(i) << (64 - huffmanLookupBits + length)}
			h.shortCoeffs[i] = shortCoeff{int16(afterCode.readSigned(size)), uint8(e >> 4 & 15), uint8(length + size)}
		}
	}
}

// parse reads a table from b and returns its length in bytes. It returns zero if b does not start
// with a valid table.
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
		if unusedBits := huffmanLookupBits - length; unusedBits >= 0 {
			for i := range count << unusedBits {
				h.lookup[code<<unusedBits+i] = uint16(length)<<8 | uint16(h.symbols[n+i>>unusedBits])
			}
		}
		code, n = code+count, n+count
	}
	h.fillShortCoeffs()
	return 16 + n
}

// readSymbol reads a Huffman code and returns the high and low four bits of its symbol.
func (br *bitReader) readSymbol(h *huffmanTable) (high, low int) {
	if br.bufferedBits < 32 {
		br.fillBuffer()
	}
	if e := h.lookup[br.bitBuffer>>(64-huffmanLookupBits)]; e != 0 {
		br.readBits(int(e >> 8))
		return int(e >> 4 & 15), int(e & 15)
	}
	for length := huffmanLookupBits + 1; length <= 16; length++ {
		if int(br.bitBuffer>>(64-length)) < h.codeLimit[length] {
			s := h.symbols[br.readBits(length)+h.symbolOffset[length]]
			return int(s >> 4), int(s & 15)
		}
	}
	br.invalidCode = true
	return 0, 0
}
