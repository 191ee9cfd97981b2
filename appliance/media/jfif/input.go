package jfif

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
)

// input is the bytes of a JPEG, and within a scan its bits. At a marker the bits go on as zeros;
// where the bytes end, the picture does.
type input struct {
	r      *bufio.Reader
	marker byte   // the one that the bits ran into; zero for none yet
	word   uint64 // the next bits, from the top
	count  int    // how many
	zeros  int    // how many were made up
	bad    bool   // a code was in no table
}

// next returns the next byte of a scan; zero once a marker is reached.
func (in *input) next() byte {
	for in.marker == 0 {
		b, err := in.r.ReadByte()
		if err == nil && b != 0xff {
			return b
		}
		for err == nil && b == 0xff {
			b, err = in.r.ReadByte()
		}
		if err != nil {
			b = markEnd
		}
		if in.marker = b; b == 0 {
			return 0xff
		}
	}
	in.zeros += 8
	return 0
}

// nextMarker skips to behind the next marker.
func (in *input) nextMarker() byte {
	for in.marker == 0 {
		in.next()
	}
	m := in.marker
	*in = input{r: in.r}
	return m
}

func (in *input) segment() ([]byte, error) {
	var length uint16
	if err := binary.Read(in.r, binary.BigEndian, &length); err != nil || length < 2 {
		return nil, fmt.Errorf("%w: length of a segment", ErrBroken)
	}
	b := make([]byte, length-2)
	if _, err := io.ReadFull(in.r, b); err != nil {
		return nil, fmt.Errorf("%w: %v", ErrBroken, err)
	}
	return b, nil
}

// broken reports whether bits were used that the file does not have, or that mean nothing.
func (in *input) broken() bool { return in.bad || in.zeros > in.count }

func (in *input) fill() {
	for ; in.count <= 56; in.count += 8 {
		in.word |= uint64(in.next()) << (uint(56-in.count) & 63)
	}
}

// take reads up to 16 bits that are there. After a symbol, they are.
func (in *input) take(n int) int {
	v := in.word >> 32 >> (uint(32-n) & 63)
	in.word <<= uint(n) & 63
	in.count -= n
	return int(v)
}

func (in *input) bit() bool {
	if in.count == 0 {
		in.fill()
	}
	return in.take(1) == 1
}

// signed reads the value that follows a symbol (F.2.2.1).
func (in *input) signed(n int) int {
	v := in.take(n)
	return v + (v-1<<(n&15)>>1)>>31&(1-1<<(n&15))
}

const shortBits = 10

// huffman is a table of codes (annex C). Zero has none.
type huffman struct {
	short   [1 << shortBits]uint16 // by the next bits: the length of the code and, below, its symbol
	end     [17]int                // by length: the first code that is longer
	toIndex [17]int                // and what leads from a code to its symbol
	symbols []byte
}

// parse returns how many bytes the table has, zero if they are none.
func (h *huffman) parse(b []byte) int {
	if *h = (huffman{}); len(b) < 16 {
		return 0
	}
	h.symbols = b[16:]
	code, n := 0, 0
	for length := 1; length <= 16; length, code = length+1, code<<1 {
		count := int(b[length-1])
		if code+count > 1<<length || n+count > len(h.symbols) {
			return 0
		}
		h.end[length], h.toIndex[length] = code+count, n-code
		if spare := shortBits - length; spare >= 0 {
			for i := range count << spare {
				h.short[code<<spare+i] = uint16(length)<<8 | uint16(h.symbols[n+i>>spare])
			}
		}
		code, n = code+count, n+count
	}
	return 16 + n
}

// symbol reads a code, and returns the two halves of its symbol.
func (in *input) symbol(h *huffman) (high, low int) {
	if in.count < 32 {
		in.fill()
	}
	if e := h.short[in.word>>(64-shortBits)]; e != 0 {
		in.take(int(e >> 8))
		return int(e >> 4 & 15), int(e & 15)
	}
	for length := shortBits + 1; length <= 16; length++ {
		if int(in.word>>(64-length)) < h.end[length] {
			s := h.symbols[in.take(length)+h.toIndex[length]]
			return int(s >> 4), int(s & 15)
		}
	}
	in.bad = true
	return 0, 0
}
