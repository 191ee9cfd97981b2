package datadir

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"redhen/provision/statedir"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/vfs"
)

// ChunkFS returns the file system for the chunk store of an open directory.
func (d *Dir) ChunkFS() vfs.FS {
	if !d.hasEncryptedDir() {
		return d.fs
	}
	if _, err := os.Lstat(d.outside(statedir.ChunksDir)); errors.Is(err, fs.ErrNotExist) {
		return encryptedFS{d.fs}
	}
	return overlayFS{encryptedFS{d.fs}, d}
}

// encryptedFS reports a chunk as missing if the encryption context in its inode is corrupt. The box
// then reads the chunk from another house.
type encryptedFS struct{ vfs.FS }

// OpenFile implements [vfs.FS].
func (e encryptedFS) OpenFile(path string, flag int) (vfs.File, error) {
	const errNoKey = syscall.Errno(126) // ENOKEY, which only Linux defines
	f, err := e.FS.OpenFile(path, flag)
	if (errors.Is(err, syscall.EPERM) || errors.Is(err, errNoKey)) && isChunkName(path) {
		return nil, errors.Join(err, fs.ErrNotExist)
	}
	return f, err
}

// overlayFS shows the chunks that have yet to be moved as if they were in the encrypted directory.
// All new files are created in the encrypted directory.
//
// A reader that has an original open while it is erased sees zeros. The chunk store then finds a
// wrong hash and opens the chunk once more before it reports corruption, which yields the copy.
type overlayFS struct {
	vfs.FS
	dir *Dir
}

// isChunkPath reports whether a relative path is in a subdirectory of the chunk store.
func isChunkPath(name string) bool { return filepath.Dir(filepath.Dir(name)) == statedir.ChunksDir }

func isChunkName(path string) bool {
	_, err := chunk.ParseHash(filepath.Base(path))
	return err == nil
}

func (o overlayFS) relative(path string) string {
	return strings.TrimPrefix(path, o.dir.inside("")+"/")
}
func (o overlayFS) original(path string) string { return o.dir.outside(o.relative(path)) }

// OpenFile implements [vfs.FS].
func (o overlayFS) OpenFile(path string, flag int) (vfs.File, error) {
	f, err := o.FS.OpenFile(path, flag)
	if !errors.Is(err, fs.ErrNotExist) || flag != os.O_RDONLY || !isChunkName(path) {
		return f, err
	}
	if f, err = o.FS.OpenFile(o.original(path), flag); !errors.Is(err, fs.ErrNotExist) {
		return f, err
	}
	return o.FS.OpenFile(path, flag) // the chunk may have been moved between the two attempts
}

// ReadDir implements [vfs.FS]. It lists the originals first, so that it cannot miss a moving chunk.
func (o overlayFS) ReadDir(path string) ([]string, error) {
	originals, originalsErr := o.FS.ReadDir(o.original(path))
	names, err := o.FS.ReadDir(path)
	if originalsErr == nil {
		err = ignoreNotExist(err)
	}
	names = append(names, slices.DeleteFunc(originals, func(name string) bool { return !isChunkName(name) })...)
	slices.Sort(names)
	return slices.Compact(names), cmp.Or(ignoreNotExist(originalsErr), err)
}

// Rename implements [vfs.FS]. The kernel renames no plaintext file into an encrypted directory, so
// a corrupt original is quarantined outside and moved later.
func (o overlayFS) Rename(from, to string) error {
	o.dir.renameMu.Lock()
	defer o.dir.renameMu.Unlock()
	if !isChunkName(from) {
		return o.FS.Rename(from, to)
	}
	originalErr := o.dir.renameIfExists(o.original(from), o.original(to))
	err := o.FS.Rename(from, to)
	if exists(o.original(to)) {
		err = ignoreNotExist(err)
	}
	return cmp.Or(ignoreNotExist(originalErr), err)
}

// Remove implements [vfs.FS]. It removes the copy and erases the original.
func (o overlayFS) Remove(path string) error {
	if !isChunkName(path) {
		return o.FS.Remove(path)
	}
	original := o.original(path)
	o.dir.renameMu.Lock()
	originalErr, err := o.FS.Rename(original, original+eraseSuffix), o.FS.Remove(path)
	o.dir.renameMu.Unlock()
	if originalErr != nil {
		return cmp.Or(ignoreNotExist(originalErr), err)
	}
	return cmp.Or(ignoreNotExist(err), o.dir.eraseRenamed(filepath.Dir(o.relative(path)), original+eraseSuffix))
}

// SyncDir implements [vfs.FS]. The directory may exist on only one side.
func (o overlayFS) SyncDir(path string) error {
	return cmp.Or(ignoreNotExist(o.FS.SyncDir(o.original(path))), ignoreNotExist(o.FS.SyncDir(path)))
}
