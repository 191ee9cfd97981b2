// Package chunk keeps immutable bytes, each named by its hash, as plain files.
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
	// ErrMissing says that the chunk is not here.
	ErrMissing = errors.New("chunk is not here")
	// ErrNoOtherCopy comes with ErrMissing or ErrDamaged from who knows that there is no other store to ask.
	ErrNoOtherCopy = errors.New("it was the only copy")
	// ErrDamaged says that what lies under the chunk's name is not the chunk. It
	// has been moved aside: the chunk is missing from now on, and may be put again.
	ErrDamaged = errors.New("chunk is damaged")
	// ErrDiskFull says that the disk is full. What was there before is unharmed.
	ErrDiskFull = errors.New("disk is full")
	// ErrLeased says that a chunk is promised to somebody and stays.
	ErrLeased = errors.New("chunk is leased")
	// ErrStopped says that the disk did not confirm a name. Nothing more is
	// accepted until the store is opened anew; reading goes on.
	ErrStopped = errors.New("chunk store is stopped")
	// ErrInvalidContent says that bytes are no chunk: none, more than Size, or not those of the name given.
	ErrInvalidContent = errors.New("not the bytes of a chunk")
)

// Config says where the chunks are.
type Config struct {
	// FS holds the files; vfs.OS when nil.
	FS vfs.FS
	// Dir is the store's own directory; made when missing.
	Dir string
	// Now is the clock that leases end by; time.Now when nil. A clock that counts
	// running time only makes leases outlast a jump of the wall clock.
	Now func() time.Time
	// Logger is told of damage; slog.Default when nil.
	Logger *slog.Logger
	// FreeSpace says how many bytes are free. No chunk is taken that would leave less than
	// Reserve of them: the box needs them to go on. nil: chunks may fill the disk.
	FreeSpace    func() (int64, error)
	MinFreeBytes int64
}

// Store keeps chunks. All methods are safe for concurrent use.
//
// On disk: DIR/HH/HASH are the chunks, HH being the first two digits of HASH;
// DIR/HH/N.new what is being written; DIR/damaged/HASH what was found damaged; DIR/leases the promises;
// DIR/condemned what nothing seems to need. A large chunk's file has a stamp as its label.
type Store struct {
	cfg              Config
	prefixDirs       [256]prefixDir
	tempFileSeq      atomic.Uint64 // number of the last temporary file
	stopped          atomic.Bool   // a folder could not be synced
	accessCount      atomic.Uint64
	corrupt          *corruptChunkSet
	recentlyAdded    recentChunkSet
	writtenSinceOpen atomic.Pointer[sync.Map] // the chunks written since Open, until Newest was asked

	reservationMu sync.RWMutex // see book
	reservedBytes atomic.Int64 // bytes that are being written

	garbage    *garbageList // has its own lock
	bufferPool sync.Pool    // of *[MaxSize]byte; see Recycle

	// leaseMu guards leases, and makes Remove and Lease exclude each other:
	// Invariant: no chunk that Lease has reported is removed before its lease ends, or its holder lets go (Watch).
	leaseMu sync.Mutex
	leases  leaseTable
}

// Open opens the store. It lists no folder: what a crash left half-written goes with Count, or the first chunk put beside it.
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
	s := &Store{cfg: cfg, corrupt: newCorruptChunkSet()}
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
	if s.garbage, err = openGarbageList(cfg); err != nil {
		return nil, fmt.Errorf("open chunks: %w", errors.Join(err, s.leases.close()))
	}
	return s, nil
}

// Close releases the files. Nothing waits to be written.
func (s *Store) Close() error {
	s.leaseMu.Lock()
	defer s.leaseMu.Unlock()
	s.garbage.mu.Lock()
	defer s.garbage.mu.Unlock()
	return errors.Join(s.leases.close(), s.garbage.close())
}

func (s *Store) damagedDir() string { return path.Join(s.cfg.Dir, statedir.CorruptChunksDir) }

// Put stores a chunk of 1 to Size bytes and returns its name; on return it is on
// disk. It does not keep b. A chunk that is already here is read and compared,
// and written again if it has rotted.
func (s *Store) Put(b []byte) (Hash, error) { return s.WithGate(admitAll).Put(b) }

// PutNamed is Put of bytes that somebody else named; ErrInvalidContent when they are not h's.
func (s *Store) PutNamed(h Hash, b []byte) error { return s.WithGate(admitAll).PutNamed(h, b) }

func (s *Store) put(h Hash, b []byte, gate WriteGate) error {
	if len(b) == 0 || len(b) > MaxSize {
		return fmt.Errorf("%w: %d bytes", ErrInvalidContent, len(b))
	}
	if s.stopped.Load() {
		return ErrStopped
	}
	s.accessCount.Add(1)
	if err := s.MarkInUse(h); err != nil { // first: what is read below must stay
		return err
	}
	f := s.prefixDirOf(h)
	if _, err := s.readVerified(h); err == nil {
		return s.syncPrefixDir(f)
	}
	done, err := gate(h, int64(len(b)))
	if err != nil {
		return err
	}
	err = s.writeChunk(f, h, b)
	done(err == nil)
	return err
}

