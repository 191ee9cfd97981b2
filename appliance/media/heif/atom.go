package heif

import (
	"bytes"
	"io"
	"iter"
)

// maxAtoms bounds every list: a photo of 200 megapixels has 800 tiles.
const maxAtoms = 1 << 13

// atoms goes through the names and bodies of what ISO 14496-12 calls boxes. It ends at one that is broken.
func atoms(r *io.SectionReader) iter.Seq2[string, *io.SectionReader] {
	return func(yield func(string, *io.SectionReader) bool) {
		for at, i := int64(0), 0; i < maxAtoms; i++ {
			var head [16]byte
			n, _ := r.ReadAt(head[:], at)
			f := &fields{b: head[:n]}
			size, name := f.large(4), string(f.take(4))
			switch size {
			case 0:
				size = r.Size() - at
			case 1:
				size = f.large(8)
			}
			skip := int64(n - len(f.b))
			if f.short || size < skip || size > r.Size()-at || !yield(name, io.NewSectionReader(r, at+skip, size-skip)) {
				return
			}
			at += size
		}
	}
}

// find returns the body of the first atom along a path; an empty one if there is none.
func find(r *io.SectionReader, path ...string) *io.SectionReader {
	if len(path) == 0 {
		return r
	}
	for name, body := range atoms(r) {
		if name == path[0] {
			return find(body, path[1:]...)
		}
	}
	return io.NewSectionReader(r, 0, 0)
}

// read returns the first bytes of a body, as many as can be read.
func read(r *io.SectionReader, limit int64) *fields {
	b := make([]byte, min(r.Size(), limit))
	n, _ := r.ReadAt(b, 0)
	return &fields{b: b[:n]}
}

// fields reads a body. Behind its end all is zero, and it is short.
type fields struct {
	b     []byte
	short bool
}

func (f *fields) take(n int) (b []byte) {
	if n < 0 || n > len(f.b) {
		f.b, f.short = nil, true
		return nil
	}
	b, f.b = f.b[:n], f.b[n:]
	return b
}

// large reads a number of n bytes, which is not negative.
func (f *fields) large(n int) (v int64) {
	for _, b := range f.take(n) {
		v = v<<8 | int64(b)
	}
	return v & (1<<62 - 1)
}

func (f *fields) number(n int) int { return int(f.large(n)) }

// full reads how a full box begins.
func (f *fields) full() (version, flags int) { return f.number(1), f.number(3) }

// rest is what was not read yet, for the atoms in it.
func (f *fields) rest() *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(f.b), 0, int64(len(f.b)))
}

// width is the bytes of a number that is twice as long in later versions.
func width(short int, long bool) int {
	if long {
		return 2 * short
	}
	return short
}
