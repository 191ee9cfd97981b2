// Package chunk implements a content-addressed store on plain files. A chunk is an immutable piece
// of a file, identified by its SHA-256 hash.
//
// A lease is a guarantee to keep a chunk until a given time, even if no file refers to it yet. The
// holder of a lease is the party that requested it. A chunk that appears to be unused is marked as
// garbage ("condemned") and can be removed later, unless something comes to rely on it in the
// meantime.
package chunk

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"log/slog"
	"math"
	"os"
	"path"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"redhen/provision/statedir"
	"redhen/raftnode/storage/vfs"
)

var (
	// ErrMissing means that the store does not have the chunk.
	ErrMissing = errors.New("chunk is not stored on this box")
	// ErrNoOtherCopy accompanies [ErrMissing] or [ErrDamaged] when a caller knows that no other
	// store has the chunk.
	ErrNoOtherCopy = errors.New("no other copy of the chunk exists")
	// ErrArchiveUnavailable accompanies [ErrMissing] or [ErrDamaged] when a copy outside the circle may
	// have the chunk, and cannot be read now.
	ErrArchiveUnavailable = errors.New("the backups cannot be read now")
	// ErrDamaged means that the chunk's file is corrupt. The file has been quarantined, so the
	// chunk is missing from then on and may be stored again.
	ErrDamaged = errors.New("chunk is damaged")
	// ErrDiskFull means that the disk is full. Existing chunks are unaffected.
	ErrDiskFull = errors.New("disk is full")
	// ErrLeased means that a chunk cannot be removed because the store has promised to keep it
	// until a time that has not yet passed (a lease).
	ErrLeased = errors.New("chunk is leased")
	// ErrStopped means that syncing a directory failed. The store accepts no more chunks until it
	// is reopened, but reads still work.
	ErrStopped = errors.New("chunk store is stopped")
	// ErrInvalidContent means that data is empty, is larger than [MaxSize], or does not match the
	// given hash.
	ErrInvalidContent = errors.New("invalid chunk content")
)

// Config configures a [Store].
type Config struct {
	// FS is the file system that holds the files. If it is nil, [vfs.OS] is used.
	FS vfs.FS
	// Dir is the store's own directory. It is created if it does not exist.
	Dir string
	// Now is the clock that determines when leases (promises to keep a chunk until a given time)
	// expire. If it is nil, [time.Now] is used. With a clock that counts only running time, leases
	// survive a jump of the wall clock.
	Now func() time.Time
	// Logger receives reports of corruption. If it is nil, [slog.Default] is used.
	Logger *slog.Logger
	// FreeSpace returns the number of free bytes on the disk. The store rejects a chunk that would
	// leave less than MinFreeBytes free, because the box needs that space to keep running. If
	// FreeSpace is nil, chunks may fill the disk.
	FreeSpace    func() (int64, error)
	MinFreeBytes int64
}

// Store stores chunks on disk. All methods are safe for concurrent use.
//
// The directory has the following layout, where HH is the first two digits of HASH:
//
//	DIR/HH/HASH       a chunk
//	DIR/HH/N.new      a chunk that is being written
//	DIR/damaged/HASH  a quarantined corrupt chunk
//	DIR/leases        the leases
//	DIR/condemned     the chunks that are marked as garbage
//
// The file of a large chunk also has a CRC in its label (see [vfs.LabeledFile]).
type Store struct {
	cfg              Config
	prefixDirs       [256]prefixDir
	tempFileSeq      atomic.Uint64 // number of the last temporary file
	isStopped        atomic.Bool   // a directory sync has failed
	accessCount      atomic.Uint64
	corruptChunks    *corruptChunkSet
	recentlyAdded    recentChunkSet
	writtenSinceOpen atomic.Pointer[sync.Map] // chunks written since Open; nil once LastWrittenBeforeOpen has been called

	reservationMu sync.RWMutex // serializes chunk writes while the disk is nearly full; see reserveSpace
	reservedBytes atomic.Int64 // bytes that are being written

	garbageList *garbageList // has its own lock
	bufferPool  sync.Pool    // of *[MaxSize]byte; see RecycleBuffer

	// leaseMu guards leases, and makes removing and leasing mutually exclusive.
	//
	// Invariant: a chunk that [Store.Lease] has reported as present is not removed until its lease
	// expires or its holder releases it (see [UsageWatch]).
	leaseMu sync.Mutex
	leases  leaseTable
}

