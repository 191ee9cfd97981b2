package filesui

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
	"redhen/provision/lru"
	"redhen/provision/slots"
	"redhen/provision/sortedslice"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/visibility"
)

// maxTableFiles is the number of files in all cached file tables, at about 100 bytes each.
const maxTableFiles = 250_000

// fileTables caches what Storage and Recent need to know about every file of a space. A table follows the
// changes in its space, so that these pages only go through a compact list in memory.
type fileTables struct {
	bySpace *lru.Cache[space.Identity, *fileTable]
}

type fileTable struct {
	sem  chan struct{} // semaphore that guards root
	root tableFolder
}

// tableFolder is a folder of a fileTable.
type tableFolder struct {
	path       string
	cursor     space.Cursor
	isRecent   bool         // Recent looks into the folder, if it looks into its parent
	files      []*tableFile // sorted by name
	newest     []*tableFile // see recentCandidates; nil until they are selected
	subfolders map[string]*tableFolder
}

type tableFile struct {
	name      string
	node      catalog.NodeID
	size      int64
	changedAt int64 // the result of lastChange, in Unix milliseconds
	category  filetype.Category
	isPhoto   bool // or a video
	isHidden  bool // by a property of its own
	isRecent  bool // Recent may list the file
}

func newFileTables() fileTables {
	return fileTables{lru.New[space.Identity, *fileTable](maxTableFiles)}
}

// read calls fn with the current root folder of a space, which fn must not keep. The view fs must show
// the whole space.
func (c fileTables) read(ctx context.Context, fs *space.FS, fn func(root *tableFolder)) error {
	t, ok := c.bySpace.Get(fs.Identity())
	if !ok {
		t = &fileTable{sem: make(chan struct{}, 1)}
	}
	if err := slots.Acquire(ctx, t.sem); err != nil {
		return err
	}
	defer func() { <-t.sem }()
	root, err := fs.Stat(ctx, "/")
	if err != nil {
		return err
	}
	if err := t.root.update(ctx, fs, root); err != nil {
		return err
	}
	fn(&t.root)
	count := 0
	t.root.walk(func(f *tableFolder) bool {
		count += len(f.files) + 1
		return true
	})
	c.bySpace.Put(fs.Identity(), t, count)
	return nil
}

// update brings f up to date with dir. After an error, the next call reads f again.
func (f *tableFolder) update(ctx context.Context, fs *space.FS, dir space.Info) error {
	f.path, f.isRecent = dir.Path, dir.Path == "/" || mayBeRecent(dir)
	since, cursor := f.cursor, fs.CursorAt(dir)
	if since == cursor && since != (space.Cursor{}) && !fs.HasUndoneChanges(dir) {
		return nil
	}
	f.cursor = space.Cursor{}
	earlier := maps.Clone(f.subfolders)
	subdirs, err := f.readEntries(ctx, fs, dir, since)
	if err != nil {
		return err
	}
	for _, info := range subdirs {
		sub := cmp.Or(earlier[info.Name], &tableFolder{})
		f.subfolders[info.Name] = sub
		if err := sub.update(ctx, fs, info); err != nil && !isConcurrentChange(err) {
			return err
		}
		if sub.cursor == (space.Cursor{}) { // it is incomplete, and may return without a change to the digest of f
			cursor = space.Cursor{}
		}
	}
	f.cursor = cursor
	return nil
}

// readEntries updates the files of f. It drops the subfolders that may have changed, and returns those
// among them that still exist.
func (f *tableFolder) readEntries(ctx context.Context, fs *space.FS, dir space.Info, since space.Cursor) (subdirs []space.Info, _ error) {
	var added []tableFile
	add := func(info space.Info) {
		if info.IsDir {
			subdirs = append(subdirs, info)
		} else {
			added = append(added, newTableFile(info))
		}
	}
	if changes, ok := fs.ReadChanges(ctx, dir, since); ok {
		for name := range changes.Names {
			delete(f.subfolders, name)
		}
		for _, info := range changes.Entries {
			add(info)
		}
		f.replaceFiles(changes.Names, pointersTo(added))
		return subdirs, nil
	}
	f.newest = nil
	f.files, f.subfolders = nil, map[string]*tableFolder{}
	for info, err := range fs.Entries(ctx, dir.Path) {
		if err != nil {
			return nil, err
		}
		add(info)
	}
	f.files = pointersTo(slices.Clone(added)) // without the spare capacity
	slices.SortFunc(f.files, compareTableFiles)
	return subdirs, nil
}

