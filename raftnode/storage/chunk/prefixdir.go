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

// prefixDir is one of the 256 directories that chunks lie in.
type prefixDir struct {
	path string

	// mu guards what follows, and the names in the folder against change.
	mu               sync.Mutex
	created          bool
	tempFilesRemoved bool   // of the temporary files of earlier runs
	renameCount      uint64 // names given so far; 1 from the start, as a killed program may have left names unsynced
	usageKnown       bool   // chunks and bytes are true

	// chunkCount and bytes may be read without mu, which is held while the disk is looked at.
	chunkCount, totalBytes atomic.Int64

	// syncMu lets one sync run at a time, so that concurrent puts share it, and
	// guards synced: how many of the names given are durable. It is taken before mu.
	syncMu        sync.Mutex
	syncedRenames uint64
}

func (f *prefixDir) chunkPath(h Hash) string { return path.Join(f.path, h.String()) }

// removeTempFiles removes what a crash left half-written, before this run writes anything there. The folder
// need not exist. Callers hold mu.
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

// ensureExists makes the folder at its first use.
func (f *prefixDir) ensureExists(fsys vfs.FS) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.created {
		return nil
	}
	if err := fsys.MkdirAll(f.path); err != nil {
		return err
	}
	err := f.removeTempFiles(fsys)
	f.created = err == nil
	return err
}

// rename gives a synced temporary file its name. It is durable after sync.
func (f *prefixDir) rename(fsys vfs.FS, temp, name string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.adjustUsage(fsys, name, -1)
	defer f.adjustUsage(fsys, name, +1)
	f.renameCount++
	return fsys.Rename(temp, name)
}

// sync makes every name given before the call durable.
func (f *prefixDir) sync(fsys vfs.FS) error {
	want := f.currentRenameCount()
	f.syncMu.Lock()
	defer f.syncMu.Unlock()
	if f.syncedRenames >= want {
		return nil
	}
	want = f.currentRenameCount() // later ones come along
	if err := fsys.SyncDir(f.path); err != nil {
		return err
	}
	f.syncedRenames = want
	return nil
}

func (f *prefixDir) currentRenameCount() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.renameCount
}

// adjustUsage adds the file of that name, if there is one, to the count, once there is
// one; sign -1 takes it away. Callers hold mu.
func (f *prefixDir) adjustUsage(fsys vfs.FS, name string, sign int) {
	if !f.usageKnown {
		return // a look at the file would cost an open
	}
	if size, ok := fileSize(fsys, name); ok {
		f.chunkCount.Add(int64(sign))
		f.totalBytes.Add(int64(sign) * size)
	}
}

// usage returns the count, and makes it at the first call.
func (f *prefixDir) usage(fsys vfs.FS) (chunks int, bytes int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.usageKnown {
		_ = f.removeTempFiles(fsys) // make tries again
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

// listChunks returns the chunks in the folder, in order; other names are passed over.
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

// removeChunkFile takes the name away by act, which removes or renames the file. Callers hold mu.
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
