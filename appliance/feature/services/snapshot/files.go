package snapshot

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// InheritedID is the user or group ID of a file that has no owner of its own. [Edit.Put] gives it
// the owner of the file that it replaces, or else of the directory in which it lands.
const InheritedID = -1

const (
	maxNameLength = 255 // of one element of a path, as in ext4
	// maxFilesLength limits the total length of new files including their holes, which take time to
	// read but no space.
	maxFilesLength = 64 << 30
)

var (
	// ErrNoFit means that the files exceed the size that was allowed for them.
	ErrNoFit = errors.New("the files do not fit the space for data")
	// ErrInvalidPath means that a path leads out of its directory, through a symbolic link or through
	// a regular file, or that it is too long.
	ErrInvalidPath = errors.New("the path is not allowed")
	// ErrInvalidOwner means that a user or group ID does not exist in a container.
	ErrInvalidOwner = errors.New("the owner is above 65535")
)

// Files is a directory tree that [Edit.Put] can add to a snapshot. Its names are in memory, and its
// content is in the spool of the edit. No name is ever passed to the file system.
type Files struct {
	edit    *Edit
	entries map[string]newEntry // the root has the empty path
}

type newEntry struct {
	entry
	inheritsOwner bool
	inheritsMode  bool // the mode is only a default
}

// NewFiles returns an empty directory.
func (e *Edit) NewFiles() *Files {
	return &Files{edit: e, entries: map[string]newEntry{"": impliedDir()}}
}

// impliedDir returns a directory that is known only as the parent of something.
func impliedDir() newEntry {
	dir := entry{kind: unix.S_IFDIR, attributes: attributes{Mode: 0o755, Seconds: time.Now().Unix()}}
	return newEntry{entry: dir, inheritsOwner: true, inheritsMode: true}
}

// cleanName returns the path of an entry of an archive. Like tar, it ignores a leading slash.
func cleanName(name string) (string, error) {
	isInvalid := func(element string) bool { return element == ".." || len(element) > maxNameLength }
	if len(name) > maxPathLength/2 || strings.Contains(name, "\x00") || slices.ContainsFunc(strings.Split(name, "/"), isInvalid) {
		return "", ErrInvalidPath
	}
	return path.Join("/", name)[1:], nil
}

// Add adds a regular file, a directory or a link, and replaces an earlier entry with its name. It
// ignores other types, which a snapshot cannot hold. A negative mode keeps that of a replaced file.
// An error about the entry itself is a [*fs.PathError] whose Op is "add".
func (f *Files) Add(ctx context.Context, h *tar.Header, content io.Reader) error {
	name, e, err := f.describe(h)
	if err == nil && e.kind != 0 {
		err = f.addParents(name)
	}
	if err != nil {
		return &fs.PathError{Op: "add", Path: h.Name, Err: err}
	}
	if e.kind == 0 {
		return nil
	}
	if e.kind == unix.S_IFREG && h.Typeflag != tar.TypeLink {
		if e.stamp, err = f.edit.spoolFile(ctx, content); err != nil {
			return err
		}
	}
	return f.insert(name, e)
}

// describe returns an entry without its content. Its kind is zero for a type that is ignored.
func (f *Files) describe(h *tar.Header) (name string, e newEntry, err error) {
	if name, err = cleanName(h.Name); err != nil {
		return "", e, err
	}
	if min(h.Uid, h.Gid) < InheritedID || max(h.Uid, h.Gid) >= idsPerService {
		return "", e, ErrInvalidOwner
	}
	e.inheritsOwner = h.Uid == InheritedID
	e.inheritsMode = h.Mode < 0
	e.attributes = attributes{
		Mode:        uint16(h.Mode & 0o7777),
		UID:         uint16(h.Uid),
		GID:         uint16(h.Gid),
		Seconds:     h.ModTime.Unix(),
		Nanoseconds: uint32(h.ModTime.Nanosecond()),
	}
	switch h.Typeflag {
	case tar.TypeDir:
		e.kind = unix.S_IFDIR
	case tar.TypeReg, tar.TypeGNUSparse, tar.TypeCont:
		e.kind = unix.S_IFREG
	case tar.TypeSymlink:
		e.kind = unix.S_IFLNK
		e.target = h.Linkname
		e.attributes.Mode = 0o777
		if e.target == "" || len(e.target) >= pageSize || strings.Contains(e.target, "\x00") {
			return "", e, ErrInvalidPath
		}
	case tar.TypeLink:
		target, _ := cleanName(h.Linkname) // an invalid name stands for the root, which is refused
		if e = f.entries[target]; e.kind == 0 || e.kind == unix.S_IFDIR {
			return "", e, ErrInvalidPath
		}
	default:
		return name, newEntry{}, nil
	}
	if h.Mode < 0 {
		e.attributes.Mode = map[uint16]uint16{unix.S_IFDIR: 0o755, unix.S_IFREG: 0o644, unix.S_IFLNK: 0o777}[e.kind]
	}
	if f.entries[name].kind == unix.S_IFDIR && e.kind != unix.S_IFDIR {
		return "", e, ErrInvalidPath
	}
	return name, e, nil
}

