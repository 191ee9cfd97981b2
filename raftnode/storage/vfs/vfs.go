// Package vfs defines interfaces for the few file operations on which redhen's own storage formats
// are built. A test can substitute a simulated disk and cut the power between any two operations.
package vfs

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// FS is a file system. Names are slash-separated paths. All methods are safe for concurrent use.
// Errors wrap fs.ErrNotExist, fs.ErrExist and syscall.ENOSPC in the same way as those of package
// os.
type FS interface {
	// OpenFile opens a file. The flag is os.O_RDONLY or os.O_RDWR, optionally combined with
	// os.O_CREATE, os.O_EXCL and os.O_TRUNC.
	OpenFile(name string, flag int) (File, error)
	// Rename renames oldname to newname, replacing any existing file. The rename is durable once
	// SyncDir has been called for both directories.
	Rename(oldname, newname string) error
	// Remove removes a file. The removal is durable once SyncDir has been called for the file's
	// directory.
	Remove(name string) error
	// ReadDir returns the sorted base names of the entries in a directory.
	ReadDir(name string) ([]string, error)
	// MkdirAll creates a directory and any missing parents. They are durable when it returns.
	MkdirAll(name string) error
	// SyncDir makes the creations, renames and removals in a directory durable.
	SyncDir(name string) error
}

// File is an open file. A WriteAt beyond the end extends the file.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// Sync makes the file's content and size durable. If Sync fails, nothing written since the last
	// successful Sync can be relied on, even if a second Sync succeeds.
	Sync() error
	// Truncate sets the size in bytes.
	Truncate(size int64) error
	// Size returns the size in bytes.
	Size() (int64, error)
}

// IsDiskFull reports whether err indicates that the disk is full or the disk quota is exhausted.
func IsDiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// FreeSpace returns the number of bytes available to unprivileged users on the file system that
// contains dir.
func FreeSpace(dir string) (int64, error) {
	var st syscall.Statfs_t
	if err := syscall.Statfs(dir, &st); err != nil {
		return 0, fmt.Errorf("read free space of %s: %w", dir, err)
	}
	return int64(st.Bavail) * int64(st.Bsize), nil
}

// OS implements FS with the operating system's file system.
type OS struct{}

var _ FS = OS{}

type osFile struct{ *os.File }

// OpenFile opens a file. A file that it creates is accessible only to its owner (mode 0600).
func (OS) OpenFile(name string, flag int) (File, error) {
	// O_NONBLOCK has no effect on a regular file. It saves the four system calls with which package os
	// would set and clear that flag.
	f, err := os.OpenFile(name, flag|syscall.O_NONBLOCK, 0o600)
	if err != nil {
		return nil, err
	}
	return osFile{f}, nil
}

// Rename calls os.Rename.
func (OS) Rename(oldname, newname string) error { return os.Rename(oldname, newname) }

// Remove calls os.Remove.
func (OS) Remove(name string) error { return os.Remove(name) }

// ReadDir returns the sorted base names of the entries in a directory.
func (OS) ReadDir(name string) ([]string, error) {
	entries, err := os.ReadDir(name)
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	return names, err
}

// MkdirAll creates a directory and any missing parents. It syncs the parent of each directory that
// it creates.
func (o OS) MkdirAll(name string) error {
	if fi, err := os.Stat(name); err == nil && fi.IsDir() {
		return nil
	}
	parent := filepath.Dir(name)
	if parent != name {
		if err := o.MkdirAll(parent); err != nil {
			return err
		}
	}
	if err := os.Mkdir(name, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	return o.SyncDir(parent)
}

// SyncDir opens the directory and fsyncs it.
func (OS) SyncDir(name string) error {
	d, err := os.Open(name)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Sync()
}

// Sync calls [SyncData].
func (f osFile) Sync() error { return SyncData(f.File) }

// Size returns the size in bytes.
func (f osFile) Size() (int64, error) {
	fi, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return fi.Size(), nil
}

// ModTime returns the time of the last write to the file, according to the wall clock at the time
// of that write.
func (f osFile) ModTime() (time.Time, error) {
	fi, err := f.Stat()
	if err != nil {
		return time.Time{}, err
	}
	return fi.ModTime(), nil
}