// maxChangesInPlace is the number of changed names up to which moving the files of a folder for each name
// is cheaper than copying them once.
const maxChangesInPlace = 8

// replaceFiles drops the files that have one of the names, and adds others.
func (f *tableFolder) replaceFiles(names map[string]bool, added []*tableFile) {
	var removed []*tableFile
	for name := range names {
		if i, ok := f.find(name); ok {
			removed = append(removed, f.files[i])
		}
	}
	f.updateNewest(removed, added)
	if len(names) > maxChangesInPlace {
		f.files = sortedslice.Replace(f.files, removed, added, compareTableFiles)
		return
	}
	for _, file := range removed {
		i, _ := f.find(file.name)
		f.files = slices.Delete(f.files, i, i+1)
	}
	for _, file := range added {
		i, _ := f.find(file.name)
		f.files = slices.Insert(f.files, i, file)
	}
}

func compareTableFiles(a, b *tableFile) int { return strings.Compare(a.name, b.name) }

// find returns the index of the file with the given name.
func (f *tableFolder) find(name string) (int, bool) {
	return slices.BinarySearchFunc(f.files, &tableFile{name: name}, compareTableFiles)
}

// mark reports for each file whether it has one of the names.
func (f *tableFolder) mark(names []string) []bool {
	marks := make([]bool, len(f.files))
	for _, name := range names {
		if i, ok := f.find(name); ok {
			marks[i] = true
		}
	}
	return marks
}

func newTableFile(info space.Info) tableFile {
	kind, _ := filetype.FromName(info.Name)
	return tableFile{
		name:      strings.Clone(info.Name), // without the rest of the path
		node:      info.NodeID,
		size:      info.Size,
		changedAt: lastChange(info).UnixMilli(),
		category:  kind.Category,
		isPhoto:   photometa.IsPhotoOrVideo(info.Name),
		isHidden:  visibility.IsConcealed(info.Props),
		isRecent:  mayBeRecent(info),
	}
}

// walk calls visit for f and the folders below it, except below those for which visit returns false.
func (f *tableFolder) walk(visit func(*tableFolder) bool) {
	if visit(f) {
		for _, sub := range f.subfolders {
			sub.walk(visit)
		}
	}
}

// rankedFile is a file with the value by which a ranking orders it.
type rankedFile struct {
	value     int64
	dir, name string
	node      catalog.NodeID
}

// compare orders files by descending value, and then by path.
func (a *rankedFile) compare(value int64, dir, name string) int {
	switch {
	case a.value != value:
		return cmp.Compare(value, a.value)
	case a.dir != dir:
		return strings.Compare(a.dir, dir)
	}
	return strings.Compare(a.name, name)
}

// ranking counts files, and keeps those that have the highest values.
type ranking struct {
	limit, count int
	top          []rankedFile // after trim, the first limit files in order
	isTrimmed    bool         // top begins with limit files in order
}

// add counts a file, and reports whether it may be among the highest.
func (r *ranking) add(value int64, dir *tableFolder, file *tableFile) bool {
	r.count++
	if r.isTrimmed && r.top[r.limit-1].compare(value, dir.path, file.name) < 0 {
		return false
	}
	r.top = append(r.top, rankedFile{value, dir.path, file.name, file.node})
	if len(r.top) >= 2*r.limit {
		r.trim()
	}
	return true
}

func (r *ranking) trim() {
	slices.SortFunc(r.top, func(a, b rankedFile) int { return a.compare(b.value, b.dir, b.name) })
	r.top = r.top[:min(len(r.top), r.limit)]
	r.isTrimmed = len(r.top) == r.limit
}
