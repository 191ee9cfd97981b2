// Package store keeps an encrypted backup in a directory: on a mounted disk, on a USB disk or at a
// partner. It has no keys and does not trust the sender, so no request removes data. The store
// itself prunes what no commit has needed for 30 days, except for monthly backups while there is
// room. A file that is unreadable or replaced is set aside, and expires in the same way.
//
// Objects are written under their final names and synced in batches. The index file lists only
// synced objects, and any other file must pass its checksum before it counts as present.
package store

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"sync"
	"sync/atomic"
	"time"

	"redhen/appliance/feature/backups/format"
	"redhen/appliance/i18n"
	"redhen/raftnode/storage/vfs"
)

// The errors of this package, besides those of package format.
var (
	ErrBusy           = i18n.Conflict("backup-locked", "backup-store.busy")
	ErrTooManyCommits = i18n.Conflict("backup-too-many", "backup-store.too-many")
)

const (
	statusFile = "status"
	// A batch of objects is synced when it reaches one of these sizes.
	maxBatchObjects = 4096
	maxBatchBytes   = 64 << 20
)

// Config describes a store. Only Dir is required.
type Config struct {
	Dir string
	// MustExist makes Open fail with [format.ErrNoBackup] instead of creating a store, for example
	// below the mount point of a missing disk.
	MustExist bool
	FS        vfs.FS // nil means the operating system's; only that is locked against other writers
	Owner     *Owner // of the operating system's files; nil means the user of this process
	// MaxBytes is the quota of disk space, and 0 means none. A quota also bounds the memory: it allows
	// 100,000 objects plus one for each 256 KiB.
	MaxBytes     int64
	MinFreeBytes int64 // Put leaves this much of the disk free
	// IsOftenAway lets the whole time between two commits count for pruning, as a disk needs that is
	// plugged in once a month. Otherwise at most three days count.
	IsOftenAway bool
	// KeepsMonthly keeps the first snapshot of each of the last twelve months while there is room.
	KeepsMonthly bool
	// MaxSmallBytes is the size up to which reading a whole store is cheap. 0 means 64 MiB.
	MaxSmallBytes int64
	// MaxScrubTime makes [Dir.Maintain] leave the rest for its next call. 0 means no limit.
	MaxScrubTime time.Duration
	// Uptime returns the total running time of the box. Without it, nothing expires. Now is the wall
	// clock, and defaults to time.Now.
	Uptime func() time.Duration
	Now    func() time.Time
}

// Usage describes the content of a store.
type Usage struct {
	Bytes      int64 // disk space, in whole blocks
	Objects    int64
	Snapshots  int
	LastCommit time.Time
	Dropped    int64 // the number of files that were ever found damaged, or missing although needed
	// IsFull means that the store has refused data since the last commit. UnfinishedBytes is the part
	// of Bytes that belongs to no snapshot, because runs have failed or are in progress.
	IsFull          bool
	UnfinishedBytes int64
	HasPins         bool // see [Dir.Pin]
	// EarlierSnapshots counts the snapshots that are neither the newest nor pinned.
	EarlierSnapshots int
	// No snapshot expires while one of the following is true.
	KeepsEverything bool // see [Dir.SetKeepEverything]
	IsSuspended     bool // after [Dir.SuspendPruning] or the loss of the status file, until [Dir.ConfirmPruning]
	HasLostTooMuch  bool // until [Dir.ConfirmPruning], or until a snapshot needs the data again
}

// NeedsConfirmation reports whether pruning waits for [Dir.ConfirmPruning].
func (u Usage) NeedsConfirmation() bool { return u.IsSuspended || u.HasLostTooMuch }

// status is the content of the status file.
type status struct {
	Usage
	IsWriting bool // a batch may be incomplete
	NextScrub byte // the prefix that is scrubbed next
	ScrubsDue int  // the number of prefixes that are due, at most 256
}

// Dir is a backup directory that is open for writing. It implements [format.Store], and is safe for
// concurrent use. It loads its index when that is first needed.
type Dir struct {
	Reader
	cfg        Config
	fileSystem fileSystem
	lock       *os.File
	activity   *Activity // may be nil

	// gate is held for reading by Put, which changes the index only under mu. All other users of the
	// index hold gate exclusively.
	gate           sync.RWMutex
	isClosed       bool
	wasInterrupted bool // the previous writer did not close the store
	index          *index
	prefixLocks    [256]sync.Mutex                // held by Put
	isAuthentic    func(format.Name, []byte) bool // see [Dir.VerifyWith]
	keys           format.Keys                    // see [Dir.IdentifyWith]
	isExhausted    bool                           // nothing could be freed since the last scan
	removedFiles   atomic.Int64                   // counts what pruning has removed

	mu         sync.Mutex // guards the fields below and the quota in cfg
	status     status
	batch      []object // written but not synced
	batchBytes int64
}

