package datadir

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"redhen/provision/statedir"
	"redhen/raftnode/storage/vfs"
)

const (
	blockSize = 256 << 10
	// syncInterval limits the unwritten data that a sync of the running box may have to wait for.
	syncInterval = 4 << 20
)

// inOrder runs the steps until one fails.
func inOrder(steps ...func() error) error {
	return forEach(steps, func(step func() error) error { return step() })()
}

// forEach returns a step that calls fn for each item until a call fails.
func forEach[T any](items []T, fn func(T) error) func() error {
	return func() error {
		for _, item := range items {
			if err := fn(item); err != nil {
				return err
			}
		}
		return nil
	}
}

func ignoreNotExist(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// fileSize returns zero after an error.
func fileSize(path string) int64 {
	var st syscall.Stat_t
	_ = syscall.Lstat(path, &st)
	return st.Size
}

// copyFile makes a durable copy, and compares what the disk then returns with the original.
func (d *Dir) copyFile(ctx context.Context, from, to string) error {
	src, err := d.fs.OpenFile(from, os.O_RDONLY)
	if err != nil {
		return err
	}
	defer src.Close()
	dst, err := d.fs.OpenFile(to, os.O_RDWR|os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	defer dst.Close()
	size, err := src.Size()
	if err == nil {
		err = writeBlocks(ctx, dst, size, src.ReadAt)
	}
	if f, ok := dst.(interface{ DropCache() error }); ok && err == nil {
		err = f.DropCache()
	}
	want, got := make([]byte, min(size, blockSize)), make([]byte, min(size, blockSize))
	for offset := int64(0); offset < size && err == nil; offset += blockSize {
		n := min(blockSize, size-offset)
		_, srcErr := src.ReadAt(want[:n], offset)
		_, dstErr := dst.ReadAt(got[:n], offset)
		if err = cmp.Or(srcErr, dstErr); err == nil && !bytes.Equal(want, got) {
			err = fmt.Errorf("copy of %s differs from the original", from)
		}
	}
	return err
}

// writeBlocks durably writes the first size bytes of f. It gets each block from fill.
func writeBlocks(ctx context.Context, f vfs.File, size int64, fill func([]byte, int64) (int, error)) (err error) {
	buf := make([]byte, min(size, blockSize))
	for offset := int64(0); offset < size && err == nil; offset += blockSize {
		block := buf[:min(blockSize, size-offset)]
		if _, err = fill(block, offset); err == nil {
			_, err = f.WriteAt(block, offset)
		}
		if err == nil && (offset+blockSize)%syncInterval == 0 {
			err = cmp.Or(f.Sync(), ctx.Err())
		}
	}
	return cmp.Or(err, f.Sync())
}

// eraseFile overwrites a file with zeros and removes it. A file with a second hard link is only
// removed, because that link may be somebody's backup.
func (d *Dir) eraseFile(path string) error {
	var st syscall.Stat_t
	if err := syscall.Lstat(path, &st); err != nil || st.Nlink > 1 {
		return ignoreNotExist(d.fs.Remove(path))
	}
	f, err := d.fs.OpenFile(path, os.O_RDWR)
	if err == nil {
		leaveZero := func([]byte, int64) (int, error) { return 0, nil }
		err = errors.Join(writeBlocks(context.Background(), f, st.Size, leaveZero), f.Close())
	}
	if err == nil {
		err = d.fs.Remove(path)
	}
	return ignoreNotExist(err)
}

// replaceFile is like atomicfile.Replace, but writes through d.fs.
func (d *Dir) replaceFile(path string, content []byte) error {
	f, err := d.fs.OpenFile(path+statedir.SuffixNew, os.O_RDWR|os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(content, 0)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return d.rename(path+statedir.SuffixNew, path)
}

// rename creates the target's directory, and renames a file or directory durably.
func (d *Dir) rename(from, to string) error {
	return cmp.Or(d.fs.MkdirAll(filepath.Dir(to)), d.fs.Rename(from, to), d.fs.SyncDir(filepath.Dir(to)))
}

func (d *Dir) renameIfExists(from, to string) error {
	if _, err := os.Lstat(from); err != nil {
		return ignoreNotExist(err)
	}
	return d.rename(from, to)
}

func (d *Dir) removeIfEmpty(dir string) error {
	d.renameMu.Lock()
	defer d.renameMu.Unlock()
	if err := d.fs.Remove(dir); !errors.Is(err, fs.ErrExist) { // fs.ErrExist matches ENOTEMPTY
		return ignoreNotExist(err)
	}
	return nil
}
