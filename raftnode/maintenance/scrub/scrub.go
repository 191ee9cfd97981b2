// Package scrub detects corruption by reading all data that a box stores before a user needs it.
// The data consists of chunks (content-addressed pieces of files) and the state files of the box's
// replicas.
//
// A scrub pass runs once a month, slowly enough not to affect users, or at full speed on request.
// Its progress is saved across restarts. The package only finds corruption; the caller repairs it.
package scrub

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"iter"
	"log/slog"
	"sync"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/sleep"
	"redhen/provision/wire"
	"redhen/raftnode/storage/chunk"
)

// Defaults for the zero values of [Config].
const (
	DefaultInterval             = 30 * 24 * time.Hour
	DefaultScheduledBytesPerSec = 256 << 10
	DefaultOnDemandBytesPerSec  = 64 << 20
)

const (
	dueCheckInterval        = 10 * time.Minute       // how often to check whether a pass is due
	checkpointInterval      = 5 * time.Minute        // how often to save the progress of a pass
	repairBatchSize         = 64                     // a repair runs whenever this many corrupt chunks have been found
	diskIdlePeriod          = 250 * time.Millisecond // time without user I/O before the next chunk is read
	maxDiskIdleWait         = 10 * time.Second       // longest wait for an idle period
	maxDiskIdleWaitOnDemand = time.Second            // longest wait for an idle period during an on-demand pass
	maxCheckpointSize       = 4 << 10                // size limit of the checkpoint file in bytes
)

// ChunkStore is the store whose chunks are verified. [chunk.Store] implements it.
type ChunkStore interface {
	// AllAfter iterates over the chunks whose hashes are greater than h, in hash order.
	AllAfter(h chunk.Hash) iter.Seq[chunk.Hash]
	// Verify reads a chunk from the disk and checks it. [chunk.ErrMissing] means that the chunk was
	// removed in the meantime.
	Verify(h chunk.Hash) (size int64, err error)
	Usage() (chunks int, bytes int64)
	// CachedUsage returns the number and size of the chunks as far as they have been counted,
	// without waiting for the disk.
	CachedUsage() (chunks int, bytes int64)
	// AccessCount returns a counter that increases when users read or write chunks.
	AccessCount() uint64
}

var _ ChunkStore = (*chunk.Store)(nil)

// Config configures a [Scrubber]. CheckpointPath, ChunkStore, VerifyStateFiles, RepairCorruptChunks and Logger are
// required.
type Config struct {
	CheckpointPath string // file that stores the progress
	ChunkStore     ChunkStore
	// VerifyStateFiles is called at the start of a pass. It verifies the data that is not stored in
	// chunks and looks for missing chunks. It returns the number of state files read and the number
	// that were corrupt.
	VerifyStateFiles func(ctx context.Context) (read, bad int)
	// RepairCorruptChunks fetches replacements for the chunks that were found corrupt. It returns the number of
	// chunks that it could not fetch.
	RepairCorruptChunks func(ctx context.Context) (unrepaired int)
	Logger              *slog.Logger

	Now           func() time.Time // wall clock; nil means time.Now
	Interval      time.Duration    // time between the starts of two passes; 0 means DefaultInterval
	ScheduledRate int64            // bytes/s of a scheduled pass, raised to finish in time; 0 means DefaultScheduledBytesPerSec
	OnDemandRate  int64            // bytes/s while a caller waits in ScrubNow; 0 means DefaultOnDemandBytesPerSec
}

// PassStats holds the statistics of one scrub pass over all data. Times are in milliseconds since
// the Unix epoch.
type PassStats struct {
	StartedAt             int64 `cbor:"1,keyasint,omitempty"`
	FinishedAt            int64 `cbor:"2,keyasint,omitempty"` // zero while the pass is running
	ChunksRead            int   `cbor:"3,keyasint,omitempty"`
	BytesRead             int64 `cbor:"4,keyasint,omitempty"`
	CorruptChunkCount     int   `cbor:"5,keyasint,omitempty"`
	UnrepairedChunkCount  int   `cbor:"6,keyasint,omitempty"` // corrupt chunks not yet available from another box
	StateFilesRead        int   `cbor:"7,keyasint,omitempty"`
	CorruptStateFileCount int   `cbor:"8,keyasint,omitempty"`
}

// Status describes the progress of scrubbing.
type Status struct {
	CurrentPass    PassStats `cbor:"1,keyasint"`           // the running pass; zero between passes
	LastPass       PassStats `cbor:"2,keyasint"`           // the last completed pass; zero if there is none
	TotalBytes     int64     `cbor:"3,keyasint,omitempty"` // size of all chunks
	FirstStartedAt int64     `cbor:"4,keyasint,omitempty"` // when this box first scrubbed or began waiting for its first pass
}

// checkpoint is the content of the checkpoint file.
type checkpoint struct {
	Status
	LastChunk chunk.Hash `cbor:"9,keyasint"` // the last chunk read in the current pass
}

