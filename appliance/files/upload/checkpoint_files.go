package upload

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/atomicfile"
	"redhen/provision/statedir"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/vfs"
)

const (
	// maxCheckpoints and maxCheckpointBytes limit the number and the total size of a Manager's
	// checkpoints. The oldest ones are removed first, and the newest one is always kept.
	maxCheckpoints     = 512
	maxCheckpointBytes = 32 << 20
	// maxCheckpointFileBytes is the size of the largest checkpoint that is read. It suffices for
	// a file of 1 TB.
	maxCheckpointFileBytes = 48 << 20
)

// checkpointFiles stores one checkpoint per upload, each in its own file. It is safe for concurrent
// use. It ignores a failure to remove a file, because that file still describes the first bytes of
// its upload correctly, and its chunks are verified before they are used.
type checkpointFiles struct {
	dir, prefix string // an empty dir disables checkpoints
	now         func() time.Time

	mu    sync.Mutex                 // guards saved
	saved map[string]savedCheckpoint // by upload ID
}

// savedCheckpoint is the part of a checkpoint that stays in memory.
type savedCheckpoint struct {
	savedAt     time.Time
	fileBytes   int
	chunkHashes []byte
}

func (f *checkpointFiles) path(id string) string { return filepath.Join(f.dir, f.prefix+id) }

// loadAll calls restore for each usable checkpoint, and removes the expired and corrupt ones. It
// must be called before all other methods.
func (f *checkpointFiles) loadAll(restore func(id string, c checkpoint, savedAt time.Time)) {
	entries, _ := os.ReadDir(f.dir) // the uploads of unreadable checkpoints start again
	for _, e := range entries {
		id, ok := strings.CutPrefix(e.Name(), f.prefix)
		if !ok {
			continue
		}
		c, size, err := f.load(id)
		savedAt := time.UnixMilli(min(c.SavedAtMillis, f.now().UnixMilli())) // the clock may have gone back
		if err != nil || strings.HasSuffix(id, statedir.SuffixNew) || f.now().Sub(savedAt) > ResumeTimeout {
			os.Remove(f.path(id))
			continue
		}
		f.saved[id] = savedCheckpoint{savedAt, size, c.ChunkHashes}
		restore(id, c, savedAt)
	}
}

func (f *checkpointFiles) load(id string) (c checkpoint, fileBytes int, err error) {
	b, err := atomicfile.Read(f.path(id), maxCheckpointFileBytes)
	if err == nil {
		c, err = decodeCheckpoint(b)
	}
	return c, len(b), err
}

// save durably replaces the checkpoint of an upload. Calls for the same upload must not be
// concurrent.
func (f *checkpointFiles) save(id string, c checkpoint) error {
	c.SavedAtMillis = f.now().UnixMilli()
	b := c.encode()
	err := f.createDir()
	if err == nil {
		err = atomicfile.Replace(f.path(id), b)
	}
	if vfs.IsDiskFull(err) {
		err = errors.Join(space.ErrFull, err)
	}
	if err != nil {
		return fmt.Errorf("save upload checkpoint: %w", err)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.saved[id] = savedCheckpoint{f.now(), len(b), c.ChunkHashes}
	f.evict()
	return nil
}

func (f *checkpointFiles) createDir() error {
	if err := os.Mkdir(f.dir, 0o700); errors.Is(err, fs.ErrExist) {
		return nil
	} else if err != nil {
		return err
	}
	return atomicfile.SyncDir(filepath.Dir(f.dir))
}

// evict removes the checkpoints that have expired or exceed the limits. The caller must hold f.mu.
func (f *checkpointFiles) evict() {
	newestFirst := slices.SortedFunc(maps.Keys(f.saved), func(a, b string) int { return f.saved[b].savedAt.Compare(f.saved[a].savedAt) })
	total := 0
	for i, id := range newestFirst {
		total += f.saved[id].fileBytes
		if i >= maxCheckpoints || i > 0 && total > maxCheckpointBytes || f.now().Sub(f.saved[id].savedAt) > ResumeTimeout {
			delete(f.saved, id)
			os.Remove(f.path(id))
		}
	}
}

// remove removes the checkpoint of an upload, if it has one.
func (f *checkpointFiles) remove(id string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, ok := f.saved[id]; ok {
		delete(f.saved, id)
		_ = atomicfile.Remove(f.path(id))
	}
}

func (f *checkpointFiles) visitChunks(visit func(chunk.Hash)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.evict()
	for _, c := range f.saved {
		for h := range slices.Chunk(c.chunkHashes, hashSize) {
			visit(chunk.Hash(h))
		}
	}
}
