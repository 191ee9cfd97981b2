// Package zipstream writes zip files that every unpacker takes, those of phones and of
// Windows too, while they are sent: readable from the front, with names that each system
// can write, in UTF-8, and times of this house. Its names and its patience also serve who
// writes the files into a folder.
package zipstream

import (
	"archive/zip"
	"bufio"
	"compress/flate"
	"io"
	"time"
)

// gathered is how many bytes go out at once. Package zip takes a buffer that it is given for its own, and flushes it;
// with its own of 4 KiB each block of deflate costs several system calls.
const gathered = 256 << 10

// Writer writes one zip. It is for one caller at a time.
type Writer struct {
	zip   *zip.Writer
	small bool // the next file is worth its compression
	flat  map[bool]*flate.Writer
	top   *Folder

	line    *line
	entries int
	dropped map[int]bool // by the number of the entry
}

// New returns a Writer to w.
func New(w io.Writer) *Writer {
	z := &Writer{line: &line{w: w}, flat: map[bool]*flate.Writer{}, dropped: map[int]bool{}}
	z.zip, z.top = zip.NewWriter(bufio.NewWriterSize(z.line, gathered)), &Folder{z: z}
	z.zip.RegisterCompressor(zip.Deflate, z.compressor)
	return z
}

// Close writes the end; without it no unpacker opens the zip.
func (z *Writer) Close() error {
	if len(z.dropped) > 0 {
		return z.closeWithout()
	}
	return z.zip.Close()
}

func (z *Writer) create(h *zip.FileHeader) (io.Writer, error) {
	z.entries++
	return z.zip.CreateHeader(h)
}

// compressor packs as wished. Photos and films are compressed already, and go as they are,
// but in the form of deflate: whoever reads a zip from its front, as apps on Android do,
// does not know where a stored file ends whose length was not known before it (APPNOTE 4.4.4).
func (z *Writer) compressor(w io.Writer) (io.WriteCloser, error) {
	if f := z.flat[z.small]; f != nil {
		f.Reset(w)
		return f, nil
	}
	level := flate.NoCompression
	if z.small {
		level = flate.BestSpeed
	}
	f, err := flate.NewWriter(w, level)
	z.flat[z.small] = f
	return f, err
}

// Folder is a folder in the zip.
type Folder struct {
	z    *Writer
	path string // "" or one that ends in "/"
	Names
}

// Top is what is in no folder.
func (z *Writer) Top() *Folder { return z.top }

// maxPath bounds the path of a folder, in bytes. A Mac takes 1,024, with the name of a file
// and the place where the zip is unpacked.
const maxPath = 700

// Holds reports whether what is in a folder of that name could be unpacked, if it stood here.
func (f *Folder) Holds(name string) bool { return len(f.path)+len(name) <= maxPath }

// Path is where the folder stands in the zip.
func (f *Folder) Path() string { return f.path }

// Folder adds a folder, which may stay empty.
func (f *Folder) Folder(name string, made time.Time) (*Folder, error) {
	at := f.path + f.Free(name) + "/"
	_, err := f.z.create(header(at, made))
	return &Folder{z: f.z, path: at}, err
}

// File adds a file, whose bytes are written to what it returns until the next call. small
// says that they are text, and worth to be compressed.
func (f *Folder) File(name string, made time.Time, small bool) (io.Writer, error) {
	h := header(f.path+f.Free(name), made)
	h.Method, f.z.small = zip.Deflate, small
	return f.z.create(h)
}

// header has a time that the format knows: from 1980 to 2107.
func header(name string, made time.Time) *zip.FileHeader {
	if first := time.Date(1980, 1, 1, 0, 0, 0, 0, made.Location()); made.Before(first) {
		made = first
	} else if last := time.Date(2107, 12, 31, 0, 0, 0, 0, made.Location()); made.After(last) {
		made = last
	}
	return &zip.FileHeader{Name: name, Modified: made}
}