// writeChunk stores a chunk that is not here.
func (s *Store) writeChunk(f *prefixDir, h Hash, b []byte) error {
	done, err := s.reserveSpace(int64(len(b)))
	if err != nil {
		return err
	}
	defer done()
	if err := f.ensureExists(s.cfg.FS); err != nil {
		return wrapDiskFull(err)
	}
	temp, err := s.writeTemp(f, b)
	if err != nil {
		return wrapDiskFull(err)
	}
	if fresh := s.writtenSinceOpen.Load(); fresh != nil {
		fresh.Store(h, true)
	}
	if err := f.rename(s.cfg.FS, temp, f.chunkPath(h)); err != nil {
		s.cfg.FS.Remove(temp) // only litter: the next run clears it too
		return wrapDiskFull(err)
	}
	return s.syncPrefixDir(f)
}

// CheckFreeSpace returns ErrDiskFull when n more bytes would be too many for the disk.
func (s *Store) CheckFreeSpace(n int64) error {
	if deficit := s.SpaceDeficit(n); deficit > 0 {
		return fmt.Errorf("%w: %d bytes too many", ErrDiskFull, deficit)
	}
	return nil
}

// SpaceDeficit returns how many bytes must leave the disk for n more to have room; zero when that is not known.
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

// AvailableBytes returns for how many more bytes there is room; very many when that is not known.
func (s *Store) AvailableBytes() int64 {
	const unlimited = math.MaxInt64 / 2
	return max(0, unlimited-s.SpaceDeficit(unlimited))
}

// reserveSpace returns ErrDiskFull, or keeps room for n bytes until done is called. Near the end of the
// room one chunk is written at a time: else each would count on the same bytes.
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

// writeTemp writes and syncs a temporary file in the folder that its name will be
// in, so that one sync makes the name durable. After an error there is no file.
func (s *Store) writeTemp(f *prefixDir, b []byte) (name string, err error) {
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
	// mutant: skip the fsync of a chunk
	return name, file.Sync()
}

// syncPrefixDir makes the names in f durable. A failure stops the store: the kernel
// forgets what it could not write, and a second sync would confirm it wrongly.
func (s *Store) syncPrefixDir(f *prefixDir) error {
	if s.stopped.Load() {
		return ErrStopped
	}
	if err := f.sync(s.cfg.FS); err != nil {
		s.stopped.Store(true)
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

// quarantine moves a damaged chunk out of the way, unless it has been put anew meanwhile.
func (s *Store) quarantine(h Hash) ([]byte, error) {
	f := s.prefixDirOf(h)
	f.mu.Lock()
	defer f.mu.Unlock()
	b, err := s.readVerified(h)
	if !errors.Is(err, ErrDamaged) {
		return b, err
	}
	s.cfg.Logger.Warn("chunk damaged", "chunk", h.String(), "err", err)
	s.corrupt.add(h)
	return nil, errors.Join(err, f.removeChunkFile(s.cfg.FS, f.chunkPath(h), func() error {
		return s.cfg.FS.Rename(f.chunkPath(h), path.Join(s.damagedDir(), h.String()))
	}))
}

// Has reports whether a file bears the chunk's name, for somebody who relies on it
// from then on: it is not condemned. It does not verify the bytes.
func (s *Store) Has(h Hash) bool {
	if err := s.MarkInUse(h); err != nil {
		s.cfg.Logger.Warn("rescue chunk", "chunk", h.String(), "err", err)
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

// All visits every chunk that was here when the visit began, and perhaps newer
// ones, in ascending order of names.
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

// Usage returns how many chunks are here and their size in bytes. The first call
// looks at every file.
func (s *Store) Usage() (chunks int, bytes int64) {
	for i := range s.prefixDirs {
		n, size := s.prefixDirs[i].usage(s.cfg.FS)
		chunks += n
		bytes += size
	}
	return chunks, bytes
}

// ScanUsage looks at every file, unless that was done, or until ctx ends. Of a large disk it takes minutes.
func (s *Store) ScanUsage(ctx context.Context) {
	for i := range s.prefixDirs {
		if ctx.Err() != nil {
			return
		}
		s.prefixDirs[i].usage(s.cfg.FS)
	}
}

// CachedUsage is Usage as far as it is known by now. It does not wait for the disk.
func (s *Store) CachedUsage() (chunks int, bytes int64) {
	for i := range s.prefixDirs {
		chunks += int(s.prefixDirs[i].chunkCount.Load())
		bytes += s.prefixDirs[i].totalBytes.Load()
	}
	return chunks, bytes
}

func (s *Store) prefixDirOf(h Hash) *prefixDir { return &s.prefixDirs[h[0]] }

// wrapDiskFull marks errors of a full disk with ErrDiskFull.
func wrapDiskFull(err error) error {
	if vfs.IsDiskFull(err) {
		return fmt.Errorf("%w: %w", ErrDiskFull, err)
	}
	return err
}
