package snapshot

import (
	"cmp"
	"errors"
	"fmt"
	"math/bits"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// restorer applies deltas to a directory in which no program runs. While it applies a delta, the
// file of each slot has a hard link in a staging directory.
type restorer struct {
	Dir
	tree  tree
	sizes map[int]int64 // of the slots
}

func (d Dir) stagingPath() string { return filepath.Clean(d.Path) + ".staging" }

func (w *restorer) slotPath(slot int) string {
	return filepath.Join(w.stagingPath(), strconv.Itoa(slot))
}

func (w *restorer) apply(r *record) error {
	switch r.Op {
	case opHeader:
		w.sizes = map[int]int64{}
		return os.MkdirAll(w.stagingPath(), 0o700)
	case opPages:
		return w.writePages(r)
	case opEnd:
		return removeContent(w.stagingPath())
	}
	parent, name := splitPath(string(r.Path))
	dir, err := w.tree.openDir(parent)
	if err == nil {
		err = w.applyAt(dir, name, r)
	}
	for _, misfit := range []error{unix.ENOENT, unix.EEXIST, unix.ENOTDIR, unix.ELOOP, unix.ENOTEMPTY} {
		if errors.Is(err, misfit) {
			return fmt.Errorf("%w: %.200q: %v", errInvalidRecord, r.Path, err)
		}
	}
	return err
}

func (w *restorer) applyAt(dir int, name string, r *record) error {
	switch r.Op {
	case opFile:
		return w.stage(dir, name, r)
	case opLink:
		return unix.Linkat(unix.AT_FDCWD, w.slotPath(r.Slot), dir, name, 0)
	case opMkdir:
		return unix.Mkdirat(dir, name, 0o700)
	case opSymlink:
		return unix.Symlinkat(string(r.Data), dir, name)
	}
	e, err := w.stat(dir, name)
	switch {
	case err != nil:
		return err
	case r.Op == opAttributes:
		return w.setAttributes(dir, name, e.kind, r.Attributes)
	case e.kind == unix.S_IFDIR:
		return unix.Unlinkat(dir, name, unix.AT_REMOVEDIR)
	}
	return unix.Unlinkat(dir, name, 0)
}

func (w *restorer) stage(dir int, name string, r *record) error {
	if _, exists := w.sizes[r.Slot]; exists || len(w.sizes) > maxListingCost/entryCost {
		return errInvalidRecord
	}
	w.sizes[r.Slot] = r.Size
	if name != "" {
		if e, err := w.stat(dir, name); err != nil || e.kind != unix.S_IFREG {
			return cmp.Or(err, errInvalidRecord)
		}
		// The mode matters only without root. A later record sets it again.
		if err := cmp.Or(unix.Linkat(dir, name, unix.AT_FDCWD, w.slotPath(r.Slot), 0), unix.Fchmodat(dir, name, 0o600, 0)); err != nil {
			return err
		}
	}
	f, err := os.OpenFile(w.slotPath(r.Slot), os.O_WRONLY|os.O_CREATE|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return err
	}
	return cmp.Or(f.Truncate(r.Size), f.Close())
}

// writePages ignores what did not survive until the snapshot: unknown slots, and pages after the end.
func (w *restorer) writePages(r *record) error {
	room := w.sizes[r.Slot] - r.Block*blockSize
	if room <= 0 {
		return nil
	}
	f, err := os.OpenFile(w.slotPath(r.Slot), os.O_WRONLY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	data := r.Data
	for i, mask := range []uint64{r.Written, r.Zeroed} {
		for mask != 0 && err == nil {
			first := bits.TrailingZeros64(mask)
			count := bits.TrailingZeros64(^(mask >> first))
			mask &^= (1<<count - 1) << first
			start := int64(first) * pageSize
			length := min(int64(count)*pageSize, room-start)
			if length > 0 && i == 0 {
				_, err = f.WriteAt(data[:length], r.Block*blockSize+start)
				data = data[count*pageSize:]
			} else if length > 0 {
				err = punchHole(f, r.Block*blockSize+start, length)
			}
		}
	}
	return cmp.Or(err, f.Close())
}

// setAttributes sets the owner before the mode, because a change of owner clears the setuid bit.
func (w *restorer) setAttributes(dir int, name string, kind uint16, a attributes) (err error) {
	if os.Geteuid() == 0 {
		err = unix.Fchownat(dir, name, int(w.IDOffset)+int(a.UID), int(w.IDOffset)+int(a.GID), unix.AT_SYMLINK_NOFOLLOW)
	}
	if err == nil && kind != unix.S_IFLNK {
		err = unix.Fchmodat(dir, name, uint32(a.Mode), 0)
	}
	mtime, timeErr := unix.TimeToTimespec(a.modTime())
	return cmp.Or(err, timeErr, unix.UtimesNanoAt(dir, name, []unix.Timespec{mtime, mtime}, unix.AT_SYMLINK_NOFOLLOW))
}

func (a attributes) modTime() time.Time { return time.Unix(a.Seconds, int64(a.Nanoseconds)) }

// removeContent empties or creates a directory. Unlike [os.RemoveAll], it does not need a file
// descriptor for each level, of which a program can create any number.
func removeContent(root string) error {
	if err := os.MkdirAll(root, 0o755); err != nil {
		return err
	}
	t := tree{root: root}
	defer t.close()
	for depth := 0; depth >= 0; {
		next := ".."
		err := t.readDir("", func(dir int, name string) error {
			if unix.Unlinkat(dir, name, 0) == nil {
				return nil
			}
			err := unix.Unlinkat(dir, name, unix.AT_REMOVEDIR)
			if err == unix.ENOTEMPTY {
				next, err = name, errStop
			}
			return err
		})
		if err == errStop {
			depth++
		} else if depth--; err != nil || depth < 0 {
			return err
		}
		fd, err := unix.Openat(int(t.dir.Fd()), next, dirFlags, 0)
		if err != nil {
			return err
		}
		t.close()
		t.dir = os.NewFile(uintptr(fd), next)
	}
	return nil
}
