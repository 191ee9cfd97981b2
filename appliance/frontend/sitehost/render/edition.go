package render

import (
	"context"
	"errors"
	"io"
	"strings"

	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// errChanged: the site is no longer what the request began to read.
var errChanged = errors.New("the site changed meanwhile")

// edition is one version of a site, as one request reads it.
//
// A space is read by paths, and what they lead to may change between two readings. A file tells its
// version, so it is known at once whether it is the one that was meant. A list does not: it counts, with
// all that follows from it, only when the whole space has the same digest afterwards as before. The
// digest of the top folder would not do, since a publishing that is undone brings it back.
type edition struct {
	*Press
	fs    *space.FS
	visit site.Visit
	// whole is the digest of the space when the request began.
	whole catalog.Digest
	// top has no path when there is no such folder.
	top entry
	// fresh is what this request has worked out from lists, and confirm will keep.
	fresh map[key]sized
}

// entry is a file or a folder of an edition.
type entry struct {
	// path is from the top of the site: "/" or "/a/b".
	path string
	// tag is the version of a file, or the digest of a folder.
	tag   string
	node  catalog.NodeID
	dir   bool
	bytes int64
}

func (n entry) Size() int { return 100 + len(n.path) + len(n.tag) }

func (n entry) name() string { return n.path[strings.LastIndexByte(n.path, '/')+1:] }

func entryOf(path string, i space.Info) entry {
	return entry{path: path, tag: i.ETag(), node: i.Node, dir: i.Dir, bytes: i.Size}
}

func (p *Press) open(ctx context.Context, fs *space.FS, v site.Visit) (*edition, error) {
	root, err := fs.Stat(ctx, "/")
	if err != nil {
		return nil, err
	}
	e := &edition{Press: p, fs: fs, visit: v, whole: root.Digest}
	e.top, err = fromLists(e, key{what: "top", of: string(e.whole[:]), at: v.Top()}, func() (entry, error) { return e.statTop(ctx) })
	return e, err
}

func (e *edition) statTop(ctx context.Context) (entry, error) {
	info, err := e.fs.Stat(ctx, e.visit.Top())
	if errors.Is(err, space.ErrNotFound) || err == nil && !info.Dir {
		return entry{}, nil
	}
	return entryOf("/", info), err
}

// confirm returns errChanged unless all that was read is of one version; when it is not strict, of one publishing.
func (e *edition) confirm(ctx context.Context, strict bool) error {
	if len(e.fresh) == 0 {
		return nil
	}
	root, err := e.fs.Stat(ctx, "/")
	switch {
	case err != nil:
		return err
	case root.Digest == e.whole && e.whole != catalog.Digest{}:
		for k, value := range e.fresh {
			e.cache.put(k, value)
		}
		return nil
	case strict:
		return errChanged
	}
	top, err := e.statTop(ctx)
	if err == nil && top.node != e.top.node {
		err = errChanged
	}
	return err
}

// fromLists returns what is kept under a key, or else works it out.
func fromLists[T sized](e *edition, k key, work func() (T, error)) (T, error) {
	k.site = e.visit.Site.ID
	if value, ok := e.cache.get(k).(T); ok {
		return value, nil
	}
	if value, ok := e.fresh[k].(T); ok {
		return value, nil
	}
	value, err := work()
	if err == nil {
		if e.fresh == nil {
			e.fresh = map[key]sized{}
		}
		e.fresh[k] = value
	}
	return value, err
}

// fromFile is fromLists for what follows from one version of a file. It may be called from many
// goroutines. If there are places, the work waits for one.
func fromFile[T sized](ctx context.Context, e *edition, k key, turn places, work func() (T, error)) (none T, err error) {
	k.site = e.visit.Site.ID
	if turn != nil && e.cache.get(k) == nil {
		if err := turn.take(ctx); err != nil {
			return none, err
		}
		defer turn.leave()
	}
	if value, ok := e.cache.get(k).(T); ok {
		return value, nil
	}
	value, err := work()
	if err == nil {
		e.cache.put(k, value)
	}
	return value, err
}

// folder is what may be served of a folder.
type folder struct {
	entries []entry
	// byName has their places by their names, and by those in small letters: a site from Windows or a Mac
	// names its files in any case.
	byName map[string]int
}

func (f *folder) Size() (n int) {
	for _, e := range f.entries {
		n += 2 * e.Size()
	}
	return n
}

// get returns an entry without a path when nothing has the name.
func (f *folder) get(name string) entry {
	i, ok := f.byName[name]
	if !ok {
		if i, ok = f.byName[strings.ToLower(name)]; !ok {
			return entry{}
		}
	}
	return f.entries[i]
}

// file returns the first of the names that is a file.
func (f *folder) file(names ...string) (entry, bool) {
	for _, name := range names {
		if n := f.get(name); n.path != "" && !n.dir {
			return n, true
		}
	}
	return entry{}, false
}

// list reads a folder; what is none is empty.
func (e *edition) list(ctx context.Context, dir entry) (*folder, error) {
	if !dir.dir {
		return &folder{}, nil
	}
	return fromLists(e, key{what: "list", of: dir.tag, at: dir.path}, func() (*folder, error) {
		infos, err := e.fs.List(ctx, e.visit.Top()+dir.path)
		f := &folder{byName: map[string]int{}}
		for _, info := range infos {
			if !served(dir.path, info.Name) {
				continue
			}
			if _, taken := f.byName[strings.ToLower(info.Name)]; !taken {
				f.byName[strings.ToLower(info.Name)] = len(f.entries)
			}
			f.byName[info.Name] = len(f.entries)
			f.entries = append(f.entries, entryOf(space.Join(dir.path, info.Name), info))
		}
		return f, changed(err)
	})
}

// openFile opens the very version that was listed.
func (e *edition) openFile(ctx context.Context, n entry) (*space.File, error) {
	f, err := e.fs.Open(ctx, e.visit.Top()+n.path)
	if err != nil {
		return nil, changed(err)
	}
	if f.Info().ETag() != n.tag {
		f.Close()
		return nil, errChanged
	}
	return f, nil
}

// read returns the first bytes of a file, up to a limit.
func (e *edition) read(ctx context.Context, n entry, limit int64) ([]byte, error) {
	f, err := e.openFile(ctx, n)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b := make([]byte, min(f.Info().Size, limit))
	_, err = io.ReadFull(f, b)
	return b, err
}

// changed is for errors about something that was there a moment ago.
func changed(err error) error {
	if errors.Is(err, space.ErrNotFound) || errors.Is(err, space.ErrNotDirectory) || errors.Is(err, space.ErrIsDirectory) {
		return errChanged
	}
	return err
}
