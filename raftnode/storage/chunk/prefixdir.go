package chunk

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"strings"
	"sync"
	"sync/atomic"

	"redhen/provision/statedir"
	"redhen/raftnode/storage/vfs"
)

// prefixDir is one of the 256 directories that hold chunks. The first byte of a chunk's hash
// selects its directory.
type prefixDir struct {
	path string

	// mu guards the fields below, and is held while file names in the directory change.
	mu               sync.Mutex
	isCreated        bool
	tempFilesRemoved bool   // temporary files from earlier runs have been removed
	renameCount      uint64 // counts renames, to tell when a sync is needed; starts at 1, because a killed process may have left some unsynced
	usageKnown       bool   // chunkCount and totalBytes are valid

	// chunkCount and totalBytes may be read without mu, which is held during disk access.
	chunkCount, totalBytes atomic.Int64

	// syncMu allows only one sync at a time, so that concurrent puts share a sync. It guards
	// syncedRenameCount, the number of renames that are durable. It is acquired before mu.
	syncMu            sync.Mutex
	syncedRenameCount uint64
}

func (f *prefixDir) chunkPath(h Hash) string { return path.Join(f.path, h.String()) }

// removeTempFiles removes the temporary files left by a crash, before this run writes anything to
// the directory. The directory need not exist. The caller must hold mu.
func (f *prefixDir) removeTempFiles(fsys vfs.FS) error {
	if f.tempFilesRemoved {
		return nil
	}
	names, err := fsys.ReadDir(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, name := range names {
		if !strings.HasSuffix(name, statedir.SuffixNew) {
			continue
		}
		if err := fsys.Remove(path.Join(f.path, name)); err != nil {
			return err
		}
	}
	f.tempFilesRemoved = err == nil
	return err
}

// ensureExists creates the directory and removes old temporary files when it is first used.
func (f *prefixDir) ensureExists(fsys vfs.FS) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.isCreated {
		return nil
	}
	if err := fsys.MkdirAll(f.path); err != nil {
		return err
	}
	err := f.removeTempFiles(fsys)
	f.isCreated = err == nil
	return err
}

// rename gives a synced temporary file its final name. The name is durable after the next sync.
func (f *prefixDir) rename(fsys vfs.FS, temp, name string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.adjustUsage(fsys, name, -1)
	defer f.adjustUsage(fsys, name, +1)
	f.renameCount++
	return fsys.Rename(temp, name)
}

// sync makes all renames before the call durable.
func (f *prefixDir) sync(fsys vfs.FS) error {
	want := f.currentRenameCount()
	f.syncMu.Lock()
	defer f.syncMu.Unlock()
	if f.syncedRenameCount >= want {
		return nil
	}
	want = f.currentRenameCount() // reread the count: the sync also covers renames made while waiting for syncMu
	if err := fsys.SyncDir(f.path); err != nil {
		return err
	}
	f.syncedRenameCount = want
	return nil
}

func (f *prefixDir) currentRenameCount() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.renameCount
}

// adjustUsage adds the named file, if it exists, to the usage counters. A sign of -1 subtracts it.
// The method does nothing until the directory has been scanned. The caller must hold mu.
func (f *prefixDir) adjustUsage(fsys vfs.FS, name string, sign int) {
	if !f.usageKnown {
		return // avoids opening the file
	}
	if size, ok := fileSize(fsys, name); ok {
		f.chunkCount.Add(int64(sign))
		f.totalBytes.Add(int64(sign) * size)
	}
}

// usage returns the usage counters. The first call scans the directory.
func (f *prefixDir) usage(fsys vfs.FS) (chunks int, bytes int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.usageKnown {
		_ = f.removeTempFiles(fsys) // ensureExists retries after a failure
		hs, err := f.listChunks(fsys)
		if err != nil {
			return 0, 0
		}
		f.usageKnown = true
		for _, h := range hs {
			f.adjustUsage(fsys, f.chunkPath(h), +1)
		}
	}
	return int(f.chunkCount.Load()), f.totalBytes.Load()
}

// listChunks returns the hashes of the chunks in the directory, in ascending order. It skips other
// files.
func (f *prefixDir) listChunks(fsys vfs.FS) ([]Hash, error) {
	names, err := fsys.ReadDir(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	hs := make([]Hash, 0, len(names))
	for _, name := range names {
		if h, err := ParseHash(name); err == nil {
			hs = append(hs, h)
		}
	}
	return hs, err
}

// removeChunkFile calls act, which removes or renames the named file, and updates the usage
// counters. The caller must hold mu.
func (f *prefixDir) removeChunkFile(fsys vfs.FS, name string, act func() error) error {
	f.adjustUsage(fsys, name, -1)
	err := act()
	if err != nil {
		f.adjustUsage(fsys, name, +1)
	}
	return err
}

func fileSize(fsys vfs.FS, name string) (size int64, ok bool) {
	f, err := fsys.OpenFile(name, os.O_RDONLY)
	if err != nil {
		return 0, false
	}
	defer f.Close()
	size, err = f.Size()
	return size, err == nil
}