// Open opens the store without listing any chunk directory. Temporary files left by a crash are
// removed later, by [Store.ScanUsage] or when the first chunk is stored in their directory.
func Open(cfg Config) (*Store, error) {
	if cfg.FS == nil {
		cfg.FS = vfs.OS{}
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.Default()
	}
	s := &Store{cfg: cfg, corruptChunks: newCorruptChunkSet()}
	s.writtenSinceOpen.Store(&sync.Map{})
	for i := range s.prefixDirs {
		s.prefixDirs[i].path = path.Join(cfg.Dir, fmt.Sprintf("%02x", i))
		s.prefixDirs[i].renameCount = 1
	}
	if err := cfg.FS.MkdirAll(s.damagedDir()); err != nil {
		return nil, fmt.Errorf("open chunks: %w", err)
	}
	var err error
	if s.leases, err = openLeaseTable(cfg); err != nil {
		return nil, fmt.Errorf("open chunks: %w", err)
	}
	if s.garbageList, err = openGarbageList(cfg); err != nil {
		return nil, fmt.Errorf("open chunks: %w", errors.Join(err, s.leases.close()))
	}
	return s, nil
}

// Close closes the store's files. There is no buffered data to write.
func (s *Store) Close() error {
	s.leaseMu.Lock()
	defer s.leaseMu.Unlock()
	s.garbageList.mu.Lock()
	defer s.garbageList.mu.Unlock()
	return errors.Join(s.leases.close(), s.garbageList.close())
}

func (s *Store) damagedDir() string { return path.Join(s.cfg.Dir, statedir.CorruptChunksDir) }

// Put stores a chunk of 1 to [MaxSize] bytes and returns its hash. The chunk is on disk when Put
// returns. Put does not retain b. If the chunk already exists, Put reads and verifies it, and
// rewrites it if it is corrupt.
func (s *Store) Put(b []byte) (Hash, error) { return s.WithGate(admitAll).Put(b) }

// PutWithHash is like [Store.Put] for data whose hash the caller supplies. It returns
// [ErrInvalidContent] if b does not match h.
func (s *Store) PutWithHash(h Hash, b []byte) error { return s.WithGate(admitAll).PutWithHash(h, b) }

func (s *Store) put(h Hash, b []byte, label crcLabel, gate WriteGate) error {
	if len(b) == 0 || len(b) > MaxSize {
		return fmt.Errorf("%w: %d bytes", ErrInvalidContent, len(b))
	}
	if s.isStopped.Load() {
		return ErrStopped
	}
	s.accessCount.Add(1)
	if err := s.MarkInUse(h); err != nil { // clear the garbage mark first, so that an existing copy is not removed after the check below
		return err
	}
	f := s.prefixDirOf(h)
	if s.hasIntactCopy(h, b) {
		return s.syncPrefixDir(f)
	}
	done, err := gate(h, int64(len(b)))
	if err != nil {
		return err
	}
	err = s.writeChunk(f, h, b, label)
	done(err == nil)
	return err
}

// writeChunk writes a chunk that the store does not have, or has only as a corrupt file.
func (s *Store) writeChunk(f *prefixDir, h Hash, b []byte, label crcLabel) error {
	done, err := s.reserveSpace(int64(len(b)))
	if err != nil {
		return err
	}
	defer done()
	if err := f.ensureExists(s.cfg.FS); err != nil {
		return wrapDiskFull(err)
	}
	temp, err := s.writeTemp(f, b, label)
	if err != nil {
		return wrapDiskFull(err)
	}
	if fresh := s.writtenSinceOpen.Load(); fresh != nil {
		fresh.Store(h, true)
	}
	if err := f.rename(s.cfg.FS, temp, f.chunkPath(h)); err != nil {
		s.cfg.FS.Remove(temp) // a failure only leaves a file that the next run removes
		return wrapDiskFull(err)
	}
	return s.syncPrefixDir(f)
}

// CheckFreeSpace returns [ErrDiskFull] if the disk has no space for n more bytes.
func (s *Store) CheckFreeSpace(n int64) error {
	if deficit := s.SpaceDeficit(n); deficit > 0 {
		return fmt.Errorf("%w: %d bytes too many", ErrDiskFull, deficit)
	}
	return nil
}

// SpaceDeficit returns how many bytes must be freed before n more bytes fit on the disk. It returns
// zero if the free space is unknown.
func (s *Store) SpaceDeficit(n int64) int64 {
	if s.cfg.FreeSpace == nil {
		return 0
	}
	free, err := s.cfg.FreeSpace()
	if err != nil {
		return 0
	}
	return max(0, min(n, math.MaxInt64-s.cfg.MinFreeBytes)+s.cfg.MinFreeBytes-free)
}

// AvailableBytes returns how many more bytes the store can accept. It returns a very large number
// if the free space is unknown.
func (s *Store) AvailableBytes() int64 {
	const unlimited = math.MaxInt64 / 2
	return max(0, unlimited-s.SpaceDeficit(unlimited))
}

// reserveSpace reserves n bytes of disk space until done is called, or returns [ErrDiskFull]. When
// the disk is nearly full, only one chunk is written at a time. Otherwise concurrent writers would
// all count on the same free bytes.
func (s *Store) reserveSpace(n int64) (done func(), err error) {
	s.reservationMu.RLock()
	if s.SpaceDeficit(s.reservedBytes.Add(n)) == 0 {
		return func() { s.reservedBytes.Add(-n); s.reservationMu.RUnlock() }, nil
	}
	s.reservedBytes.Add(-n)
	s.reservationMu.RUnlock()
	s.reservationMu.Lock()
	if err := s.CheckFreeSpace(n); err != nil {
		s.reservationMu.Unlock()
		return nil, err
	}
	return s.reservationMu.Unlock, nil
}

