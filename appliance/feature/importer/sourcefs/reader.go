package sourcefs

import (
	"bufio"
	"compress/flate"
	"errors"
	"hash/crc32"
	"io"
	"math"
)

// ErrDecompressLimit says that ReadAt would have had to unpack more than Reader.DecompressLimit.
var ErrDecompressLimit = errors.New("too far into a packed file")

// Reader reads one File. It is for one caller at a time.
type Reader struct {
	// DecompressLimit is how many bytes ReadAt may unpack in all.
	DecompressLimit int64

	raw    *io.SectionReader
	file   File
	closer io.Closer // nil: the walk closes it
	err    error

	decompressor io.Reader // unpacks
	window       []byte    // the bytes before at
	streamOffset int64
}

// windowSize is how many bytes of a packed file are unpacked at once, and at least stay for going back.
const windowSize = 64 << 10

// Open opens a file that Walk has shown of the source.
func Open(src Source, f File) (*Reader, error) {
	r, err := openRandomAccess(src, f.sourceName)
	if err != nil {
		return nil, err
	}
	if info, err := r.Stat(); err != nil || f.ZipPath() == "" && info.Size() != f.Size {
		return nil, errors.Join(ErrFileChanged, err, r.Close())
	}
	return newReader(r, f, r), nil
}

func newReader(r io.ReaderAt, f File, c io.Closer) *Reader {
	raw := io.NewSectionReader(r, 0, f.Size)
	if f.ZipPath() != "" {
		raw = io.NewSectionReader(r, f.zipEntry.offset, f.zipEntry.compressedSize)
	}
	return &Reader{DecompressLimit: math.MaxInt64, raw: raw, file: f, closer: c}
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

func (r *Reader) recordError(err error) error {
	if _, corrupt := errors.AsType[flate.CorruptInputError](err); corrupt || err == io.ErrUnexpectedEOF {
		err = ErrFileChanged
		if r.file.ZipPath() != "" {
			err = ErrCorruptZip
		}
	}
	if r.err == nil && err != io.EOF {
		r.err = err
	}
	return err
}

func (r *Reader) newDecompressor() io.Reader {
	raw := io.NewSectionReader(r.raw, 0, r.raw.Size())
	if !r.file.zipEntry.deflated {
		return raw
	}
	return flate.NewReader(bufio.NewReaderSize(raw, 32<<10))
}

// FullContent returns all bytes from the first on. Bytes that are not those that were packed end with an
// error in place of the last of them: who counts bytes never has them all.
func (r *Reader) FullContent() io.Reader {
	return &verifyingReader{owner: r, src: r.newDecompressor(), remaining: r.file.Size}
}

type verifyingReader struct {
	owner     *Reader
	src       io.Reader
	remaining int64
	crc       uint32
	err       error
}

func (w *verifyingReader) Read(b []byte) (n int, err error) {
	switch {
	case w.err != nil:
		return 0, w.err
	case w.remaining == 0:
		return 0, io.EOF
	}
	n, err = w.src.Read(b[:min(int64(len(b)), w.remaining)])
	w.remaining -= int64(n)
	if w.owner.file.ZipPath() != "" {
		if w.crc = crc32.Update(w.crc, crc32.IEEETable, b[:n]); w.remaining == 0 && w.crc != w.owner.file.zipEntry.crc {
			n, err = 0, ErrCorruptZip
		}
	}
	if err == io.EOF && w.remaining > 0 {
		err = io.ErrUnexpectedEOF
	}
	w.err = w.owner.recordError(err)
	return n, w.err
}

// ReadAt reads at an offset. In a packed file all before it is unpacked, and going far back begins anew.
func (r *Reader) ReadAt(b []byte, off int64) (n int, err error) {
	if !r.file.zipEntry.deflated || off < 0 {
		n, err = r.raw.ReadAt(b, off)
		return n, r.recordError(err)
	}
	for n < len(b) {
		at := off + int64(n)
		if at >= r.file.Size {
			return n, io.EOF
		}
		if err := r.slideWindowTo(at); err != nil {
			return n, r.recordError(err)
		}
		n += copy(b[n:], r.window[int64(len(r.window))-(r.streamOffset-at):])
	}
	return n, nil
}

// slideWindowTo moves the window until it has the byte at an offset.
func (r *Reader) slideWindowTo(off int64) error {
	if r.decompressor == nil || off < r.streamOffset-int64(len(r.window)) {
		r.decompressor, r.streamOffset, r.window = r.newDecompressor(), 0, make([]byte, 0, min(2*windowSize, r.file.Size))
	}
	if off-r.streamOffset >= r.DecompressLimit {
		return ErrDecompressLimit
	}
	for r.streamOffset <= off {
		retained := copy(r.window, r.window[max(0, len(r.window)-windowSize):])
		more := int(min(windowSize, r.file.Size-r.streamOffset))
		n, err := io.ReadFull(r.decompressor, r.window[retained:retained+more])
		r.window, r.streamOffset, r.DecompressLimit = r.window[:retained+n], r.streamOffset+int64(n), r.DecompressLimit-int64(n)
		if err == io.EOF {
			return io.ErrUnexpectedEOF
		}
		if err != nil {
			return err
		}
	}
	return nil
}
