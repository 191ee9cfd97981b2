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

// tree is a folder with all that is in it, by paths from its top: "img/a.jpg".
type tree struct {
	path  string
	top   space.Info // zero when there is no such folder
	files map[string]space.Info
	dirs  []string
}

func (d Draft) read(ctx context.Context, p string) (tree, error) {
	t := tree{path: p, files: map[string]space.Info{}}
	top, err := d.fs.Stat(ctx, p)
	if err != nil || !top.Dir {
		return t, ignore(err, space.ErrNotFound)
	}
	t.top = top
	err = walk(ctx, d.fs, p, "", func(name string, info space.Info) (bool, error) {
		if info.Dir {
			t.dirs = append(t.dirs, name)
		} else {
			t.files[name] = info
		}
		return true, nil
	})
	return t, err
}

// walk shows what is below a folder, and goes into the folders for which visit says so. One that goes meanwhile is empty.
func walk(ctx context.Context, fs *space.FS, top, dir string, visit func(name string, info space.Info) (bool, error)) error {
	list, err := fs.List(ctx, path.Join(top, dir))
	if err != nil {
		return ignore(err, space.ErrNotFound)
	}
	for _, info := range list {
		name := path.Join(dir, info.Name)
		enter, err := visit(name, info)
		if err == nil && enter && info.Dir {
			err = walk(ctx, fs, top, name, visit)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (t tree) there() bool           { return t.top.Node != catalog.Root }
func (t tree) at(name string) string { return t.path + "/" + name }
func (t tree) names() []string       { return slices.Sorted(maps.Keys(t.files)) }
func (t tree) front() bool           { return slices.ContainsFunc(t.names(), isFront) }

// version is that of a file, empty when there is none.
func (t tree) version(name string) string { return versionOf(t.files[name]) }

func versionOf(file space.Info) string { return strings.Trim(file.ETag(), `"`) }

func (t tree) bytes() (sum int64) {
	for _, info := range t.files {
		sum += info.Size
	}
	return sum
}

// tell puts its figures into a result.
func (t tree) tell(r *Result) { r.Files, r.Bytes, r.Front = len(t.files), t.bytes(), t.front() }

// equal reports whether two folders have the same files. Copies that the base knows of are not looked at.
func (d Draft) equal(ctx context.Context, mine, theirs tree, b base) (bool, error) {
	if !maps.EqualFunc(mine.files, theirs.files, func(a, b space.Info) bool { return a.Size == b.Size }) {
		return false, nil
	}
	differs := errors.New("differs")
	err := each(ctx, mine.names(), func(ctx context.Context, name string) error {
		if b[name] == (pair{theirs.version(name), mine.version(name)}) {
			return nil
		}
		same, err := d.sameBytes(ctx, mine, theirs, name)
		if err == nil && !same {
			return differs
		}
		return err
	})
	return err == nil, ignore(err, differs)
}

// sameBytes reports whether two folders have the same under a name, or both nothing.
func (d Draft) sameBytes(ctx context.Context, a, b tree, name string) (bool, error) {
	if a.version(name) == "" || b.version(name) == "" {
		return a.version(name) == b.version(name), nil
	}
	x, errA := d.fs.Fingerprint(ctx, a.at(name))
	y, errB := d.fs.Fingerprint(ctx, b.at(name))
	err := errors.Join(errA, errB)
	return err == nil && x == y, ignore(err, space.ErrNotFound)
}

// each does something for all, side by side, until the first error.
func each[T any](ctx context.Context, all []T, do func(context.Context, T) error) error {
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(space.SideBySide)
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

// makeFolders makes some below a top, and those above them, a level at a time.
func (d Draft) makeFolders(ctx context.Context, top string, dirs []string) error {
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
		err := each(ctx, levels[depth], func(ctx context.Context, dir string) error {
			_, err := d.fs.Mkdir(ctx, path.Join(top, dir), space.WriteOptions{})
			return ignore(err, space.ErrExists)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
