package snapshot

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	// maxListingCost bounds the memory of a listing. Each entry costs entryCost and the length of
	// its path and target, which allows about 250,000 files.
	maxListingCost = 64 << 20
	entryCost      = 200

	dirFlags = unix.O_DIRECTORY | unix.O_NOFOLLOW | unix.O_CLOEXEC | noAccessTime
	// Without O_NONBLOCK, an open would wait for a frozen program that holds a lease on the file.
	fileFlags = unix.O_NONBLOCK | unix.O_CLOEXEC | noAccessTime
)

// stamp identifies one version of a file's content on this disk. The zero value matches no file.
type stamp struct {
	inode       uint64
	size, ctime int64
}

// entry is a regular file, a directory or a symbolic link.
type entry struct {
	path, target string
	kind         uint16 // S_IFREG, S_IFDIR or S_IFLNK
	attributes   attributes
	stamp        stamp // of a regular file
	file         *file // of a regular file in an index; hard links share it
}

func (e entry) cost() int { return entryCost + len(e.path) + len(e.target) }

// listing is sorted by path, so a directory precedes its content. An index is a listing whose
// entries have their files.
type listing []entry

func (l listing) sort() {
	slices.SortFunc(l, func(a, b entry) int { return cmp.Compare(a.path, b.path) })
}

// find returns the zero entry if the path is absent.
func (l listing) find(path string) entry {
	if i, ok := slices.BinarySearchFunc(l, path, func(e entry, p string) int { return cmp.Compare(e.path, p) }); ok {
		return l[i]
	}
	return entry{}
}

// splitPath returns the directory of a path, which is empty at the top, and the name in it.
func splitPath(path string) (dir, name string) {
	i := strings.LastIndexByte(path, '/')
	return path[:max(i, 0)], path[i+1:]
}

// tree resolves paths below a directory one name at a time, and follows no symbolic link. It needs
// two file descriptors at any depth. The caller must close it.
type tree struct {
	root    string
	dir     *os.File // the directory that was opened last, or nil
	dirPath string   // its path with a final slash, or empty for the root
}

func (t *tree) close() {
	t.dir.Close() // the directory may be nil, and was only read
	t.dir = nil
}

// openDir returns a descriptor that is valid until the next call.
func (t *tree) openDir(path string) (fd int, err error) {
	if path != "" {
		path += "/"
	}
	if t.dir == nil || !strings.HasPrefix(path, t.dirPath) {
		t.close()
		if t.dir, err = os.OpenFile(t.root, dirFlags, 0); err != nil {
			return -1, err
		}
		t.dirPath = ""
	}
	for t.dirPath != path {
		name, _, _ := strings.Cut(path[len(t.dirPath):], "/")
		if fd, err = unix.Openat(int(t.dir.Fd()), name, dirFlags, 0); err != nil {
			return -1, err
		}
		t.close()
		t.dir, t.dirPath = os.NewFile(uintptr(fd), name), path[:len(t.dirPath)+len(name)+1]
	}
	return int(t.dir.Fd()), nil
}

// openFile opens the regular file of an entry. It fails if another inode has taken the path.
func (t *tree) openFile(e entry) (*os.File, error) {
	parent, name := splitPath(e.path)
	dir, err := t.openDir(parent)
	if err != nil {
		return nil, err
	}
	return openRegular(dir, name, e.stamp.inode)
}

// list returns all entries. Sockets, FIFOs and devices hold no data, and are left out.
func (d Dir) list(ctx context.Context) (l listing, err error) {
	t := tree{root: d.Path}
	defer t.close()
	cost := 0
	for pending := []string{""}; len(pending) > 0; {
		parent := pending[len(pending)-1]
		pending = pending[:len(pending)-1]
		err := t.readDir(parent, func(dir int, name string) error {
			e, err := d.stat(dir, name)
			e.path = strings.TrimPrefix(parent+"/"+name, "/")
			if cost += e.cost(); cost > maxListingCost || len(e.path) > maxPathLength || e.stamp.size > maxFileSize {
				return ErrTooLarge
			}
			if e.kind == unix.S_IFDIR {
				pending = append(pending, e.path)
			}
			if e.kind == unix.S_IFDIR || e.kind == unix.S_IFREG || e.kind == unix.S_IFLNK {
				l = append(l, e)
			}
			return cmp.Or(err, ctx.Err())
		})
		if err != nil {
			return nil, fmt.Errorf("list %.200q: %w", parent, err)
		}
	}
	l.sort()
	return l, nil
}

// readDir visits the names in a directory, which t must not have read since it opened it.
func (t *tree) readDir(path string, visit func(dir int, name string) error) error {
	dir, err := t.openDir(path)
	for err == nil {
		var names []string
		names, err = t.dir.Readdirnames(128)
		for _, name := range names {
			if err := visit(dir, name); err != nil {
				return err
			}
		}
	}
	return ignoreEOF(err)
}

func (d Dir) stat(dir int, name string) (entry, error) {
	var s unix.Stat_t
	if err := unix.Fstatat(dir, name, &s, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return entry{}, err
	}
	e := entry{kind: uint16(s.Mode & unix.S_IFMT), attributes: attributes{
		Mode: uint16(s.Mode & 0o7777), UID: d.storedID(s.Uid), GID: d.storedID(s.Gid),
		Seconds: int64(s.Mtim.Sec), Nanoseconds: uint32(s.Mtim.Nsec),
	}}
	switch e.kind {
	case unix.S_IFREG:
		e.stamp = stamp{s.Ino, s.Size, s.Ctim.Nano()}
	case unix.S_IFLNK:
		target := make([]byte, pageSize)
		n, err := unix.Readlinkat(dir, name, target)
		e.target, e.attributes.Mode = string(target[:max(n, 0)]), 0o777
		return e, err
	}
	return e, nil
}

// storedID maps an owner on this box to one in the container. Other owners become its root.
func (d Dir) storedID(id uint32) uint16 {
	if id-d.IDOffset >= idsPerService {
		return 0
	}
	return uint16(id - d.IDOffset)
}
