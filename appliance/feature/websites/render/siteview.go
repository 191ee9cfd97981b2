package render

import (
	"context"
	"errors"
	"io"
	"strings"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// errSiteChanged means that the site has changed since the request began to read it.
var errSiteChanged = errors.New("the site changed meanwhile")

// siteView is one version of a site, as read by one request.
//
// The site's space is read by path, and the target of a path may change between two reads. An
// opened file reports its version, so a changed file is detected immediately. A directory listing
// has no such check. A listing, and everything derived from it, is therefore valid only if the
// digest of the whole space is the same before and after the reads. The digest of the site's root
// folder would not be enough: if an editor published the site and undid that between the reads,
// that digest would be the same again.
type siteView struct {
	*Renderer
	fs    *space.FS
	visit site.Visit
	// spaceDigest is the digest of the space when the request began.
	spaceDigest catalog.Digest
	siteRoot
	// pendingCacheEntries holds the values that this request has computed from directory listings.
	// checkSiteUnchanged adds them to the shared cache once it has checked that the site's files
	// did not change in the meantime.
	pendingCacheEntries map[cacheKey]cacheable
}

// dirEntry is a file or folder in a siteView.
type dirEntry struct {
	// path is relative to the root of the site, such as "/" or "/a/b".
	path string
	// version is the version of a file, or the digest of a folder.
	version string
	nodeID  catalog.NodeID
	isDir   bool
	size    int64
}

func (e dirEntry) Size() int { return 100 + len(e.path) + len(e.version) }

func (e dirEntry) name() string { return e.path[strings.LastIndexByte(e.path, '/')+1:] }

func newDirEntry(path string, i space.Info) dirEntry {
	return dirEntry{path: path, version: i.ETag(), nodeID: i.NodeID, isDir: i.IsDir, size: i.Size}
}

func (p *Renderer) openView(ctx context.Context, fs *space.FS, v site.Visit) (*siteView, error) {
	root, err := fs.Stat(ctx, "/")
	if err != nil {
		return nil, err
	}
	e := &siteView{Renderer: p, fs: fs, visit: v, spaceDigest: root.DirDigest}
	e.siteRoot, err = getOrComputeFromListings(e, cacheKey{kind: "top", version: string(e.spaceDigest[:]), path: v.RootDir()}, func() (siteRoot, error) { return e.statSiteRoot(ctx) })
	return e, err
}

// siteRoot describes the folder from which a request is served.
type siteRoot struct {
	// root is the root folder of the site. Its path is empty if the folder does not exist.
	root dirEntry
	// rootDir is the path of that folder in the space.
	rootDir    string
	visibility visibility
}

// visibility says which of the files that can be hidden are served.
type visibility struct{ draftPages, underscoreNames bool }

func (r siteRoot) Size() int { return r.root.Size() }

// statSiteRoot finds the folder to serve. If the site has no unpublished changes, an editor's
// preview shows the published folder, including the pages that are marked as drafts.
func (sv *siteView) statSiteRoot(ctx context.Context) (siteRoot, error) {
	dir := sv.visit.RootDir()
	info, err := sv.fs.Stat(ctx, dir)
	if errors.Is(err, space.ErrNotFound) && sv.visit.IsDraft {
		dir = site.PublicDir
		info, err = sv.fs.Stat(ctx, dir)
	}
	if errors.Is(err, space.ErrNotFound) || err == nil && !info.IsDir {
		return siteRoot{}, nil
	}
	return siteRoot{newDirEntry("/", info), dir, visibility{draftPages: sv.visit.IsDraft, underscoreNames: info.Props[site.ServeUnderscoreProp] != nil}}, err
}

// checkSiteUnchanged returns errSiteChanged if the site's space has changed since this request began to read
// directory listings from it. If strict is false, it tolerates any change other than publishing the
// site. It adds the values that the request computed from the listings to the shared cache only if
// the space is unchanged.
func (sv *siteView) checkSiteUnchanged(ctx context.Context, strict bool) error {
	if len(sv.pendingCacheEntries) == 0 {
		return nil
	}
	root, err := sv.fs.Stat(ctx, "/")
	switch {
	case err != nil:
		return err
	case root.DirDigest == sv.spaceDigest && sv.spaceDigest != catalog.Digest{}:
		for k, value := range sv.pendingCacheEntries {
			sv.cache.put(k, value)
		}
		return nil
	case strict:
		return errSiteChanged
	}
	top, err := sv.statSiteRoot(ctx)
	if err == nil && top.root.nodeID != sv.root.nodeID {
		err = errSiteChanged
	}
	return err
}

// getOrComputeFromListings returns the cached value for k, or else calls compute. It is for values
// that are derived from directory listings. Such a value enters the shared cache only after
// siteView.checkSiteUnchanged has checked that the site's files did not change during the request.
func getOrComputeFromListings[T cacheable](e *siteView, k cacheKey, compute func() (T, error)) (T, error) {
	k.site, k.visibility = e.visit.Site.ID, e.visibility
	if value, ok := e.cache.get(k).(T); ok {
		return value, nil
	}
	if value, ok := e.pendingCacheEntries[k].(T); ok {
		return value, nil
	}
	value, err := compute()
	if err == nil {
		if e.pendingCacheEntries == nil {
			e.pendingCacheEntries = map[cacheKey]cacheable{}
		}
		e.pendingCacheEntries[k] = value
	}
	return value, err
}

// getOrComputeFromFile returns the cached value for k, or else calls compute and caches the result at
// once. It is for values that are derived from one version of a file. It is safe for concurrent
// use. If sem is not nil, compute runs only while a slot of sem is held.
func getOrComputeFromFile[T cacheable](ctx context.Context, e *siteView, k cacheKey, sem semaphore, compute func() (T, error)) (zero T, err error) {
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

// folder holds the entries of a folder that may be served.
type folder struct {
	entries []dirEntry
	// entryIndexByName maps names, and their lower-case forms, to indexes in entries. A site made on Windows
	// or a Mac may refer to its files in any case.
	entryIndexByName map[string]int
}

func (f *folder) Size() (n int) {
	for _, e := range f.entries {
		n += 2 * e.Size()
	}
	return n
}

// lookup returns the entry with the given name, ignoring case if there is no exact match. If there
// is none, the path of the result is empty.
func (f *folder) lookup(name string) dirEntry {
	i, ok := f.entryIndexByName[name]
	if !ok {
		if i, ok = f.entryIndexByName[strings.ToLower(name)]; !ok {
			return dirEntry{}
		}
	}
	return f.entries[i]
}

// firstFile returns the entry for the first of the names that is a file.
func (f *folder) firstFile(names ...string) (dirEntry, bool) {
	for _, name := range names {
		if n := f.lookup(name); n.path != "" && !n.isDir {
			return n, true
		}
	}
	return dirEntry{}, false
}

// listFolder lists a folder. It returns an empty folder if dir is not a folder.
func (sv *siteView) listFolder(ctx context.Context, dir dirEntry) (*folder, error) {
	if !dir.isDir {
		return &folder{}, nil
	}
	return getOrComputeFromListings(sv, cacheKey{kind: "list", version: dir.version, path: dir.path}, func() (*folder, error) {
		infos, err := sv.fs.List(ctx, sv.rootDir+dir.path)
		f := &folder{entryIndexByName: map[string]int{}}
		for _, info := range infos {
			if !sv.isPublicEntryName(dir.path, info.Name) {
				continue
			}
			if _, taken := f.entryIndexByName[strings.ToLower(info.Name)]; !taken {
				f.entryIndexByName[strings.ToLower(info.Name)] = len(f.entries)
			}
			f.entryIndexByName[info.Name] = len(f.entries)
			f.entries = append(f.entries, newDirEntry(space.Join(dir.path, info.Name), info))
		}
		return f, mapChangeError(err)
	})
}

// openFile opens exactly the version of the file that was listed, or returns errSiteChanged.
func (sv *siteView) openFile(ctx context.Context, n dirEntry) (*space.File, error) {
	f, err := sv.fs.Open(ctx, sv.rootDir+n.path)
	if err != nil {
		return nil, mapChangeError(err)
	}
	if f.Info().ETag() != n.version {
		f.Close()
		return nil, errSiteChanged
	}
	return f, nil
}

// readPrefix returns at most the first limit bytes of a file.
func (sv *siteView) readPrefix(ctx context.Context, n dirEntry, limit int64) ([]byte, error) {
	f, err := sv.openFile(ctx, n)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b := make([]byte, min(f.Info().Size, limit))
	_, err = io.ReadFull(f, b)
	return b, err
}

// mapChangeError returns errSiteChanged if err says that a path which existed a moment ago is gone
// or has another type. Otherwise it returns err.
func mapChangeError(err error) error {
	if errors.Is(err, space.ErrNotFound) || errors.Is(err, space.ErrNotDirectory) || errors.Is(err, space.ErrIsDirectory) {
		return errSiteChanged
	}
	return err
}
