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
	// ErrArchive: an archive that is no zip can only be read from its beginning.
	ErrArchive = errors.New("an archive that is no zip")
	// ErrBroken: a zip lacks its end, or its bytes are not those that were packed.
	ErrBroken = errors.New("a damaged zip")
	// ErrNested: a zip lies in a zip.
	ErrNested = errors.New("a zip in a zip")
	// ErrLocked: it has a password.
	ErrLocked = errors.New("locked by a password")
	// ErrMethod: it is packed otherwise than by deflate.
	ErrMethod = errors.New("packed in an unknown way")
	// ErrCrowded: the list of a zip would not fit into the memory of a small box.
	ErrCrowded = errors.New("too many files in one zip")
	// ErrChanged: a file has another length than when it was listed.
	ErrChanged = errors.New("changed meanwhile")
	// ErrDeep: folders lie deeper than people put them: a damaged disk may have a circle of them.
	ErrDeep = errors.New("too deep")
	// ErrLink: it is no file and no folder, and is not followed.
	ErrLink = errors.New("a link")
	// ErrPrograms: a folder in which programs keep pictures of their own.
	ErrPrograms = errors.New("a folder of programs")
)

const maxDepth = 100

// File is one file of a source, or of a zip in it.
type File struct {
	// Path is for people, in UTF-8; a zip stands in it like a folder.
	Path string
	// Size is in bytes, unpacked.
	Size    int64
	ModTime time.Time

	at     string // the name in the source: its own, or the zip's
	packed packed // zero outside of zips
}

// Name returns the last name of its path.
func (f File) Name() string { return path.Base(f.Path) }

// Zip returns the name in the source of the zip that has the file; empty when it lies in none.
func (f File) Zip() string {
	if f.packed.inner == 0 {
		return ""
	}
	return f.at
}

// Folder returns its folder, within the zip if it lies in one: the parts of an export have the same.
func (f File) Folder() string { return path.Dir(f.Path[f.packed.inner:]) }

// Visitor is shown a pile.
type Visitor struct {
	// File is shown each file, with a way to open it that holds until it returns. Its error ends the walk.
	File func(f File, open func() (*Reader, error)) error
	// Miss is told what is passed over, and why. Its error ends the walk.
	Miss func(path string, why error) error
}

// Walk shows the files at and below some names of a source, "." for all. What computers
// leave for themselves is passed over in silence.
func Walk(ctx context.Context, src Source, names []string, v Visitor) error {
	w := walker{src, v}
	for _, name := range names {
		shown := readable(path.Base(name))
		info, err := stat(src, name)
		if err != nil {
			err = v.Miss(shown, err)
		} else {
			err = w.entry(ctx, name, shown, fs.FileInfoToDirEntry(info))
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

func (w walker) entry(ctx context.Context, at, shown string, e fs.DirEntry) error {
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case e.IsDir():
		return w.folder(ctx, at, shown)
	case !e.Type().IsRegular():
		return w.Miss(shown, ErrLink)
	case isOtherArchive(shown):
		return w.Miss(shown, ErrArchive)
	}
	info, err := e.Info()
	if err != nil {
		return w.Miss(shown, err)
	}
	f := File{Path: shown, Size: info.Size(), ModTime: info.ModTime(), at: at}
	if IsZip(shown) {
		return w.zip(ctx, f)
	}
	return w.File(f, func() (*Reader, error) { return Open(w.src, f) })
}

func (w walker) folder(ctx context.Context, at, shown string) error {
	if strings.Count(shown, "/") > maxDepth {
		return w.Miss(shown, ErrDeep)
	}
	entries, err := w.src.ReadDir(at)
	if err != nil { // some may have been read
		if err := w.Miss(shown, err); err != nil {
			return err
		}
	}
	for _, e := range entries {
		below := path.Join(shown, readable(e.Name()))
		switch {
		case filetype.Leftover(e.Name()):
			continue
		case e.IsDir() && ofPrograms(below):
			err = w.Miss(below, ErrPrograms)
		default:
			err = w.entry(ctx, path.Join(at, e.Name()), below, e)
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
func IsArchive(name string) bool { return IsZip(name) || isOtherArchive(name) }

func isOtherArchive(name string) bool {
	name = strings.ToLower(name)
	return slices.Contains([]string{".tgz", ".tbz", ".tar", ".7z", ".rar"}, path.Ext(name)) || path.Ext(strings.TrimSuffix(name, path.Ext(name))) == ".tar"
}

// ofPrograms tells the folders of an old computer's disk that have thousands of icons and small copies.
func ofPrograms(folder string) bool {
	above, name := path.Split(strings.ToLower(folder))
	switch name {
	case "appdata", "program files", "program files (x86)", "programdata", ".cache", "node_modules":
		return true
	case "windows":
		return above == ""
	case "resources", "thumbnails", "previews", "private":
		return strings.HasSuffix(above, ".photoslibrary/") || strings.HasSuffix(above, "iphoto library/")
	}
	return strings.HasSuffix(name, ".app") || strings.HasSuffix(name, ".lrdata")
}

// readable is a name of a disk in UTF-8.
func readable(name string) string {
	if utf8.ValidString(name) {
		return name
	}
	line := []byte(name + "\n") // so that its last letter is not taken for a cut one
	return strings.TrimSuffix(charset.Of(line).Read(line), "\n")
}

// randomAccess is an open file of a source.
type randomAccess interface {
	io.ReaderAt
	fs.File
}

func openAt(src Source, name string) (randomAccess, error) {
	f, err := src.Open(name)
	if err != nil {
		return nil, err
	}
	r, ok := f.(randomAccess)
	if !ok {
		return nil, errors.Join(errors.ErrUnsupported, f.Close())
	}
	return r, nil
}