// Scrubber verifies all stored data periodically and on demand. Its methods are safe for concurrent
// use.
type Scrubber struct {
	cfg           Config
	passRequested chan struct{} // holds a token when an on-demand pass was requested

	mu                      sync.Mutex // guards the fields below
	progress                checkpoint
	onDemandWaiterCount     int           // number of callers waiting in ScrubNow
	passEnded               chan struct{} // closed and replaced when a pass ends
	lastFinishedOnDemandSeq int           // sequence number of the last completed on-demand pass
	lastStartedOnDemandSeq  int           // number of on-demand passes started
}

// Open returns a [Scrubber] that resumes from the checkpoint file. If the file cannot be read,
// scrubbing starts from the beginning.
func Open(cfg Config) *Scrubber {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	cfg.Interval = cmp.Or(cfg.Interval, DefaultInterval)
	cfg.ScheduledRate = cmp.Or(cfg.ScheduledRate, DefaultScheduledBytesPerSec)
	cfg.OnDemandRate = cmp.Or(cfg.OnDemandRate, DefaultOnDemandBytesPerSec)
	s := &Scrubber{cfg: cfg, passRequested: make(chan struct{}, 1), passEnded: make(chan struct{})}
	b, err := atomicfile.ReadWithBackup(cfg.CheckpointPath, maxCheckpointSize)
	if err == nil {
		s.progress, err = decodeCheckpoint(b)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		cfg.Logger.Warn("cannot read or write scrub checkpoint", "err", err)
	}
	if s.progress.FirstStartedAt == 0 {
		s.progress.FirstStartedAt = cfg.Now().UnixMilli()
	}
	return s
}

func decodeCheckpoint(b []byte) (p checkpoint, err error) {
	if err := wire.Unmarshal(b, &p); err != nil {
		return checkpoint{}, err
	}
	return p, nil
}

// Status returns the progress of scrubbing.
func (s *Scrubber) Status() Status {
	_, total := s.cfg.ChunkStore.CachedUsage()
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.progress.Status
	st.TotalBytes = total
	return st
}

// Run scrubs on schedule until ctx is canceled, and then returns nil. The first pass is due
// immediately, because even a new box may have been given an old, worn SD card.
func (s *Scrubber) Run(ctx context.Context) error {
	tick := time.NewTicker(dueCheckInterval)
	defer tick.Stop()
	for {
		requested := false
		select {
		case <-ctx.Done():
			s.saveCheckpoint()
			return nil
		case <-s.passRequested:
			requested = true
		case <-tick.C:
		}
		for requested || s.isPassDue() {
			if requested = s.runPass(ctx, requested); ctx.Err() != nil {
				break
			}
		}
	}
}

// isPassDue reports whether a pass is running or should start. If the clock has jumped back to
// before the last pass, the next pass is still delayed by at most the configured interval.
func (s *Scrubber) isPassDue() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.cfg.Now().UnixMilli()
	s.progress.LastPass.StartedAt = min(s.progress.LastPass.StartedAt, now)
	return s.progress.CurrentPass.StartedAt != 0 || now-s.progress.LastPass.StartedAt >= s.cfg.Interval.Milliseconds()
}

// ScrubNow starts a new pass from the beginning at the on-demand rate, waits for it, and returns
// its statistics. If onProgress is not nil, it is called with the status once a second. If ctx is
// canceled, the pass continues at the scheduled rate.
func (s *Scrubber) ScrubNow(ctx context.Context, onProgress func(Status)) (PassStats, error) {
	s.mu.Lock()
	s.onDemandWaiterCount++
	want := s.lastStartedOnDemandSeq + 1
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.onDemandWaiterCount--
	}()
	s.requestPass()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		s.mu.Lock()
		passEnded, last, done := s.passEnded, s.progress.LastPass, s.lastFinishedOnDemandSeq >= want
		s.mu.Unlock()
		if done {
			return last, nil
		}
		select {
		case <-passEnded:
		case <-tick.C:
			if onProgress != nil {
				onProgress(s.Status())
			}
		case <-ctx.Done():
			return PassStats{}, ctx.Err()
		}
	}
}

// requestPass requests a new pass, unless a request is already pending.
func (s *Scrubber) requestPass() { sleep.Wake(s.passRequested) }

// runPass runs a scrub pass over all data. It resumes an interrupted pass, unless restart is true.
// It reports whether it stopped early because a new pass was requested.
func (s *Scrubber) runPass(ctx context.Context, restart bool) (again bool) {
	seq := s.beginPass(ctx, restart)
	saved, bad := time.Now(), 0
	for h := range s.cfg.ChunkStore.AllAfter(s.lastVerifiedChunk()) {
		size, corrupt := s.verifyChunk(h)
		s.recordChunkRead(h, size, corrupt)
		if corrupt {
			bad++
		}
		if bad == repairBatchSize {
			s.repairChunks(ctx)
			bad = 0
		}
		if time.Since(saved) >= checkpointInterval {
			saved = time.Now()
			s.saveCheckpoint()
		}
		if !s.throttle(ctx, size) {
			return false
		}
		select {
		case <-s.passRequested:
			return true
		default:
		}
	}
	if s.repairChunks(ctx); ctx.Err() == nil {
		s.finishPass(seq)
	}
	return false
}

