package heif

import (
	"bytes"
	"io"
	"iter"
)

// maxAtoms limits the length of every list of atoms, items or tiles in a HEIF file. For comparison,
// a 200-megapixel photo has 800 tiles.
const maxAtoms = 1 << 13

// iterateAtoms iterates over the types and payloads of the atoms in r, which ISO 14496-12 calls
// boxes. It stops at the first malformed atom.
func iterateAtoms(r *io.SectionReader) iter.Seq2[string, *io.SectionReader] {
	return func(yield func(string, *io.SectionReader) bool) {
		for at, i := int64(0), 0; i < maxAtoms; i++ {
			var head [16]byte
			n, _ := r.ReadAt(head[:], at)
			f := &fieldReader{data: head[:n]}
			size, name := f.readInt64(4), string(f.readBytes(4))
			switch size {
			case 0:
				size = r.Size() - at
			case 1:
				size = f.readInt64(8)
			}
			headerLen := int64(n - len(f.data))
			if f.truncated || size < headerLen || size > r.Size()-at || !yield(name, io.NewSectionReader(r, at+headerLen, size-headerLen)) {
				return
			}
			at += size
		}
	}
}

// findAtom follows a path of nested atom types and returns the payload of the first match. It
// returns an empty reader if there is none.
func findAtom(r *io.SectionReader, path ...string) *io.SectionReader {
	if len(path) == 0 {
		return r
	}
	for name, body := range iterateAtoms(r) {
		if name == path[0] {
			return findAtom(body, path[1:]...)
		}
	}
	return io.NewSectionReader(r, 0, 0)
}

// readPayload reads up to limit bytes of a payload and returns a reader for their fields. A read
// error shortens the data.
func readPayload(r *io.SectionReader, limit int64) *fieldReader {
	b := make([]byte, min(r.Size(), limit))
	n, _ := r.ReadAt(b, 0)
	return &fieldReader{data: b[:n]}
}

// fieldReader reads big-endian fields from an atom payload. A read past the end returns zero and
// sets truncated.
type fieldReader struct {
	data      []byte
	truncated bool
}

func (f *fieldReader) readBytes(n int) (b []byte) {
	if n < 0 || n > len(f.data) {
		f.data, f.truncated = nil, true
		return nil
	}
	b, f.data = f.data[:n], f.data[n:]
	return b
}

// readInt64 reads a big-endian integer of n bytes. It clears the top two bits, so the result is
// never negative.
func (f *fieldReader) readInt64(n int) (v int64) {
	for _, b := range f.readBytes(n) {
		v = v<<8 | int64(b)
	}
	return v & (1<<62 - 1)
}

func (f *fieldReader) readInt(n int) int { return int(f.readInt64(n)) }

// readFullBoxHeader reads the version and flags with which a FullBox, a versioned atom in ISO
// 14496-12, begins.
func (f *fieldReader) readFullBoxHeader() (version, flags int) { return f.readInt(1), f.readInt(3) }

// remaining returns a reader for the unread bytes, for parsing nested atoms.
func (f *fieldReader) remaining() *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(f.data), 0, int64(len(f.data)))
}

// fieldWidth returns the size in bytes of a field that is twice as wide in later versions of an
// atom (an ISO 14496-12 box). The size is baseWidth, or twice that if wide is set.
func fieldWidth(baseWidth int, wide bool) int {
	if wide {
		return 2 * baseWidth
	}
	return baseWidth
}
