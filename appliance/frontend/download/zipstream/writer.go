// Package zipstream writes zip archives as a stream, in a form that every extractor accepts,
// including those of phones and of Windows. An archive can be read sequentially from the start. Its
// file names are in UTF-8 and are valid on every operating system, and its timestamps are in the
// local time of the house.
//
// [NameAllocator] and [Retrier] are also useful to callers that write the files to a folder
// instead.
package zipstream

import (
	"archive/zip"
	"bufio"
	"compress/flate"
	"io"
	"time"
)

// outputBufferSize is the number of bytes that are written to the output at once. If archive/zip is
// given a bufio.Writer, it uses and flushes that writer instead of creating its own. Its own buffer
// has only 4 KiB, with which each deflate block costs several system calls.
const outputBufferSize = 256 << 10

// Writer writes one zip archive. It is not safe for concurrent use.
type Writer struct {
	zip                 *zip.Writer
	compressCurrentFile bool // whether the current file is worth compressing
	deflaters           map[bool]*flate.Writer
	rootFolder          *Folder

	output           *countingWriter
	entryCount       int
	discardedEntries map[int]bool // indexed by entry number
}

// New returns a Writer that writes an archive to w.
func New(w io.Writer) *Writer {
	z := &Writer{output: &countingWriter{w: w}, deflaters: map[bool]*flate.Writer{}, discardedEntries: map[int]bool{}}
	z.zip, z.rootFolder = zip.NewWriter(bufio.NewWriterSize(z.output, outputBufferSize)), &Folder{archive: z}
	z.zip.RegisterCompressor(zip.Deflate, z.selectCompressor)
	return z
}

// Close writes the central directory. No extractor can open the archive without it.
func (writer *Writer) Close() error {
	if len(writer.discardedEntries) > 0 {
		return writer.closeOmittingDiscarded()
	}
	return writer.zip.Close()
}

func (writer *Writer) createEntry(h *zip.FileHeader) (io.Writer, error) {
	writer.entryCount++
	return writer.zip.CreateHeader(h)
}

// selectCompressor returns the deflate writer for the current file.
//
// Photos and videos are already compressed, so they are written as uncompressed deflate blocks. The
// zip method "store" is not used for them, because a sequential reader, such as an Android app,
// cannot find the end of a stored file whose length was not known in advance (APPNOTE 4.4.4).
func (writer *Writer) selectCompressor(w io.Writer) (io.WriteCloser, error) {
	if f := writer.deflaters[writer.compressCurrentFile]; f != nil {
		f.Reset(w)
		return f, nil
	}
	level := flate.NoCompression
	if writer.compressCurrentFile {
		level = flate.BestSpeed
	}
	f, err := flate.NewWriter(w, level)
	writer.deflaters[writer.compressCurrentFile] = f
	return f, err
}

// Folder is a folder in the archive.
type Folder struct {
	archive *Writer
	path    string // empty, or ends in "/"
	NameAllocator
}

// Root returns the top level of the archive.
func (writer *Writer) Root() *Folder { return writer.rootFolder }

// maxFolderPathBytes is the maximum length of a folder path, in bytes. macOS allows 1,024 bytes,
// which must also cover the file name and the directory into which the archive is extracted.
const maxFolderPathBytes = 700

// CanAddFolder reports whether a subfolder with the given name would have a path that is short
// enough for its contents to be extracted.
func (f *Folder) CanAddFolder(name string) bool { return len(f.path)+len(name) <= maxFolderPathBytes }

// Path returns the path of the folder in the archive.
func (f *Folder) Path() string { return f.path }

// CreateFolder adds a subfolder, which may remain empty.
func (f *Folder) CreateFolder(name string, modTime time.Time) (*Folder, error) {
	folderPath := f.path + f.Allocate(name) + "/"
	_, err := f.archive.createEntry(newFileHeader(folderPath, modTime))
	return &Folder{archive: f.archive, path: folderPath}, err
}

// CreateFile adds a file and returns the writer for its content. The writer is valid until the next
// entry is added. compress says that the content is text and is worth compressing.
func (f *Folder) CreateFile(name string, modTime time.Time, compress bool) (io.Writer, error) {
	h := newFileHeader(f.path+f.Allocate(name), modTime)
	h.Method, f.archive.compressCurrentFile = zip.Deflate, compress
	return f.archive.createEntry(h)
}

// newFileHeader returns the header of an entry. It clamps modTime to the range that the zip format
// supports, 1980 to 2107.
func newFileHeader(name string, modTime time.Time) *zip.FileHeader {
	if first := time.Date(1980, 1, 1, 0, 0, 0, 0, modTime.Location()); modTime.Before(first) {
		modTime = first
	} else if last := time.Date(2107, 12, 31, 0, 0, 0, 0, modTime.Location()); modTime.After(last) {
		modTime = last
	}
	return &zip.FileHeader{Name: name, Modified: modTime}
}
