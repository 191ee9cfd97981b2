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

// outputBufferSize is how many bytes go out at once. Package zip takes a buffer that it is given for its own, and flushes it;
// with its own of 4 KiB each block of deflate costs several system calls.
const outputBufferSize = 256 << 10

// Writer writes one zip. It is for one caller at a time.
type Writer struct {
	zip       *zip.Writer
	compress  bool // the next file is worth its compression
	deflaters map[bool]*flate.Writer
	root      *Folder

	output     *countingWriter
	entryCount int
	discarded  map[int]bool // by the number of the entry
}

// New returns a Writer to w.
func New(w io.Writer) *Writer {
	z := &Writer{output: &countingWriter{w: w}, deflaters: map[bool]*flate.Writer{}, discarded: map[int]bool{}}
	z.zip, z.root = zip.NewWriter(bufio.NewWriterSize(z.output, outputBufferSize)), &Folder{z: z}
	z.zip.RegisterCompressor(zip.Deflate, z.selectCompressor)
	return z
}

// Close writes the end; without it no unpacker opens the zip.
func (z *Writer) Close() error {
	if len(z.discarded) > 0 {
		return z.closeOmittingDiscarded()
	}
	return z.zip.Close()
}

func (z *Writer) createEntry(h *zip.FileHeader) (io.Writer, error) {
	z.entryCount++
	return z.zip.CreateHeader(h)
}

// selectCompressor packs as wished. Photos and films are compressed already, and go as they are,
// but in the form of deflate: whoever reads a zip from its front, as apps on Android do,
// does not know where a stored file ends whose length was not known before it (APPNOTE 4.4.4).
func (z *Writer) selectCompressor(w io.Writer) (io.WriteCloser, error) {
	if f := z.deflaters[z.compress]; f != nil {
		f.Reset(w)
		return f, nil
	}
	level := flate.NoCompression
	if z.compress {
		level = flate.BestSpeed
	}
	f, err := flate.NewWriter(w, level)
	z.deflaters[z.compress] = f
	return f, err
}

// Folder is a folder in the zip.
type Folder struct {
	z    *Writer
	path string // "" or one that ends in "/"
	NameAllocator
}

// Root is what is in no folder.
func (z *Writer) Root() *Folder { return z.root }

// maxFolderPathBytes bounds the path of a folder, in bytes. A Mac takes 1,024, with the name of a file
// and the place where the zip is unpacked.
const maxFolderPathBytes = 700

// CanAddFolder reports whether what is in a folder of that name could be unpacked, if it stood here.
func (f *Folder) CanAddFolder(name string) bool { return len(f.path)+len(name) <= maxFolderPathBytes }

// Path is where the folder stands in the zip.
func (f *Folder) Path() string { return f.path }

// CreateFolder adds a folder, which may stay empty.
func (f *Folder) CreateFolder(name string, modTime time.Time) (*Folder, error) {
	folderPath := f.path + f.Allocate(name) + "/"
	_, err := f.z.createEntry(newFileHeader(folderPath, modTime))
	return &Folder{z: f.z, path: folderPath}, err
}

// CreateFile adds a file, whose bytes are written to what it returns until the next call. small
// says that they are text, and worth to be compressed.
func (f *Folder) CreateFile(name string, modTime time.Time, compress bool) (io.Writer, error) {
	h := newFileHeader(f.path+f.Allocate(name), modTime)
	h.Method, f.z.compress = zip.Deflate, compress
	return f.z.createEntry(h)
}

// newFileHeader has a time that the format knows: from 1980 to 2107.
func newFileHeader(name string, modTime time.Time) *zip.FileHeader {
	if first := time.Date(1980, 1, 1, 0, 0, 0, 0, modTime.Location()); modTime.Before(first) {
		modTime = first
	} else if last := time.Date(2107, 12, 31, 0, 0, 0, 0, modTime.Location()); modTime.After(last) {
		modTime = last
	}
	return &zip.FileHeader{Name: name, Modified: modTime}
}
