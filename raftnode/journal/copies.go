package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"redhen/provision/statedir"
	"redhen/raftnode/vfs"
)

// Paths names the copies of one journal: files with the same bytes, best in different directories.
//
// Invariant: the first is made before the others and removed after them. So it is never missing without damage.
type Paths []string

// fresh returns the names under which new files are filled.
func (ps Paths) fresh() (fresh Paths) {
	for _, p := range ps {
		fresh = append(fresh, p+statedir.DotNew)
	}
	return fresh
}

// replace puts the fresh files in the place of the old ones, durably. Its error says "full" only while nothing is replaced.
func (ps Paths) replace(fsys vfs.FS) error {
	for i, from := range ps.fresh() {
		err := fsys.Rename(from, ps[i])
		if err != nil && i == 0 {
			return err
		}
		if err == nil {
			err = fsys.SyncDir(path.Dir(from))
		}
		if vfs.ErrFull(err) {
			return fmt.Errorf("replaced in part: %v", err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Remove removes those of the files that are there, durably.
func (ps Paths) Remove(fsys vfs.FS) error {
	for _, p := range slices.Backward(ps) {
		err := fsys.Remove(p)
		if err == nil {
			err = fsys.SyncDir(path.Dir(p))
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// copies are open files to which all is done alike.
type copies []vfs.File

func (ps Paths) open(fsys vfs.FS, flag int) (cs copies, err error) {
	for _, p := range ps {
		f, err := fsys.OpenFile(p, flag)
		if err != nil {
			return nil, errors.Join(err, cs.Close())
		}
		cs = append(cs, f)
	}
	return cs, nil
}

func (cs copies) each(do func(vfs.File) error) error {
	for _, f := range cs {
		if err := do(f); err != nil {
			return err
		}
	}
	return nil
}

func (cs copies) Put(b []byte, at int64) error {
	return cs.each(func(f vfs.File) error {
		_, err := f.WriteAt(b, at)
		return err
	})
}

func (cs copies) Sync() error { return cs.each(vfs.File.Sync) }

func (cs copies) Truncate(size int64) error {
	return cs.each(func(f vfs.File) error { return f.Truncate(size) })
}

func (cs copies) Close() (err error) {
	for _, f := range cs {
		err = errors.Join(err, f.Close())
	}
	return err
}
