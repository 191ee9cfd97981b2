package raster

import (
	"bufio"
	"bytes"
	"io"
	"math/bits"

	"golang.org/x/image/ccitt"
)

// pieceReader reads the concatenation of the pieces that next returns. A piece must stay valid
// until the following call.
type pieceReader struct {
	next    func() ([]byte, error)
	pending []byte
}

func (p *pieceReader) Read(b []byte) (int, error) {
	for len(p.pending) == 0 {
		piece, err := p.next()
		if err != nil {
			return 0, err
		}
		p.pending = piece
	}
	n := copy(b, p.pending)
	p.pending = p.pending[n:]
	return n, nil
}

// newPackBitsReader decompresses PackBits run-length encoding (TIFF 6.0, section 9).
func newPackBitsReader(r io.Reader) io.Reader {
	const noOperation = 128
	run := make([]byte, 128)
	return &pieceReader{next: func() ([]byte, error) {
		if _, err := io.ReadFull(r, run[:1]); err != nil || run[0] == noOperation {
			return nil, err
		}
		code := int(int8(run[0]))
		literals, length := 1+max(code, 0), 1+max(code, -code)
		_, err := io.ReadFull(r, run[:literals])
		for i := literals; i < length; i++ {
			run[i] = run[0]
		}
		return run[:length], err
	}}
}

// newPaddedFaxReader decompresses Group 3 data in which fill bits make each end-of-line code end
// with a byte (TIFF 6.0, section 11). Package ccitt rejects fill bits, so each row is decoded as an
// image of its own.
func newPaddedFaxReader(r io.Reader, width int) io.Reader {
	lines, row := bufio.NewScanner(r), make([]byte, ceilDiv(width, 8))
	lines.Split(splitFaxLines)
	lines.Scan() // the data starts with an end-of-line code
	return &pieceReader{next: func() ([]byte, error) {
		if !lines.Scan() {
			return nil, io.ErrUnexpectedEOF
		}
		line := []byte{0x00, 0x10} // the end-of-line code has 12 bits
		for _, b := range lines.Bytes() {
			line[len(line)-1] |= b >> 4
			line = append(line, b<<4)
		}
		_, err := io.ReadFull(ccitt.NewReader(bytes.NewReader(line), ccitt.MSB, ccitt.Group3, width, 1, &ccitt.Options{Invert: true}), row)
		return row, err
	}}
}

func splitFaxLines(data []byte, atEOF bool) (advance int, line []byte, err error) {
	for i := 1; i < len(data); i++ {
		if data[i] == 1 && data[i-1]&0x0f == 0 {
			return i + 1, data[:i], nil
		}
	}
	if atEOF && len(data) > 0 {
		return len(data), data, nil
	}
	return 0, nil, nil
}

// newUpsamplingReader converts blocks of h by v luma samples, each followed by one Cb and one Cr
// sample, to rows with three samples per pixel (TIFF 6.0, section 21).
func newUpsamplingReader(r io.Reader, width, h, v int) io.Reader {
	blocks, rows := make([]byte, ceilDiv(width, h)*(h*v+2)), make([]byte, 3*width*v)
	return &pieceReader{next: func() ([]byte, error) {
		_, err := io.ReadFull(r, blocks)
		for i := range width * v {
			x, y := i%width, i/width
			block := blocks[x/h*(h*v+2):]
			rows[3*i], rows[3*i+1], rows[3*i+2] = block[y*h+x%h], block[h*v], block[h*v+1]
		}
		return rows, err
	}}
}

// bitReverser reverses the order of the bits in each byte.
type bitReverser struct{ r io.Reader }

func (r bitReverser) Read(b []byte) (int, error) {
	n, err := r.r.Read(b)
	for i, v := range b[:n] {
		b[i] = bits.Reverse8(v)
	}
	return n, err
}
