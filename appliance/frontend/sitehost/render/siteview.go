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

// errSiteChanged: the site is no longer what the request began to read.
var errSiteChanged = errors.New("the site changed meanwhile")

// siteView is one version of a site, as one request reads it.
//
// A space is read by paths, and what they lead to may change between two readings. A file tells its
// version, so it is known at once whether it is the one that was meant. A list does not: it counts, with
// all that follows from it, only when the whole space has the same digest afterwards as before. The
// digest of the top folder would not do, since a publishing that is undone brings it back.
type siteView struct {
	*Renderer
	fs    *space.FS
	visit site.Visit
	// spaceDigest is the digest of the space when the request began.
	spaceDigest catalog.Digest
	// root has no path when there is no such folder.
	root dirEntry
	// unvalidated is what this request has worked out from lists, and confirm will keep.
	unvalidated map[cacheKey]cacheable
}

// dirEntry is a file or a folder of an edition.
type dirEntry struct {
	// path is from the top of the site: "/" or "/a/b".
	path string
	// version is the version of a file, or the digest of a folder.
	version string
	node    catalog.NodeID
	isDir   bool
	size    int64
}

func (n dirEntry) Size() int { return 100 + len(n.path) + len(n.version) }

func (n dirEntry) name() string { return n.path[strings.LastIndexByte(n.path, '/')+1:] }

func newDirEntry(path string, i space.Info) dirEntry {
	return dirEntry{path: path, version: i.ETag(), node: i.NodeID, isDir: i.IsDir, size: i.Size}
}

func (p *Renderer) openView(ctx context.Context, fs *space.FS, v site.Visit) (*siteView, error) {
	root, err := fs.Stat(ctx, "/")
	if err != nil {
		return nil, err
	}
	e := &siteView{Renderer: p, fs: fs, visit: v, spaceDigest: root.Digest}
	e.root, err = cachedFromListings(e, cacheKey{kind: "top", version: string(e.spaceDigest[:]), path: v.RootDir()}, func() (dirEntry, error) { return e.statSiteRoot(ctx) })
	return e, err
}

func (e *siteView) statSiteRoot(ctx context.Context) (dirEntry, error) {
	info, err := e.fs.Stat(ctx, e.visit.RootDir())
	if errors.Is(err, space.ErrNotFound) || err == nil && !info.IsDir {
		return dirEntry{}, nil
	}
	return newDirEntry("/", info), err
}

// validate returns errSiteChanged unless all that was read is of one version; when it is not strict, of one publishing.
func (e *siteView) validate(ctx context.Context, strict bool) error {
	if len(e.unvalidated) == 0 {
		return nil
	}
	root, err := e.fs.Stat(ctx, "/")
	switch {
	case err != nil:
		return err
	case root.Digest == e.spaceDigest && e.spaceDigest != catalog.Digest{}:
		for k, value := range e.unvalidated {
			e.cache.put(k, value)
		}
		return nil
	case strict:
		return errSiteChanged
	}
	top, err := e.statSiteRoot(ctx)
	if err == nil && top.node != e.root.node {
		err = errSiteChanged
	}
	return err
}

// cachedFromListings returns what is kept under a key, or else works it out.
func cachedFromListings[T cacheable](e *siteView, k cacheKey, compute func() (T, error)) (T, error) {
	k.site = e.visit.Site.ID
	if value, ok := e.cache.get(k).(T); ok {
		return value, nil
	}
	if value, ok := e.unvalidated[k].(T); ok {
		return value, nil
	}
	value, err := compute()
	if err == nil {
		if e.unvalidated == nil {
			e.unvalidated = map[cacheKey]cacheable{}
		}
		e.unvalidated[k] = value
	}
	return value, err
}

// cachedFromFile is cachedFromListings for what follows from one version of a file. It may be called from many
// goroutines. If there are places, the work waits for one.
func cachedFromFile[T cacheable](ctx context.Context, e *siteView, k cacheKey, sem semaphore, compute func() (T, error)) (zero T, err error) {
	k.site = e.visit.Site.ID
	if sem != nil && e.cache.get(k) == nil {
		if err := sem.acquire(ctx); err != nil {
			return zero, err
		}
		defer sem.release()
	}
	if value, ok := e.cache.get(k).(T); ok {
		return value, nil
	}
	value, err := compute()
	if err == nil {
		e.cache.put(k, value)
	}
	return value, err
}

// folder is what may be served of a folder.
type folder struct {
	entries []dirEntry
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

// lookup returns an entry without a path when nothing has the name.
func (f *folder) lookup(name string) dirEntry {
	i, ok := f.byName[name]
	if !ok {
		if i, ok = f.byName[strings.ToLower(name)]; !ok {
			return dirEntry{}
		}
	}
	return f.entries[i]
}

// firstFile returns the first of the names that is a file.
func (f *folder) firstFile(names ...string) (dirEntry, bool) {
	for _, name := range names {
		if n := f.lookup(name); n.path != "" && !n.isDir {
			return n, true
		}
	}
	return dirEntry{}, false
}

// listFolder reads a folder; what is none is empty.
func (e *siteView) listFolder(ctx context.Context, dir dirEntry) (*folder, error) {
	if !dir.isDir {
		return &folder{}, nil
	}
	return cachedFromListings(e, cacheKey{kind: "list", version: dir.version, path: dir.path}, func() (*folder, error) {
		infos, err := e.fs.List(ctx, e.visit.RootDir()+dir.path)
		f := &folder{byName: map[string]int{}}
		for _, info := range infos {
			if !isServed(dir.path, info.Name) {
				continue
			}
			if _, taken := f.byName[strings.ToLower(info.Name)]; !taken {
				f.byName[strings.ToLower(info.Name)] = len(f.entries)
			}
			f.byName[info.Name] = len(f.entries)
			f.entries = append(f.entries, newDirEntry(space.Join(dir.path, info.Name), info))
		}
		return f, mapChangeError(err)
	})
}

// openFile opens the very version that was listed.
func (e *siteView) openFile(ctx context.Context, n dirEntry) (*space.File, error) {
	f, err := e.fs.Open(ctx, e.visit.RootDir()+n.path)
	if err != nil {
		return nil, mapChangeError(err)
	}
	if f.Info().ETag() != n.version {
		f.Close()
		return nil, errSiteChanged
	}
	return f, nil
}

// readPrefix returns the first bytes of a file, up to a limit.
func (e *siteView) readPrefix(ctx context.Context, n dirEntry, limit int64) ([]byte, error) {
	f, err := e.openFile(ctx, n)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b := make([]byte, min(f.Info().Size, limit))
	_, err = io.ReadFull(f, b)
	return b, err
}

// mapChangeError is for errors about something that was there a moment ago.
func mapChangeError(err error) error {
	if errors.Is(err, space.ErrNotFound) || errors.Is(err, space.ErrNotDirectory) || errors.Is(err, space.ErrIsDirectory) {
		return errSiteChanged
	}
	return err
}
