package store

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"runtime"
	"syscall"

	"redhen/appliance/feature/backups/format"
	"redhen/board/disk"
	"redhen/raftnode/storage/vfs"
)

// fileSystem describes the file system of a store. The zero value suits a simulated disk.
type fileSystem struct {
	clusterSize int64 // the allocation unit in bytes, on FAT and exFAT only; they have no journal
	canSyncAll  bool  // syncfs(2) makes files durable
}

// inspect returns the properties of the file system of dir. The numbers are from linux/magic.h.
func inspect(dir string) (fileSystem, error) {
	const fat, exfat, fuse = 0x4d44, 0x2011bab0, 0x65735546
	var st syscall.Statfs_t
	err := syscall.Statfs(dir, &st)
	info := fileSystem{canSyncAll: runtime.GOOS == "linux" && st.Type != fuse}
	if st.Type == fat || st.Type == exfat {
		info.clusterSize = int64(st.Bsize)
	}
	return info, err
}

// cost returns the disk space that a file of this size takes, including its inode and its name.
func (f fileSystem) cost(size int64) int64 {
	const metadataSize = 320
	unit := cmp.Or(f.clusterSize, 4096)
	return (size+unit-1)/unit*unit + metadataSize
}

// osFS is the file system of the operating system, as a [Dir] needs it.
type osFS struct{ vfs.OS }

// MkdirAll creates only the last directory, so that nothing is written below the mount point of a
// disk that has gone. The directory is not durable before its parent is synced.
func (osFS) MkdirAll(dir string) error { return ignore(os.Mkdir(dir, 0o700), fs.ErrExist) }

// SyncDir accepts that some network file systems cannot sync a directory.
func (o osFS) SyncDir(dir string) error {
	return ignore(ignore(o.OS.SyncDir(dir), syscall.EINVAL), errors.ErrUnsupported)
}

// lockDir takes the lock that excludes other writers. Closing the file releases it.
func lockDir(dir string) (*os.File, error) {
	f, err := os.OpenFile(path.Join(dir, "lock"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err == nil {
		return f, nil
	}
	f.Close()
	if errors.Is(err, syscall.EWOULDBLOCK) {
		err = ErrBusy
	}
	return nil, fmt.Errorf("lock %s: %w", dir, err)
}

// createObjectsDir creates the directory of objects if it is missing. Without a journal, an interrupted
// mkdir can leave a directory that can be neither read nor removed. There, all prefixes are created in
// advance, and get their final path only when they are durable.
func (d *Dir) createObjectsDir() error {
	objects := path.Join(d.dir, objectsDir)
	if _, err := os.Stat(objects); err == nil || d.fileSystem.clusterSize == 0 {
		return cmp.Or(d.fs.MkdirAll(objects), d.fs.SyncDir(d.dir))
	}
	staging, err := os.MkdirTemp(d.dir, objectsDir+"-")
	for prefix := 0; prefix < 256 && err == nil; prefix++ {
		err = d.fs.MkdirAll(path.Join(staging, fmt.Sprintf("%02x", prefix)))
	}
	if err = cmp.Or(err, disk.SyncFileSystem(d.dir)); err != nil {
		return errors.Join(err, os.RemoveAll(staging))
	}
	return d.rename(staging, objects)
}

// writeObject creates the file of an object, without syncing it.
func (d *Dir) writeObject(name format.Name, data []byte) error {
	const flags = os.O_RDWR | os.O_CREATE | os.O_EXCL
	file := d.objectPath(name)
	f, err := d.fs.OpenFile(file, flags)
	if errors.Is(err, fs.ErrNotExist) {
		if err = d.fs.MkdirAll(path.Dir(file)); err == nil {
			f, err = d.fs.OpenFile(file, flags)
		}
	}
	if err != nil {
		return err
	}
	if err = cmp.Or(writeWithChecksum(f, file, data), f.Close()); err != nil {
		_ = d.fs.Remove(file) // otherwise the next scan removes it
	}
	return err
}

func writeWithChecksum(f vfs.File, file string, data []byte) error {
	_, err := f.WriteAt(data, 0)
	if err == nil {
		_, err = f.WriteAt(checksum(path.Base(file), data), int64(len(data)))
	}
	return err
}

const temporarySuffix = ".new"

// replaceFile replaces a file atomically and durably.
func (d *Dir) replaceFile(file string, write func(vfs.File) error) error {
	temporary := file + temporarySuffix
	f, err := d.fs.OpenFile(temporary, os.O_RDWR|os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	if err = cmp.Or(write(f), f.Sync(), f.Close()); err != nil {
		_ = d.fs.Remove(temporary) // it only takes room
		return err
	}
	return d.rename(temporary, file)
}

// rename renames a synced file or directory within its directory, durably.
func (d *Dir) rename(from, to string) error {
	if d.fileSystem.clusterSize == 0 {
		return cmp.Or(d.fs.Rename(from, to), d.fs.SyncDir(path.Dir(to)))
	}
	// FAT stores the size and location of a file in its directory entry, and Linux updates the entry
	// only when the file is synced under its new name. Until then, the entry points to nothing, or to
	// the clusters of the replaced file. Those are not freed while that file is open.
	if replaced, err := d.fs.OpenFile(to, os.O_RDONLY); err == nil {
		defer replaced.Close()
	}
	if err := cmp.Or(d.fs.Rename(from, to), d.fs.SyncDir(path.Dir(to))); err != nil {
		return err
	}
	f, err := d.fs.OpenFile(to, os.O_RDONLY)
	if err != nil {
		return err
	}
	return cmp.Or(f.Sync(), f.Close(), d.fs.SyncDir(path.Dir(to)))
}

// maxSingleSyncs is the largest number of files that are synced one by one. Syncing the whole file
// system instead also waits for the writes of other programs.
const maxSingleSyncs = 32

// syncObjects makes the files of objects durable.
func (d *Dir) syncObjects(objects []object) error {
	if len(objects) == 0 {
		return nil
	}
	var err error
	if d.fileSystem.canSyncAll && len(objects) > maxSingleSyncs {
		end := d.activity.Begin()
		err = d.cfg.Owner.run(func() error { return disk.SyncFileSystem(d.dir) })
		end()
	} else {
		err = d.syncEach(objects)
	}
	// On FAT, only this call empties the disk's own cache.
	return cmp.Or(err, d.fs.SyncDir(path.Join(d.dir, objectsDir)))
}

func (d *Dir) syncEach(objects []object) error {
	var isUsed [256]bool
	for _, o := range objects {
		f, err := d.fs.OpenFile(d.objectPath(o.name), os.O_RDONLY)
		if err == nil {
			isUsed[o.name[0]], err = true, cmp.Or(f.Sync(), f.Close())
		}
		if ignore(err, fs.ErrNotExist) != nil { // the next scan notices a missing file
			return err
		}
	}
	for prefix := range isUsed {
		if isUsed[prefix] {
			if err := d.fs.SyncDir(d.prefixDir(byte(prefix))); err != nil {
				return err
			}
		}
	}
	return nil
}

// remove removes a file, if it exists.
func (d *Dir) remove(file string) error { return ignore(d.fs.Remove(file), fs.ErrNotExist) }

func ignore(err, target error) error {
	if errors.Is(err, target) {
		return nil
	}
	return err
}

// markFull makes the error of a full disk wrap [format.ErrFull].
func markFull(err error) error {
	if vfs.IsDiskFull(err) {
		return fmt.Errorf("%w: %w", format.ErrFull, err)
	}
	return err
}
