// Package sourcefs goes through what somebody brings: folders, and the zips in them, which
// are read where they lie. It names what it cannot read, and goes on.
package sourcefs

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"redhen/appliance/media/filetype"
	"redhen/provision/text/charset"
)

// Source has files. Unlike in an fs.FS its names may be in any coding. Its files are io.ReaderAt.
type Source interface {
	ReadDir(name string) ([]fs.DirEntry, error)
	Open(name string) (fs.File, error)
}

// Why something is not read. Other errors are those of the Source.
var (
	// ErrUnsupportedArchive: an archive that is no zip can only be read from its beginning.
	ErrUnsupportedArchive = errors.New("an archive that is no zip")
	// ErrCorruptZip: a zip lacks its end, or its bytes are not those that were packed.
	ErrCorruptZip = errors.New("a damaged zip")
	// ErrNestedArchive: a zip lies in a zip.
	ErrNestedArchive = errors.New("a zip in a zip")
	// ErrEncrypted: it has a password.
	ErrEncrypted = errors.New("locked by a password")
	// ErrUnsupportedCompression: it is packed otherwise than by deflate.
	ErrUnsupportedCompression = errors.New("packed in an unknown way")
	// ErrTooManyZipEntries: the list of a zip would not fit into the memory of a small box.
	ErrTooManyZipEntries = errors.New("too many files in one zip")
	// ErrFileChanged: a file has another length than when it was listed.
	ErrFileChanged = errors.New("changed meanwhile")
	// ErrTooDeep: folders lie deeper than people put them: a damaged disk may have a circle of them.
	ErrTooDeep = errors.New("too deep")
	// ErrNotRegularFile: it is no file and no folder, and is not followed.
	ErrNotRegularFile = errors.New("a link")
	// ErrApplicationFolder: a folder in which programs keep pictures of their own.
	ErrApplicationFolder = errors.New("a folder of programs")
)

const maxFolderDepth = 100

// File is one file of a source, or of a zip in it.
type File struct {
	// Path is for people, in UTF-8; a zip stands in it like a folder.
	Path string
	// Size is in bytes, unpacked.
	Size    int64
	ModTime time.Time

	sourceName string      // the name in the source: its own, or the zip's
	zipEntry   zipLocation // zero outside of zips
}

// Name returns the last name of its path.
func (f File) Name() string { return path.Base(f.Path) }

// ZipPath returns the name in the source of the zip that has the file; empty when it lies in none.
func (f File) ZipPath() string {
	if f.zipEntry.nameStart == 0 {
		return ""
	}
	return f.sourceName
}

// Folder returns its folder, within the zip if it lies in one: the parts of an export have the same.
func (f File) Folder() string { return path.Dir(f.Path[f.zipEntry.nameStart:]) }

// Visitor is shown a pile.
type Visitor struct {
	// OnFile is shown each file, with a way to open it that holds until it returns. Its error ends the walk.
	OnFile func(f File, open func() (*Reader, error)) error
	// OnSkip is told what is passed over, and why. Its error ends the walk.
	OnSkip func(path string, reason error) error
}

// Walk shows the files at and below some names of a source, "." for all. What computers
// leave for themselves is passed over in silence.
func Walk(ctx context.Context, src Source, names []string, v Visitor) error {
	w := walker{src, v}
	for _, name := range names {
		displayPath := nameToUTF8(path.Base(name))
		info, err := stat(src, name)
		if err != nil {
			err = v.OnSkip(displayPath, err)
		} else {
			err = w.walkEntry(ctx, name, displayPath, fs.FileInfoToDirEntry(info))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func stat(src Source, name string) (fs.FileInfo, error) {
	f, err := src.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return f.Stat()
}

type walker struct {
	src Source
	Visitor
}

func (w walker) walkEntry(ctx context.Context, sourceName, displayPath string, e fs.DirEntry) error {
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case e.IsDir():
		return w.walkFolder(ctx, sourceName, displayPath)
	case !e.Type().IsRegular():
		return w.OnSkip(displayPath, ErrNotRegularFile)
	case isNonZipArchive(displayPath):
		return w.OnSkip(displayPath, ErrUnsupportedArchive)
	}
	info, err := e.Info()
	if err != nil {
		return w.OnSkip(displayPath, err)
	}
	f := File{Path: displayPath, Size: info.Size(), ModTime: info.ModTime(), sourceName: sourceName}
	if IsZip(displayPath) {
		return w.walkZip(ctx, f)
	}
	return w.OnFile(f, func() (*Reader, error) { return Open(w.src, f) })
}

func (w walker) walkFolder(ctx context.Context, sourceName, displayPath string) error {
	if strings.Count(displayPath, "/") > maxFolderDepth {
		return w.OnSkip(displayPath, ErrTooDeep)
	}
	entries, err := w.src.ReadDir(sourceName)
	if err != nil { // some may have been read
		if err := w.OnSkip(displayPath, err); err != nil {
			return err
		}
	}
	for _, e := range entries {
		childPath := path.Join(displayPath, nameToUTF8(e.Name()))
		switch {
		case filetype.IsSystemFile(e.Name()):
			continue
		case e.IsDir() && isApplicationFolder(childPath):
			err = w.OnSkip(childPath, ErrApplicationFolder)
		default:
			err = w.walkEntry(ctx, path.Join(sourceName, e.Name()), childPath, e)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// IsZip reports whether a name is that of a zip.
func IsZip(name string) bool { return strings.EqualFold(path.Ext(name), ".zip") }

// IsArchive reports whether a name is that of an archive, be it one that cannot be read.
func IsArchive(name string) bool { return IsZip(name) || isNonZipArchive(name) }

func isNonZipArchive(name string) bool {
	name = strings.ToLower(name)
	return slices.Contains([]string{".tgz", ".tbz", ".tar", ".7z", ".rar"}, path.Ext(name)) || path.Ext(strings.TrimSuffix(name, path.Ext(name))) == ".tar"
}

// isApplicationFolder tells the folders of an old computer's disk that have thousands of icons and small copies.
func isApplicationFolder(folder string) bool {
	parent, name := path.Split(strings.ToLower(folder))
	switch name {
	case "appdata", "program files", "program files (x86)", "programdata", ".cache", "node_modules":
		return true
	case "windows":
		return parent == ""
	case "resources", "thumbnails", "previews", "private":
		return strings.HasSuffix(parent, ".photoslibrary/") || strings.HasSuffix(parent, "iphoto library/")
	}
	return strings.HasSuffix(name, ".app") || strings.HasSuffix(name, ".lrdata")
}

// nameToUTF8 is a name of a disk in UTF-8.
func nameToUTF8(name string) string {
	if utf8.ValidString(name) {
		return name
	}
	line := []byte(name + "\n") // so that its last letter is not taken for a cut one
	return strings.TrimSuffix(charset.Detect(line).Decode(line), "\n")
}

// randomAccessFile is an open file of a source.
type randomAccessFile interface {
	io.ReaderAt
	fs.File
}

func openRandomAccess(src Source, name string) (randomAccessFile, error) {
	f, err := src.Open(name)
	if err != nil {
		return nil, err
	}
	r, ok := f.(randomAccessFile)
	if !ok {
		return nil, errors.Join(errors.ErrUnsupported, f.Close())
	}
	return r, nil
}
