package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"redhen/provision/statedir"
	"redhen/raftnode/storage/vfs"
)

// Paths names the copies of one journal: files with the same bytes, best in different directories.
// An Append waits for the disk to have the first and the last; those between reach it when the system writes them.
//
// Invariant: they are made in their order, and removed against it. So the first is never missing without
// damage, and one in which a power cut has left holes has the last beside it, of its generation.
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

// awaited returns those for which an Append waits.
func (cs copies) awaited() copies {
	if len(cs) <= 2 {
		return cs
	}
	return copies{cs[0], cs[len(cs)-1]}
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
