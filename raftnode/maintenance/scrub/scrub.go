// Package scrub reads everything again that a box keeps, before somebody needs it:
// once a month, so slowly that nobody notices, or at once when somebody asks. Where
// it is, it remembers across restarts. What it finds, others mend.
package scrub

import (
	"context"
	"errors"
	"io/fs"
	"iter"
	"log/slog"
	"sync"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/wire"
	"redhen/raftnode/storage/chunk"
)

// What stands for the zero values of Config.
const (
	DefaultInterval      = 30 * 24 * time.Hour
	DefaultScheduledRate = 256 << 10
	DefaultOnDemandRate  = 64 << 20
)

const (
	dueCheckInterval    = 10 * time.Minute       // whether a round is due
	checkpointInterval  = 5 * time.Minute        // of a round's position
	repairBatchSize     = 64                     // damaged chunks
	diskIdlePeriod      = 250 * time.Millisecond // without people's reading before the next chunk
	maxIdleWait         = 10 * time.Second       // for calm
	maxIdleWaitOnDemand = time.Second            // for calm when somebody waits
	maxCheckpointSize   = 4 << 10                // bytes of the file of the position
)

// ChunkStore is what is read again; *chunk.Store is one.
type ChunkStore interface {
	// AllAfter visits the chunks above one in the order of their names.
	AllAfter(h chunk.Hash) iter.Seq[chunk.Hash]
	// Verify reads one from the disk. chunk.ErrMissing says that it has gone meanwhile.
	Verify(h chunk.Hash) (size int64, err error)
	Usage() (chunks int, bytes int64)
	// CachedUsage is the same as far as it is known by now.
	CachedUsage() (chunks int, bytes int64)
	// AccessCount grows when people read or write.
	AccessCount() uint64
}

var _ ChunkStore = (*chunk.Store)(nil)

// Config says what is scrubbed. Path, Chunks, Lists, Mend and Logger are needed.
type Config struct {
	CheckpointPath string // of the file that remembers the position
	Chunks         ChunkStore
	// VerifyStateFiles checks what is no chunk, and looks for chunks that are missing, at the
	// beginning of a round: how many lists were read, and were bad.
	VerifyStateFiles func(ctx context.Context) (read, bad int)
	// Repair fetches what was found damaged, and returns how many chunks could not be had.
	Repair func(ctx context.Context) (unrepaired int)
	Logger *slog.Logger

	Now           func() time.Time // the clock on the wall; nil: time.Now
	Interval      time.Duration    // from the beginning of a round to that of the next; 0: DefaultInterval
	ScheduledRate int64            // bytes in a second on schedule, more when the round would not end in time; 0: DefaultScheduledRate
	OnDemandRate  int64            // bytes in a second when somebody waits; 0: DefaultOnDemandRate
}

// PassStats is one time through everything. Times are in milliseconds since the Unix epoch.
type PassStats struct {
	StartedAt         int64 `cbor:"1,keyasint,omitempty"`
	FinishedAt        int64 `cbor:"2,keyasint,omitempty"` // zero: it is not at its end
	ChunksRead        int   `cbor:"3,keyasint,omitempty"` // read
	BytesRead         int64 `cbor:"4,keyasint,omitempty"` // read
	CorruptChunks     int   `cbor:"5,keyasint,omitempty"` // chunks that were damaged
	UnrepairedChunks  int   `cbor:"6,keyasint,omitempty"` // of them, those that could not be had elsewhere yet
	StateFilesRead    int   `cbor:"7,keyasint,omitempty"` // state files read
	CorruptStateFiles int   `cbor:"8,keyasint,omitempty"`
}

// Status is where the scrub is.
type Status struct {
	CurrentPass    PassStats `cbor:"1,keyasint"`           // under way; the zero value between rounds
	LastPass       PassStats `cbor:"2,keyasint"`           // the last one that came to its end; the zero value: none yet
	TotalBytes     int64     `cbor:"3,keyasint,omitempty"` // bytes of all chunks
	FirstStartedAt int64     `cbor:"4,keyasint,omitempty"` // when this box scrubbed first, or began to wait for it
}

// checkpoint is what the file remembers.
type checkpoint struct {
	Status
	LastChunk chunk.Hash `cbor:"9,keyasint"` // the last chunk that was read in Round
}

// Scrubber reads everything again. Its methods are safe for concurrent use.
type Scrubber struct {
	cfg           Config
	passRequested chan struct{} // has a token when somebody asked for a round at once

	mu               sync.Mutex // guards what follows
	progress         checkpoint
	onDemandWaiters  int           // callers of ScrubNow
	passEnded        chan struct{} // closed and renewed when a round ends
	onDemandFinished int           // rounds that somebody asked for and that ended
	onDemandStarted  int           // of those that were begun
}

