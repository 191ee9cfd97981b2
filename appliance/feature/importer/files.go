package importer

import (
	"context"
	"encoding/hex"
	"errors"
	"io"
	"math"
	"strings"
	"sync"

	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/manifest"
)

// maxMargin is the room that an import leaves for everyday life, in bytes; on a small disk a tenth.
const maxMargin = 5e9

// The property by which phones mark a favourite, as package dav keeps it.
const favouriteProp, favourite = "{http://owncloud.org/ns}favorite", "\n1"

// Files is a space as a Store. It is safe for concurrent use.
type Files struct {
	fs *space.FS

	folders sync.Mutex // held while one is made: a house that is apart would make it twice

	mu       sync.Mutex // guards arriving
	arriving int64      // bytes
}

var _ Store = (*Files)(nil)

// Into returns a space as a Store.
func Into(fs *space.FS) *Files { return &Files{fs: fs} }

// Held shows all photos and films.
func (f *Files) Held(ctx context.Context, each func(Held)) error {
	return f.walk(ctx, "/", func(i space.Info) {
		id, _ := brought(i)
		if class, _ := classOf(i.Name); class != filetype.Other || id != "" {
			each(heldOf(i))
		}
	})
}

// walk shows all files below a folder.
func (f *Files) walk(ctx context.Context, dir string, each func(space.Info)) error {
	list, err := f.fs.List(ctx, dir)
	if errors.Is(err, space.ErrNotFound) {
		return nil // removed meanwhile
	}
	for _, i := range list {
		if !i.Dir {
			each(i)
		} else if err := f.walk(ctx, i.Path, each); err != nil {
			return err
		}
	}
	return err
}

func brought(i space.Info) (id ID, sum string) {
	first, sum, _ := strings.Cut(string(i.Props[Prop]), " ")
	return ID(first), sum
}

func sumOf(p manifest.Print) string { return hex.EncodeToString(p.Sum[:8]) }

// Fingerprint stands for the bytes of a file; it is zero when there is none.
func (f *Files) Fingerprint(ctx context.Context, path string) (manifest.Print, error) {
	p, err := f.fs.Fingerprint(ctx, path)
	if errors.Is(err, space.ErrNotFound) || errors.Is(err, space.ErrIsDirectory) {
		return manifest.Print{}, nil
	}
	return p, err
}

// Room is how many bytes may be brought.
func (f *Files) Room(ctx context.Context) (int64, error) {
	u, err := f.fs.Usage(ctx)
	if err != nil || !u.Known {
		return math.MaxInt64, err
	}
	return max(0, u.Available-min(maxMargin, (u.Available+u.Used)/10)), nil
}

// reserve counts a file as arriving until done is called; space.ErrFull when it does not fit beside the others.
func (f *Files) reserve(ctx context.Context, size int64) (done func(), err error) {
	room, err := f.Room(ctx)
	if err != nil {
		return nil, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if size > 0 && size > room-f.arriving {
		return nil, space.ErrFull
	}
	f.arriving += size
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.arriving -= size
	}, nil
}

// Put stores a file with all its properties in one write. If its name was taken meanwhile, it is numbered.
func (f *Files) Put(ctx context.Context, a Arrival, content io.Reader) error {
	p, err := space.Clean(a.Path)
	if err != nil {
		return err
	}
	need := a.Size
	if a.Shared {
		need = 0
	}
	done, err := f.reserve(ctx, need)
	if err != nil {
		return err
	}
	defer done()
	c, err := f.fs.Keep(ctx, space.Expect(content, a.Size))
	if err != nil {
		return err
	}
	if c.Size != a.Size {
		return space.ErrCut
	}
	return f.name(ctx, p, c, space.PutOptions{ModTime: a.ModTime, Props: a.props(c)})
}

// name gives kept bytes a path, or the first that is free beside it, unless they have one of those.
func (f *Files) name(ctx context.Context, p string, c manifest.Content, opt space.PutOptions) error {
	dir, name := space.Split(p)
	dir, err := f.folder(ctx, dir)
	if err != nil {
		return err
	}
	opt.Exact, opt.IfNoneMatch = true, []string{"*"}
	for n := 1; ; n++ {
		at := space.Join(dir, space.Numbered(name, n))
		_, err := f.fs.PutKept(ctx, at, c, opt)
		if !isTaken(err) {
			return err
		}
		if there, err := f.Fingerprint(ctx, at); err != nil || there == c.Print() {
			return err
		}
	}
}

func isTaken(err error) bool {
	return errors.Is(err, space.ErrPrecondition) || errors.Is(err, space.ErrSameName) || errors.Is(err, space.ErrIsDirectory)
}

func (f *Files) folder(ctx context.Context, dir string) (string, error) {
	f.folders.Lock()
	defer f.folders.Unlock()
	return f.fs.ArriveFolder(ctx, dir)
}

func (a Arrival) props(c manifest.Content) map[string][]byte {
	props := Held{}.lacks(a)
	props[Prop] = []byte(string(a.From) + " " + sumOf(c.Print()))
	if a.Folder != "" {
		props[FolderProp] = []byte(a.Folder)
	}
	return props
}

// Import is one that has a report.
type Import struct {
	ID     ID
	Report space.Info
}

// Imports returns those whose reports lie in Top.
func (f *Files) Imports(ctx context.Context) (all []Import, _ error) {
	top, err := f.fs.List(ctx, "/")
	for _, dir := range top {
		if !dir.Dir || fold(dir.Path) != fold(Top) {
			continue
		}
		list, err := f.fs.List(ctx, dir.Path)
		for _, i := range list {
			if id := i.Props[ReportProp]; len(id) > 0 && !i.Dir {
				all = append(all, Import{ID(id), i})
			}
		}
		return all, err
	}
	return nil, err
}

// Report keeps the report of an import, in the place of an earlier one, and returns its path.
func (f *Files) Report(ctx context.Context, id ID, name, text string) (string, error) {
	dir, err := f.folder(ctx, Top)
	if err != nil {
		return "", err
	}
	earlier, err := f.Imports(ctx)
	if err != nil {
		return "", err
	}
	for _, e := range earlier {
		if e.ID == id {
			a, err := f.fs.Put(ctx, e.Report.Path, strings.NewReader(text), space.PutOptions{})
			return a.Info.Path, err
		}
	}
	opt := space.PutOptions{Exact: true, IfNoneMatch: []string{"*"}, Props: map[string][]byte{ReportProp: []byte(id)}}
	if !catalog.PropsFit(opt.Props) {
		return "", space.ErrTooMany
	}
	name = space.Fit(strings.ReplaceAll(name, "/", " "))
	for n := 1; ; n++ {
		a, err := f.fs.Put(ctx, space.Join(dir, space.Numbered(name, n)), strings.NewReader(text), opt)
		if !isTaken(err) {
			return a.Info.Path, err
		}
	}
}
