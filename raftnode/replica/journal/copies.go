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

// tempPaths returns the names under which new files are filled.
func (ps Paths) tempPaths() (temps Paths) {
	for _, p := range ps {
		temps = append(temps, p+statedir.SuffixNew)
	}
	return temps
}

// renameTempFiles puts the fresh files in the place of the old ones, durably. Its error says "full" only while nothing is replaced.
func (ps Paths) renameTempFiles(fsys vfs.FS) error {
	for i, from := range ps.tempPaths() {
		err := fsys.Rename(from, ps[i])
		if err != nil && i == 0 {
			return err
		}
		if err == nil {
			err = fsys.SyncDir(path.Dir(from))
		}
		if vfs.IsDiskFull(err) {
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

// fileCopies are open files to which all is done alike.
type fileCopies []vfs.File

func (ps Paths) openAll(fsys vfs.FS, flag int) (cs fileCopies, err error) {
	for _, p := range ps {
		f, err := fsys.OpenFile(p, flag)
		if err != nil {
			return nil, errors.Join(err, cs.Close())
		}
		cs = append(cs, f)
	}
	return cs, nil
}

func (cs fileCopies) forEach(do func(vfs.File) error) error {
	for _, f := range cs {
		if err := do(f); err != nil {
			return err
		}
	}
	return nil
}

func (cs fileCopies) WriteAllAt(b []byte, at int64) error {
	return cs.forEach(func(f vfs.File) error {
		_, err := f.WriteAt(b, at)
		return err
	})
}

// syncedOnAppend returns those for which an Append waits.
func (cs fileCopies) syncedOnAppend() fileCopies {
	if len(cs) <= 2 {
		return cs
	}
	return fileCopies{cs[0], cs[len(cs)-1]}
}

func (cs fileCopies) Sync() error { return cs.forEach(vfs.File.Sync) }

func (cs fileCopies) Truncate(size int64) error {
	return cs.forEach(func(f vfs.File) error { return f.Truncate(size) })
}

func (cs fileCopies) Close() (err error) {
	for _, f := range cs {
		err = errors.Join(err, f.Close())
	}
	return err
}