// writeTemp writes b and its label to a temporary file and syncs it. The file is in the chunk's
// final directory, so that one directory sync makes the rename durable. No file remains after an error.
func (s *Store) writeTemp(f *prefixDir, b []byte, label crcLabel) (name string, err error) {
	name = path.Join(f.path, strconv.FormatUint(s.tempFileSeq.Add(1), 10)+statedir.SuffixNew)
	file, err := s.cfg.FS.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL)
	if err != nil {
		return "", err
	}
	defer func() {
		if err = errors.Join(err, file.Close()); err != nil {
			s.cfg.FS.Remove(name)
		}
	}()
	if _, err = file.WriteAt(b, 0); err != nil {
		return "", err
	}
	s.setCRCLabel(file, label)
	// mutant: skip the fsync of a chunk
	return name, file.Sync()
}

// syncPrefixDir makes the file names in f durable. A failure stops the store, because the kernel
// drops what it could not write and a second sync would wrongly report success.
func (s *Store) syncPrefixDir(f *prefixDir) error {
	if s.isStopped.Load() {
		return ErrStopped
	}
	if err := f.sync(s.cfg.FS); err != nil {
		s.isStopped.Store(true)
		return fmt.Errorf("%w: %w", ErrStopped, err)
	}
	return nil
}

func mapNotExist(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return ErrMissing
	}
	return err
}

// quarantine moves a corrupt chunk to the directory for damaged chunks. If the chunk has been
// stored again in the meantime, it returns the chunk's data instead.
func (s *Store) quarantine(h Hash) ([]byte, error) {
	f := s.prefixDirOf(h)
	f.mu.Lock()
	defer f.mu.Unlock()
	b, err := s.readVerified(h)
	if !errors.Is(err, ErrDamaged) {
		return b, err
	}
	s.cfg.Logger.Warn("chunk damaged", "chunk", h.String(), "err", err)
	s.corruptChunks.add(h)
	return nil, errors.Join(err, f.removeChunkFile(s.cfg.FS, f.chunkPath(h), func() error {
		return s.cfg.FS.Rename(f.chunkPath(h), path.Join(s.damagedDir(), h.String()))
	}))
}

// Has reports whether a file exists for the chunk, without verifying its contents. The caller is
// assumed to rely on the chunk from then on, so if the chunk is marked for garbage collection, Has
// also clears that mark.
func (s *Store) Has(h Hash) bool {
	if err := s.MarkInUse(h); err != nil {
		s.cfg.Logger.Warn("cannot clear garbage mark of chunk", "chunk", h.String(), "err", err)
		return false
	}
	return s.fileExists(h)
}

func (s *Store) fileExists(h Hash) bool {
	f, err := s.cfg.FS.OpenFile(s.prefixDirOf(h).chunkPath(h), os.O_RDONLY)
	if err != nil {
		return false
	}
	f.Close()
	return true
}

// All yields the hashes of all chunks that existed when the iteration began, and possibly of newer
// ones, in ascending order.
func (s *Store) All() iter.Seq[Hash] {
	return func(yield func(Hash) bool) {
		for i := range s.prefixDirs {
			for _, h := range s.listPrefixDir(i) {
				if !yield(h) {
					return
				}
			}
		}
	}
}

// Usage returns the number of chunks and their total size in bytes. The first call examines every
// file.
func (s *Store) Usage() (chunks int, bytes int64) {
	for i := range s.prefixDirs {
		n, size := s.prefixDirs[i].usage(s.cfg.FS)
		chunks += n
		bytes += size
	}
	return chunks, bytes
}

// ScanUsage examines every file to compute the disk usage, unless that has already been done. It
// stops early when ctx is done. On a large disk it takes minutes.
func (s *Store) ScanUsage(ctx context.Context) {
	for i := range s.prefixDirs {
		if ctx.Err() != nil {
			return
		}
		s.prefixDirs[i].usage(s.cfg.FS)
	}
}

// CachedUsage is like [Store.Usage], but includes only the directories that have been scanned so
// far. It does not wait for the disk.
func (s *Store) CachedUsage() (chunks int, bytes int64) {
	for i := range s.prefixDirs {
		chunks += int(s.prefixDirs[i].chunkCount.Load())
		bytes += s.prefixDirs[i].totalBytes.Load()
	}
	return chunks, bytes
}

func (s *Store) prefixDirOf(h Hash) *prefixDir { return &s.prefixDirs[h[0]] }

// wrapDiskFull wraps err in [ErrDiskFull] if it reports a full disk.
func wrapDiskFull(err error) error {
	if vfs.IsDiskFull(err) {
		return fmt.Errorf("%w: %w", ErrDiskFull, err)
	}
	return err
}