// Open opens or creates a store. The error wraps [ErrBusy] while another Dir has it open.
func Open(cfg Config) (*Dir, error) {
	return callAs(cfg.Owner, func() (*Dir, error) { return open(cfg) })
}

func open(cfg Config) (*Dir, error) {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Uptime == nil {
		cfg.Uptime = func() time.Duration { return 0 }
	}
	d := &Dir{Reader: Reader{fs: cmp.Or[vfs.FS](cfg.FS, vfs.OS{}), dir: cfg.Dir}, cfg: cfg}
	if _, err := d.headerNumbers(); cfg.MustExist && errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("open %s: %w", d.dir, format.ErrNoBackup)
	}
	err := d.fs.MkdirAll(path.Join(d.dir, snapshotsDir))
	if err == nil && cfg.FS == nil {
		d.fs = ownerFS{osFS{}, cfg.Owner}
		if d.fileSystem, err = inspect(d.dir); err == nil {
			d.lock, err = lockDir(d.dir)
		}
	}
	if err == nil {
		err = d.createObjectsDir()
	}
	if err != nil {
		d.lock.Close() // it may be nil
		return nil, markFull(err)
	}
	if b, err := d.readFile(path.Join(d.dir, statusFile), 4096); err != nil || json.Unmarshal(b, &d.status) != nil {
		numbers, _ := d.headerNumbers()
		d.status = status{Usage: Usage{IsSuspended: len(numbers) > 0}} // a keeper may have wanted everything kept
	}
	d.wasInterrupted = d.status.IsWriting
	return d, nil
}

// Close makes all objects durable, and releases the directory.
func (d *Dir) Close() (err error) {
	d.gate.Lock()
	defer d.gate.Unlock()
	if d.index != nil {
		if err = d.syncBatch(); err == nil && d.index.fileSize == 0 {
			err = d.saveIndex()
		}
		err = cmp.Or(err, d.updateStatus(func(s *status) { s.IsWriting = s.IsWriting && err != nil }))
	}
	d.index, d.isClosed = nil, true
	d.lock.Close()                               // it may be nil or closed
	return ignore(markFull(err), format.ErrFull) // a scan can repeat the bookkeeping
}

// Usage returns the usage, without reading the disk.
func (d *Dir) Usage() Usage {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.status.Usage
}

// IsSmall reports whether the store is no larger than [Config.MaxSmallBytes].
func (d *Dir) IsSmall() bool { return d.Usage().Bytes <= cmp.Or(d.cfg.MaxSmallBytes, 64<<20) }

// Dropped returns [Usage.Dropped].
func (d *Dir) Dropped() int64 { return d.Usage().Dropped }

// SetQuota changes [Config.MaxBytes]. A quota below the usage removes nothing.
func (d *Dir) SetQuota(maxBytes int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.cfg.MaxBytes = maxBytes
}

// updateStatus changes the status and saves it. The change takes effect even if saving fails.
func (d *Dir) updateStatus(change func(*status)) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	change(&d.status)
	b, err := json.Marshal(d.status)
	if err != nil {
		return err
	}
	return markFull(d.replaceFile(path.Join(d.dir, statusFile), func(f vfs.File) error { return writeWithChecksum(f, statusFile, b) }))
}

// exclusively calls fn while the index is loaded, all objects are durable and no Put runs. With
// rescans, the index is first compared with the directory.
func (d *Dir) exclusively(ctx context.Context, rescans bool, fn func() error) (err error) {
	d.gate.Lock()
	defer d.gate.Unlock()
	if d.isClosed {
		return fs.ErrClosed
	}
	d.isExhausted = d.isExhausted && !rescans
	if d.index == nil {
		err = d.load(ctx)
	} else if err = d.syncBatch(); err == nil && rescans {
		err = d.scan(ctx, false)
	}
	if err == nil {
		err = fn()
	}
	return markFull(err)
}

// Names implements [format.Store]. It lists the directory, so it notices files that have gone. It
// also reads suspect files again.
func (d *Dir) Names(ctx context.Context) (*format.NameSet, error) {
	names := &format.NameSet{}
	return names, d.exclusively(ctx, true, func() error {
		if err := d.retrySuspects(ctx); err != nil {
			return err
		}
		for o := range d.index.all() {
			names.Add(o.name)
		}
		return nil
	})
}

