package raftnodetest

import (
	"bytes"
	"errors"
	"hash/fnv"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"

	"redhen/provision/statedir"
	"redhen/raftnode/storage/vfs"
	"redhen/raftnode/storage/vfs/vfstest"
)

// Disk is the simulated disk of one box. The raft log, chunks and journals are stored in memory, on
// a disk that can lose unsynced data in a power cut, fill up, and ignore syncs. State files are
// stored in a real directory, because bbolt maps them into memory.
//
// bbolt writes nothing between commits and syncs every commit. A copy of a state file that is taken
// while no commit is in progress therefore equals what a power cut would leave. Power cuts during a
// commit are covered by the replays in TestPowerCuts. Small files written with package atomicfile
// are synced before anything relies on them.
type Disk struct {
	*vfstest.Disk
	dir             string // holds the state files
	rng             *rand.Rand
	hasDroppedSyncs bool // syncs have been ignored since the last start
}

var _ vfs.FS = (*Disk)(nil)

// newDisk returns an empty disk whose random faults are determined by seed and name.
func newDisk(seed uint64, name, dir string) *Disk {
	h := fnv.New64a()
	h.Write([]byte(name))
	return &Disk{Disk: vfstest.New(seed ^ h.Sum64()), dir: dir, rng: rand.New(rand.NewPCG(seed, h.Sum64()))}
}

// SetFull makes the disk full or, if full is false, removes the capacity limit.
func (d *Disk) SetFull(full bool) {
	if full {
		d.SetCapacity(max(1, d.UsedBytes()))
	} else {
		d.SetCapacity(0)
	}
}

// StartDroppingSyncs makes all later syncs of the raft log, chunks and journals do nothing. The
// next power cut may also roll the state files back to their current contents.
func (d *Disk) StartDroppingSyncs() error {
	if d.hasDroppedSyncs {
		return nil
	}
	d.hasDroppedSyncs = true
	d.SetIgnoreSyncs(true)
	return copyDir(d.rollbackDir(), d.dir)
}

// rollbackDir returns the directory that holds the state files as they were when the disk began to
// ignore syncs.
func (d *Disk) rollbackDir() string { return d.dir + ".honest" }

// prepareRestart prepares the disk for the next start of the box. If cut is true, it simulates a
// power cut, or completes one that has already happened. Otherwise it simulates a killed process,
// which loses nothing that was written.
func (d *Disk) prepareRestart(cut bool) error {
	if !cut && !d.IsPoweredOff() {
		return nil
	}
	if !cut {
		d.ResumeAfterKill()
		return nil
	}
	if d.hasDroppedSyncs && d.rng.IntN(2) == 0 {
		if err := copyDir(d.dir, d.rollbackDir()); err != nil {
			return err
		}
	}
	d.hasDroppedSyncs = false
	d.SetIgnoreSyncs(false)
	d.Restart()
	return os.RemoveAll(d.rollbackDir())
}

// clearDir removes every file in an in-memory directory.
func (d *Disk) clearDir(dir string) error {
	names, err := d.ReadDir(dir)
	for _, name := range names {
		err = errors.Join(err, d.Remove(filepath.Join(dir, name)))
	}
	return errors.Join(err, d.SyncDir(dir))
}

// moveDirContents moves all files from one in-memory directory to another, replacing the contents
// of the destination.
func (d *Disk) moveDirContents(from, to string) error {
	names, err := d.ReadDir(from)
	err = errors.Join(err, d.MkdirAll(to), d.clearDir(to))
	for _, name := range names {
		err = errors.Join(err, d.Rename(filepath.Join(from, name), filepath.Join(to, name)))
	}
	return errors.Join(err, d.SyncDir(from), d.SyncDir(to))
}

// CorruptTextInRaftLog flips one bit in every occurrence of text in the raft log, and returns the
// number of occurrences.
func (b *Box) CorruptTextInRaftLog(text string) (n int, err error) {
	dir := filepath.Join(b.dir, statedir.RaftLogDir)
	names, err := b.Disk.ReadDir(dir)
	for _, name := range names {
		f, err := b.Disk.OpenFile(filepath.Join(dir, name), os.O_RDWR)
		if err != nil {
			return n, err
		}
		size, err := f.Size()
		raw := make([]byte, size)
		if err == nil {
			_, err = f.ReadAt(raw, 0)
		}
		for at := bytes.Index(raw, []byte(text)); err == nil && at >= 0; at = bytes.Index(raw, []byte(text)) {
			raw[at] ^= 1
			_, err = f.WriteAt(raw[at:at+1], int64(at))
			n++
		}
		if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
			return n, err
		}
	}
	return n, err
}

// ChunkFiles returns the paths of the chunk files on the box's disk.
func (b *Box) ChunkFiles() (files []string) {
	dir := filepath.Join(b.dir, statedir.ChunksDir)
	folders, err := b.Disk.ReadDir(dir)
	for _, folder := range folders {
		if len(folder) != 2 {
			continue // not a chunk directory
		}
		var names []string
		if names, err = b.Disk.ReadDir(filepath.Join(dir, folder)); err != nil {
			break
		}
		for _, name := range names {
			if len(name) == 64 { // a SHA-256 hash in hex
				files = append(files, filepath.Join(dir, folder, name))
			}
		}
	}
	if err != nil {
		b.circle.T.Fatal(err)
	}
	return files
}

// copyDir replaces the directory to with a copy of the directory from.
func copyDir(to, from string) error {
	if err := os.RemoveAll(to); err != nil {
		return err
	}
	if err := os.CopyFS(to, os.DirFS(from)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
