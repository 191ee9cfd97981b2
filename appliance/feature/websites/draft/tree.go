package draft

import (
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// folderTree is a recursive listing of a folder. Paths are relative to the folder, as in
// "img/a.jpg".
type folderTree struct {
	path     string
	rootInfo space.Info // zero if the folder does not exist
	files    map[string]space.Info
	dirs     []string
}

func (d Publisher) readTree(ctx context.Context, p string) (folderTree, error) {
	t := folderTree{path: p, files: map[string]space.Info{}}
	top, err := d.fs.Stat(ctx, p)
	if err != nil || !top.IsDir {
		return t, ignoreError(err, space.ErrNotFound)
	}
	t.rootInfo = top
	err = walkFolder(ctx, d.fs, p, "", func(name string, info space.Info) (bool, error) {
		if info.IsDir {
			t.dirs = append(t.dirs, name)
		} else {
			t.files[name] = info
		}
		return true, nil
	})
	return t, err
}

// walkFolder calls visit for the entries below a folder and descends into the subfolders for which
// visit returns true. A folder that is deleted during the walk is treated as empty.
func walkFolder(ctx context.Context, fs *space.FS, top, dir string, visit func(name string, info space.Info) (bool, error)) error {
	list, err := fs.List(ctx, path.Join(top, dir))
	if err != nil {
		return ignoreError(err, space.ErrNotFound)
	}
	for _, info := range list {
		name := path.Join(dir, info.Name)
		enter, err := visit(name, info)
		if err == nil && enter && info.IsDir {
			err = walkFolder(ctx, fs, top, name, visit)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (t folderTree) exists() bool                { return t.rootInfo.NodeID != catalog.RootNodeID }
func (t folderTree) fullPath(name string) string { return t.path + "/" + name }
func (t folderTree) sortedNames() []string       { return slices.Sorted(maps.Keys(t.files)) }
func (t folderTree) hasIndexPage() bool          { return slices.ContainsFunc(t.sortedNames(), isIndexPage) }

// fileVersion returns the version of a file, or "" if the file does not exist.
func (t folderTree) fileVersion(name string) string { return versionOf(t.files[name]) }

func versionOf(file space.Info) string { return strings.Trim(file.ETag(), `"`) }

func (t folderTree) totalBytes() (sum int64) {
	for _, info := range t.files {
		sum += info.Size
	}
	return sum
}

// fillResult stores the file count, the size and the presence of an index page in r.
func (t folderTree) fillResult(r *Result) {
	r.FileCount, r.Bytes, r.HasIndexPage = len(t.files), t.totalBytes(), t.hasIndexPage()
}

// treesEqual reports whether two folders have the same files with the same content. It skips the
// content comparison for files that, according to the merge base b, were copied from theirs to mine
// and have not changed since.
func (d Publisher) treesEqual(ctx context.Context, mine, theirs folderTree, b mergeBase) (bool, error) {
	if !maps.EqualFunc(mine.files, theirs.files, func(a, b space.Info) bool { return a.Size == b.Size }) {
		return false, nil
	}
	errDiffers := errors.New("file contents differ")
	err := forEachConcurrently(ctx, mine.sortedNames(), func(ctx context.Context, name string) error {
		if b[name] == (publishedAndDraftVersions{theirs.fileVersion(name), mine.fileVersion(name)}) {
			return nil
		}
		same, err := d.haveSameContent(ctx, mine, theirs, name)
		if err == nil && !same {
			return errDiffers
		}
		return err
	})
	return err == nil, ignoreError(err, errDiffers)
}

// haveSameContent reports whether two folders have identical content under a name, or both lack the
// name.
func (d Publisher) haveSameContent(ctx context.Context, a, b folderTree, name string) (bool, error) {
	if a.fileVersion(name) == "" || b.fileVersion(name) == "" {
		return a.fileVersion(name) == b.fileVersion(name), nil
	}
	x, errA := d.fs.Fingerprint(ctx, a.fullPath(name))
	y, errB := d.fs.Fingerprint(ctx, b.fullPath(name))
	err := errors.Join(errA, errB)
	return err == nil && x == y, ignoreError(err, space.ErrNotFound)
}

// forEachConcurrently calls do for all elements concurrently and stops at the first error.
func forEachConcurrently[T any](ctx context.Context, all []T, do func(context.Context, T) error) error {
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(space.MaxConcurrentWrites)
	for _, one := range all {
		if groupCtx.Err() == nil {
			group.Go(func() error { return do(groupCtx, one) })
		}
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

// createFolders creates dirs and their parents below top, one depth level at a time.
func (d Publisher) createFolders(ctx context.Context, top string, dirs []string) error {
	levels := map[int][]string{}
	seen := map[string]bool{".": true}
	for _, dir := range dirs {
		for ; !seen[dir]; dir = path.Dir(dir) {
			seen[dir] = true
			depth := strings.Count(dir, "/")
			levels[depth] = append(levels[depth], dir)
		}
	}
	for depth := range len(levels) {
		err := forEachConcurrently(ctx, levels[depth], func(ctx context.Context, dir string) error {
			d.waitWhilePaused()
			_, err := d.fs.Mkdir(ctx, path.Join(top, dir), space.WriteOptions{})
			return ignoreError(err, space.ErrExists)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