// addParents creates the missing directories above a path. It begins with the outermost, so that a
// refused path leaves no directory without a parent.
func (f *Files) addParents(name string) error {
	parent, _ := splitPath(name)
	if f.IsDir(parent) {
		return nil
	}
	if f.entries[parent].kind != 0 {
		return ErrInvalidPath
	}
	if err := f.addParents(parent); err != nil {
		return err
	}
	return f.insert(parent, impliedDir())
}

func (f *Files) insert(name string, e newEntry) error {
	e.path = name
	f.entries[name] = e
	f.edit.newCost += e.cost()
	if f.edit.newCost > maxListingCost {
		return ErrTooLarge
	}
	return nil
}

// IsDir reports whether a directory has the path.
func (f *Files) IsDir(name string) bool { return f.entries[name].kind == unix.S_IFDIR }

// HasData reports whether the path is a link, or a file or a directory that is not empty.
func (f *Files) HasData(name string) bool {
	for other, e := range f.entries {
		if isWithin(other, name) && (other != name || e.kind == unix.S_IFLNK || e.stamp.size > 0) {
			return true
		}
	}
	return false
}

// HasOnlyDir reports whether the tree consists of a directory, its parents and its contents.
func (f *Files) HasOnlyDir(name string) bool {
	for other := range f.entries {
		if !isWithin(other, name) && !isWithin(name, other) {
			return false
		}
	}
	return f.IsDir(name)
}

// Remove removes a path other than the root, with everything below it.
func (f *Files) Remove(name string) {
	maps.DeleteFunc(f.entries, func(other string, _ newEntry) bool { return isWithin(other, name) })
}

// Names returns the sorted names in the root of the tree, and whether all of them are directories.
func (f *Files) Names() (names []string, areDirs bool) {
	areDirs = true
	for name, e := range f.entries {
		if name != "" && !strings.Contains(name, "/") {
			names = append(names, name)
			areDirs = areDirs && e.kind == unix.S_IFDIR
		}
	}
	slices.Sort(names)
	return names, areDirs
}

// spoolFile spools the pages of a new file that are not all zeros.
func (e *Edit) spoolFile(ctx context.Context, content io.Reader) (stamp, error) {
	version := stamp{inode: e.addSlot(nil)}
	for block := int64(0); ; block++ {
		n, err := fill(content, e.buffer)
		if err = cmp.Or(ignoreEOF(err), ctx.Err()); err != nil {
			return stamp{}, err
		}
		end := (n + pageSize - 1) / pageSize * pageSize
		clear(e.buffer[n:end])
		e.spoolBlock(version.inode, block, e.buffer[:end])
		version.size += int64(n)
		e.newLength += int64(n)
		if e.newBytes > e.cfg.MaxNewBytes || e.newLength > maxFilesLength {
			return stamp{}, ErrNoFit
		}
		if err := e.checkSpool(); err != nil || n < blockSize {
			return version, err
		}
	}
}

// fill is like [io.ReadFull], but returns io.ErrUnexpectedEOF only if r does.
func fill(r io.Reader, buffer []byte) (n int, err error) {
	for n < len(buffer) && err == nil {
		var more int
		more, err = r.Read(buffer[n:])
		n += more
	}
	return n, err
}

// spoolBlock overwrites data, which consists of whole pages.
func (e *Edit) spoolBlock(inode uint64, block int64, data []byte) {
	s := e.capture.slots[inode]
	r := record{Op: opPages, Slot: s.number, Block: block, Data: data[:0]}
	for page := range len(data) / pageSize {
		if content := data[page*pageSize:][:pageSize]; !bytes.Equal(content, zeroPage[:]) {
			r.Written |= 1 << page
			r.Data = append(r.Data, content...)
		}
	}
	if r.Written != 0 {
		s.hasNewPages = true
		e.capture.body.add(r)
		e.storedBytes[inode] += int64(len(r.Data))
		e.newBytes += int64(len(r.Data))
	}
}

// checkSpool asks for room each time that the spool's file has grown.
func (e *Edit) checkSpool() error {
	if size := e.capture.body.size; size != e.checkedSize && e.cfg.HasRoom != nil {
		e.checkedSize = size
		if !e.cfg.HasRoom(spoolBufferSize) {
			return fmt.Errorf("spool snapshot: %w", unix.ENOSPC)
		}
	}
	return e.capture.body.failure()
}
