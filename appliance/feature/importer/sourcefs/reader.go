package sourcefs

import (
	"bufio"
	"compress/flate"
	"errors"
	"hash/crc32"
	"io"
	"math"
)

// ErrFar says that ReadAt would have had to unpack more than Reader.Reach.
var ErrFar = errors.New("too far into a packed file")

// Reader reads one File. It is for one caller at a time.
type Reader struct {
	// Reach is how many bytes ReadAt may unpack in all.
	Reach int64

	raw    *io.SectionReader
	file   File
	closer io.Closer // nil: the walk closes it
	err    error

	stream io.Reader // unpacks
	window []byte    // the bytes before at
	at     int64
}

// window is how many bytes of a packed file are unpacked at once, and at least stay for going back.
const window = 64 << 10

// Open opens a file that Walk has shown of the source.
func Open(src Source, f File) (*Reader, error) {
	r, err := openAt(src, f.at)
	if err != nil {
		return nil, err
	}
	if info, err := r.Stat(); err != nil || f.Zip() == "" && info.Size() != f.Size {
		return nil, errors.Join(ErrChanged, err, r.Close())
	}
	return newReader(r, f, r), nil
}

func newReader(r io.ReaderAt, f File, c io.Closer) *Reader {
	raw := io.NewSectionReader(r, 0, f.Size)
	if f.Zip() != "" {
		raw = io.NewSectionReader(r, f.packed.offset, f.packed.size)
	}
	return &Reader{Reach: math.MaxInt64, raw: raw, file: f, closer: c}
}

// Close closes the file.
func (r *Reader) Close() error {
	if r.closer == nil {
		return nil
	}
	return r.closer.Close()
}

// Err returns the first error of reading; the end is none. It tells a bad source from a bad destination.
func (r *Reader) Err() error { return r.err }

func (r *Reader) note(err error) error {
	if _, corrupt := errors.AsType[flate.CorruptInputError](err); corrupt || err == io.ErrUnexpectedEOF {
		err = ErrChanged
		if r.file.Zip() != "" {
			err = ErrBroken
		}
	}
	if r.err == nil && err != io.EOF {
		r.err = err
	}
	return err
}

func (r *Reader) unpacked() io.Reader {
	raw := io.NewSectionReader(r.raw, 0, r.raw.Size())
	if !r.file.packed.deflated {
		return raw
	}
	return flate.NewReader(bufio.NewReaderSize(raw, 32<<10))
}

// Whole returns all bytes from the first on. Bytes that are not those that were packed end with an
// error in place of the last of them: who counts bytes never has them all.
func (r *Reader) Whole() io.Reader { return &whole{r: r, from: r.unpacked(), left: r.file.Size} }

type whole struct {
	r    *Reader
	from io.Reader
	left int64
	sum  uint32
	err  error
}

func (w *whole) Read(b []byte) (n int, err error) {
	switch {
	case w.err != nil:
		return 0, w.err
	case w.left == 0:
		return 0, io.EOF
	}
	n, err = w.from.Read(b[:min(int64(len(b)), w.left)])
	w.left -= int64(n)
	if w.r.file.Zip() != "" {
		if w.sum = crc32.Update(w.sum, crc32.IEEETable, b[:n]); w.left == 0 && w.sum != w.r.file.packed.sum {
			n, err = 0, ErrBroken
		}
	}
	if err == io.EOF && w.left > 0 {
		err = io.ErrUnexpectedEOF
	}
	w.err = w.r.note(err)
	return n, w.err
}

// ReadAt reads at an offset. In a packed file all before it is unpacked, and going far back begins anew.
func (r *Reader) ReadAt(b []byte, off int64) (n int, err error) {
	if !r.file.packed.deflated || off < 0 {
		n, err = r.raw.ReadAt(b, off)
		return n, r.note(err)
	}
	for n < len(b) {
		at := off + int64(n)
		if at >= r.file.Size {
			return n, io.EOF
		}
		if err := r.slideTo(at); err != nil {
			return n, r.note(err)
		}
		n += copy(b[n:], r.window[int64(len(r.window))-(r.at-at):])
	}
	return n, nil
}

// slideTo moves the window until it has the byte at an offset.
func (r *Reader) slideTo(off int64) error {
	if r.stream == nil || off < r.at-int64(len(r.window)) {
		r.stream, r.at, r.window = r.unpacked(), 0, make([]byte, 0, min(2*window, r.file.Size))
	}
	if off-r.at >= r.Reach {
		return ErrFar
	}
	for r.at <= off {
		kept := copy(r.window, r.window[max(0, len(r.window)-window):])
		more := int(min(window, r.file.Size-r.at))
		n, err := io.ReadFull(r.stream, r.window[kept:kept+more])
		r.window, r.at, r.Reach = r.window[:kept+n], r.at+int64(n), r.Reach-int64(n)
		if err == io.EOF {
			return io.ErrUnexpectedEOF
		}
		if err != nil {
			return err
		}
	}
	return nil
}
