package heif

import (
	"bytes"
	"io"
	"iter"
)

// maxAtoms bounds every list: a photo of 200 megapixels has 800 tiles.
const maxAtoms = 1 << 13

// iterateAtoms goes through the names and bodies of what ISO 14496-12 calls boxes. It ends at one that is broken.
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

// findAtom returns the body of the first atom along a path; an empty one if there is none.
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

// readPayload returns the first bytes of a body, as many as can be read.
func readPayload(r *io.SectionReader, limit int64) *fieldReader {
	b := make([]byte, min(r.Size(), limit))
	n, _ := r.ReadAt(b, 0)
	return &fieldReader{data: b[:n]}
}

// fieldReader reads a body. Behind its end all is zero, and it is short.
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

// readInt64 reads a number of n bytes, which is not negative.
func (f *fieldReader) readInt64(n int) (v int64) {
	for _, b := range f.readBytes(n) {
		v = v<<8 | int64(b)
	}
	return v & (1<<62 - 1)
}

func (f *fieldReader) readInt(n int) int { return int(f.readInt64(n)) }

// readFullBoxHeader reads how a full box begins.
func (f *fieldReader) readFullBoxHeader() (version, flags int) { return f.readInt(1), f.readInt(3) }

// remaining is what was not read yet, for the atoms in it.
func (f *fieldReader) remaining() *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(f.data), 0, int64(len(f.data)))
}

// fieldWidth is the bytes of a number that is twice as long in later versions.
func fieldWidth(baseWidth int, wide bool) int {
	if wide {
		return 2 * baseWidth
	}
	return baseWidth
}