// Open takes up where the file left off. A file that cannot be read begins anew.
func Open(cfg Config) *Scrubber {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Interval == 0 {
		cfg.Interval = DefaultInterval
	}
	if cfg.ScheduledRate == 0 {
		cfg.ScheduledRate = DefaultScheduledRate
	}
	if cfg.OnDemandRate == 0 {
		cfg.OnDemandRate = DefaultOnDemandRate
	}
	s := &Scrubber{cfg: cfg, passRequested: make(chan struct{}, 1), passEnded: make(chan struct{})}
	b, err := atomicfile.ReadWithBackup(cfg.CheckpointPath, maxCheckpointSize)
	if err == nil {
		s.progress, err = decodeCheckpoint(b)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		cfg.Logger.Warn("position of the scrub", "err", err)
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

// Status returns where the scrub is.
func (s *Scrubber) Status() Status {
	_, total := s.cfg.Chunks.CachedUsage()
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.progress.Status
	st.TotalBytes = total
	return st
}

// Run scrubs on schedule until ctx ends, and returns nil. The first round is due
// at once: a card may be old when it is new here.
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

// isPassDue reports whether a round is under way or should begin. A clock that jumped
// back before the last one does not keep the next one waiting for longer than Every.
func (s *Scrubber) isPassDue() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.cfg.Now().UnixMilli()
	if s.progress.LastPass.StartedAt > now {
		s.progress.LastPass.StartedAt = now
	}
	return s.progress.CurrentPass.StartedAt != 0 || now-s.progress.LastPass.StartedAt >= s.cfg.Interval.Milliseconds()
}

// ScrubNow goes through everything from the beginning, fast, and returns what came
// of it; tell, unless nil, hears every second where it is. When ctx ends, the round goes on
// at the pace of the schedule.
func (s *Scrubber) ScrubNow(ctx context.Context, onProgress func(Status)) (PassStats, error) {
	s.mu.Lock()
	s.onDemandWaiters++
	want := s.onDemandStarted + 1
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.onDemandWaiters--
	}()
	s.requestPass()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		s.mu.Lock()
		passEnded, last, done := s.passEnded, s.progress.LastPass, s.onDemandFinished >= want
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

// requestPass asks for a fresh round, unless somebody did just now.
func (s *Scrubber) requestPass() {
	select {
	case s.passRequested <- struct{}{}:
	default:
	}
}

// runPass goes through everything, or what is left of it. It reports whether it
// ended early because somebody asked for a fresh one.
func (s *Scrubber) runPass(ctx context.Context, restart bool) (again bool) {
	seq := s.beginPass(ctx, restart)
	saved, bad := time.Now(), 0
	for h := range s.cfg.Chunks.AllAfter(s.lastVerifiedChunk()) {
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

// beginPass begins a round unless one is under way; a fresh one anyway.
func (s *Scrubber) beginPass(ctx context.Context, restart bool) (seq int) {
	s.mu.Lock()
	if restart {
		s.onDemandStarted++
	}
	seq = s.onDemandStarted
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
	s.progress.CurrentPass.StateFilesRead, s.progress.CurrentPass.CorruptStateFiles = read, bad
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
	size, err := s.cfg.Chunks.Verify(h)
	if err != nil && !errors.Is(err, chunk.ErrMissing) {
		s.cfg.Logger.Warn("scrub", "err", err)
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
		s.progress.CurrentPass.CorruptChunks++
	}
}

func (s *Scrubber) repairChunks(ctx context.Context) {
	unrepaired := s.cfg.Repair(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.progress.CurrentPass.UnrepairedChunks = unrepaired
}

// finishPass ends a round. The number is that of the last one that somebody asked for
// when it began.
func (s *Scrubber) finishPass(seq int) {
	s.mu.Lock()
	s.progress.CurrentPass.FinishedAt = s.cfg.Now().UnixMilli()
	s.progress.LastPass, s.progress.CurrentPass, s.progress.LastChunk = s.progress.CurrentPass, PassStats{}, chunk.Hash{}
	s.onDemandFinished = seq
	last := s.progress.LastPass
	close(s.passEnded)
	s.passEnded = make(chan struct{})
	s.mu.Unlock()
	s.cfg.Logger.Info("scrubbed", "chunks", last.ChunksRead, "bytes", last.BytesRead, "bad", last.CorruptChunks, "left", last.UnrepairedChunks, "lists", last.StateFilesRead)
	s.saveCheckpoint()
}

func (s *Scrubber) saveCheckpoint() {
	s.mu.Lock()
	b := wire.MustMarshal(s.progress)
	s.mu.Unlock()
	if err := atomicfile.WriteWithBackup(s.cfg.CheckpointPath, b); err != nil {
		s.cfg.Logger.Warn("position of the scrub", "err", err) // some is read twice
	}
}

// throttle waits after size bytes, and until people let the disk alone for a moment;
// false when ctx has ended.
func (s *Scrubber) throttle(ctx context.Context, size int64) bool {
	s.mu.Lock()
	onDemand := s.onDemandWaiters > 0
	s.mu.Unlock()
	rate, maxWait := s.scheduledReadRate(), maxIdleWait
	if onDemand {
		rate, maxWait = s.cfg.OnDemandRate, maxIdleWaitOnDemand
	}
	wait := time.Duration(float64(size) / float64(rate) * float64(time.Second))
	reads := s.cfg.Chunks.AccessCount()
	if !s.sleep(ctx, wait) {
		return false
	}
	if onDemand && s.cfg.Chunks.AccessCount() == reads {
		return true // nobody has been at the disk
	}
	for until := time.Now().Add(maxWait); time.Now().Before(until); {
		reads := s.cfg.Chunks.AccessCount()
		if !s.sleep(ctx, diskIdlePeriod) {
			return false
		}
		if s.cfg.Chunks.AccessCount() == reads {
			break
		}
	}
	return true
}

// scheduledReadRate is what lets a round end when two thirds of the time to the next one are over.
func (s *Scrubber) scheduledReadRate() int64 {
	_, total := s.cfg.Chunks.Usage()
	return max(s.cfg.ScheduledRate, int64(float64(total)/(s.cfg.Interval.Seconds()*2/3)))
}

// sleep waits; less when somebody asks for a fresh round.
func (s *Scrubber) sleep(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-s.passRequested:
		s.requestPass() // round looks at it
	case <-ctx.Done():
		return false
	}
	return true
}