// beginPass starts a pass if none is running or if restart is true. It returns the sequence number
// of the latest on-demand pass.
func (s *Scrubber) beginPass(ctx context.Context, restart bool) (seq int) {
	s.mu.Lock()
	if restart {
		s.lastStartedOnDemandSeq++
	}
	seq = s.lastStartedOnDemandSeq
	begins := restart || s.progress.CurrentPass.StartedAt == 0
	if begins {
		s.progress.CurrentPass, s.progress.LastChunk = PassStats{StartedAt: s.cfg.Now().UnixMilli()}, chunk.Hash{}
	}
	s.mu.Unlock()
	if !begins {
		return seq
	}
	read, bad := s.cfg.VerifyStateFiles(ctx)
	s.mu.Lock()
	s.progress.CurrentPass.StateFilesRead, s.progress.CurrentPass.CorruptStateFileCount = read, bad
	s.mu.Unlock()
	s.saveCheckpoint()
	return seq
}

func (s *Scrubber) lastVerifiedChunk() chunk.Hash {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.progress.LastChunk
}

func (s *Scrubber) verifyChunk(h chunk.Hash) (size int64, corrupt bool) {
	size, err := s.cfg.ChunkStore.Verify(h)
	if err != nil && !errors.Is(err, chunk.ErrMissing) {
		s.cfg.Logger.Warn("chunk failed verification during scrub", "err", err)
		return 0, true
	}
	return size, false
}

func (s *Scrubber) recordChunkRead(h chunk.Hash, size int64, corrupt bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.progress.LastChunk = h
	s.progress.CurrentPass.ChunksRead++
	s.progress.CurrentPass.BytesRead += size
	if corrupt {
		s.progress.CurrentPass.CorruptChunkCount++
	}
}

func (s *Scrubber) repairChunks(ctx context.Context) {
	unrepaired := s.cfg.RepairCorruptChunks(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.progress.CurrentPass.UnrepairedChunkCount = unrepaired
}

// finishPass completes the current pass. The seq argument is the sequence number of the latest
// on-demand pass at the time this pass started.
func (s *Scrubber) finishPass(seq int) {
	s.mu.Lock()
	s.progress.CurrentPass.FinishedAt = s.cfg.Now().UnixMilli()
	s.progress.LastPass, s.progress.CurrentPass, s.progress.LastChunk = s.progress.CurrentPass, PassStats{}, chunk.Hash{}
	s.lastFinishedOnDemandSeq = seq
	last := s.progress.LastPass
	close(s.passEnded)
	s.passEnded = make(chan struct{})
	s.mu.Unlock()
	s.cfg.Logger.Info("scrub finished", "chunks", last.ChunksRead, "bytes", last.BytesRead, "bad", last.CorruptChunkCount, "left", last.UnrepairedChunkCount, "lists", last.StateFilesRead)
	s.saveCheckpoint()
}

func (s *Scrubber) saveCheckpoint() {
	s.mu.Lock()
	b := wire.MustMarshal(s.progress)
	s.mu.Unlock()
	if err := atomicfile.WriteWithBackup(s.cfg.CheckpointPath, b); err != nil {
		s.cfg.Logger.Warn("cannot read or write scrub checkpoint", "err", err) // at worst some chunks are verified again after a restart
	}
}

// throttle applies the rate limit after size bytes were read, and then waits a limited time for
// user I/O to pause. It returns false if ctx is canceled.
func (s *Scrubber) throttle(ctx context.Context, size int64) bool {
	s.mu.Lock()
	onDemand := s.onDemandWaiterCount > 0
	s.mu.Unlock()
	rate, maxWait := s.scheduledReadRate(), maxDiskIdleWait
	if onDemand {
		rate, maxWait = s.cfg.OnDemandRate, maxDiskIdleWaitOnDemand
	}
	wait := time.Duration(float64(size) / float64(rate) * float64(time.Second))
	reads := s.cfg.ChunkStore.AccessCount()
	if !s.sleep(ctx, wait) {
		return false
	}
	if onDemand && s.cfg.ChunkStore.AccessCount() == reads {
		return true // there was no user I/O
	}
	for until := time.Now().Add(maxWait); time.Now().Before(until); {
		reads := s.cfg.ChunkStore.AccessCount()
		if !s.sleep(ctx, diskIdlePeriod) {
			return false
		}
		if s.cfg.ChunkStore.AccessCount() == reads {
			break
		}
	}
	return true
}

// scheduledReadRate returns the rate of a scheduled pass in bytes per second. The rate is high
// enough to finish within two thirds of the interval between passes.
func (s *Scrubber) scheduledReadRate() int64 {
	_, total := s.cfg.ChunkStore.Usage()
	return max(s.cfg.ScheduledRate, int64(float64(total)/(s.cfg.Interval.Seconds()*2/3)))
}

// sleep waits for d, or until a new pass is requested. It returns false if ctx is canceled.
func (s *Scrubber) sleep(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-s.passRequested:
		s.requestPass() // this select consumed the request for a new pass, so put it back for runPass
	case <-ctx.Done():
		return false
	}
	return true
}