// Get implements [format.Source]. It sets a damaged object aside, so that the next run replaces it,
// and makes the next [Dir.Maintain] look for more damage in all objects.
func (d *Dir) Get(ctx context.Context, name format.Name) ([]byte, error) {
	data, err := d.readObject(ctx, name)
	if isDamaged(err) {
		_ = d.dropIfDamaged(ctx, name) // the damage is the error that matters
		_ = d.updateStatus(func(s *status) { s.ScrubsDue = 256 })
	}
	if err != nil {
		return d.fallBack(ctx, name, err)
	}
	return data, nil
}

// Put implements [format.Store].
func (d *Dir) Put(ctx context.Context, name format.Name, data []byte) error {
	if len(data) > format.MaxObjectSize {
		return fmt.Errorf("store object of %d bytes: %w", len(data), fs.ErrInvalid)
	}
	return d.withRoom(ctx, nil, func() error { return d.put(ctx, name, data) })
}

func (d *Dir) put(ctx context.Context, name format.Name, data []byte) error {
	for ctx.Err() == nil {
		if isDone, err := d.tryPut(name, data); isDone {
			return markFull(err)
		}
		if err := d.exclusively(ctx, false, d.prepareWriting); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// prepareWriting saves what recovery from a power cut during a Put relies on.
func (d *Dir) prepareWriting() error {
	if d.index.fileSize == 0 {
		if err := d.saveIndex(); err != nil {
			return err
		}
	}
	return d.updateStatus(func(s *status) { s.IsWriting = true })
}

// tryPut stores an object, unless prepareWriting must be called first.
func (d *Dir) tryPut(name format.Name, data []byte) (isDone bool, err error) {
	d.gate.RLock()
	defer d.gate.RUnlock()
	d.prefixLocks[name[0]].Lock()
	defer d.prefixLocks[name[0]].Unlock()
	o := newObject(name, len(data))
	d.mu.Lock()
	isKnown := d.index != nil && d.index.has(name)
	isReady := d.index != nil && d.index.fileSize > 0 && d.status.IsWriting
	if isReady && d.index.Full != nil { // the store's clock may lag, and the object must get its 30 days
		o.lastDay = dayOf(d.index.Clock + maxCommitGap + day)
	}
	d.mu.Unlock()
	if isKnown || !isReady {
		return isKnown, nil
	}
	if err := d.reserve(o.size()); err != nil {
		return true, err
	}
	err = d.writeObject(name, data)
	if errors.Is(err, fs.ErrExist) { // somebody has copied the file here since the last scan
		_, err = d.readFile(d.objectPath(name), format.MaxObjectSize)
	}
	d.mu.Lock()
	if err == nil {
		d.index.add(o)
		d.batch, d.batchBytes = append(d.batch, o), d.batchBytes+o.size()
	} else {
		d.status.Bytes, d.status.Objects = d.status.Bytes-d.fileSystem.cost(o.size()), d.status.Objects-1
	}
	isBatchFull := len(d.batch) >= maxBatchObjects || d.batchBytes >= maxBatchBytes
	d.mu.Unlock()
	if err == nil && isBatchFull {
		err = d.syncBatch()
	}
	return true, err
}

// MaxObjects returns how many objects a store with a quota accepts.
func MaxObjects(quota int64) int64 { return 100_000 + quota/(256<<10) }

// reserve adds a file to the usage, or returns [format.ErrFull].
func (d *Dir) reserve(size int64) error {
	cost := d.fileSystem.cost(size)
	if room := d.diskRoom(); cost > room {
		return fmt.Errorf("%d bytes are free in %s: %w", room, d.dir, format.ErrFull)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if quota := d.cfg.MaxBytes; quota > 0 && (d.status.Bytes+cost > quota || d.status.Objects >= MaxObjects(quota)) {
		return fmt.Errorf("quota of %s: %w", d.dir, format.ErrFull)
	}
	d.status.Bytes, d.status.Objects = d.status.Bytes+cost, d.status.Objects+1
	return nil
}

// syncBatch makes the current batch durable. If that fails, it removes the batch, whose files may
// read correctly from the cache although they never reach the disk.
func (d *Dir) syncBatch() error {
	d.mu.Lock()
	batch := d.batch
	d.batch, d.batchBytes = nil, 0
	d.mu.Unlock()
	err := d.syncObjects(batch)
	d.mu.Lock()
	defer d.mu.Unlock()
	if err == nil && len(batch) > 0 {
		d.appendToIndex(batch)
	} else if err != nil {
		for _, o := range batch {
			_ = d.remove(d.objectPath(o.name)) // the disk may be gone
			d.index.markAbsent(o.name)
		}
	}
	return err
}
