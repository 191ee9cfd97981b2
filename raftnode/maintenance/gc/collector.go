// Package gc removes the chunks (content-addressed pieces of files) that are no longer needed.
//
// A sweep asks which chunks are needed and condemns the others, which marks them for removal. It
// removes a chunk that is still not needed after it has been condemned for a grace period. The
// grace period is a week of running time, or a day while the disk is full. A chunk may come into
// use between the query and the removal. The chunk store then rescues the chunk and refuses to
// remove it (see [chunk.Store.RemoveGarbage]). A chunk is also kept while it is leased, which means
// that this box has promised another box to keep it.
//
// The package does not know what references chunks, or when the set of references can be
// determined. The caller provides both through [Config].
//
// When disk space is needed immediately, [Collector.CollectNow] asks all users of chunks instead of
// waiting for the grace period. A [ReclaimEstimator] computes which further deletions would free
// space.
package gc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"redhen/raftnode/storage/chunk"
)

// Defaults for the zero values of [Config], and the shortened grace period.
const (
	DefaultGracePeriod   = 7 * 24 * time.Hour
	DefaultSweepInterval = 6 * time.Hour
	// DiskFullGracePeriod is the upper limit on the grace period while the disk is full.
	DiskFullGracePeriod = 24 * time.Hour
)

// Config configures a [Collector]. ChunkStore, ListNeededChunks, CheckRemovalAllowed,
// RunningTimeMillis and Logger are required.
type Config struct {
	ChunkStore *chunk.Store
	// ListNeededChunks calls visit for each chunk that is needed on this box. It must read the
	// places that reference chunks in the order in which a write passes through them, so that it
	// cannot miss a write that moves on meanwhile: the journal of pending writes, then the Raft
	// log, then the file catalog. An error means that the set of needed chunks is unknown, and the
	// garbage collection then changes nothing.
	ListNeededChunks func(ctx context.Context, visit func(chunk.Hash)) error
	// CheckRemovalAllowed returns the reason why no chunk may be removed now, or nil if removal is
	// allowed.
	CheckRemovalAllowed func(ctx context.Context) error
	// RunningTimeMillis returns the time in milliseconds on a clock that advances only while the box runs.
	RunningTimeMillis func() int64
	Logger            *slog.Logger
	// IsDiskFull reports whether the disk accepts no new data. A full disk shortens the grace
	// period, so that abandoned uploads that never became files are removed sooner. If the function
	// is nil, the disk is never considered full.
	IsDiskFull func() bool
	// ChunksToRetain protects chunks from [Collector.CollectNow], which otherwise removes unneeded
	// chunks without a grace period. It is given a sorted list of those chunks and returns the ones
	// that must stay until their grace period ends. If the function is nil, no chunks are retained.
	ChunksToRetain func(ctx context.Context, unneeded []chunk.Hash) (map[chunk.Hash]bool, error)

	GracePeriod   time.Duration // how long a chunk must stay unneeded while the box runs; 0 means DefaultGracePeriod
	SweepInterval time.Duration // time between sweeps; 0 means DefaultSweepInterval
}

// Collector removes unneeded chunks. Its methods are safe for concurrent use.
type Collector struct {
	cfg Config

	sweepMu sync.Mutex // serializes calls to Sweep

	mu     sync.Mutex // guards the fields below
	status Status
}

// Status describes the result of the last sweep.
type Status struct {
	ChunksInGracePeriod        int    // apparently unneeded chunks that are still in their grace period
	RemovedChunkCount          int    // chunks removed since the process started
	BlockedReason              string // why the last sweep did nothing; empty if it completed
	LastSweepRunningTimeMillis int64  // Config.RunningTimeMillis at the last completed sweep; zero if none since startup
}

// New returns a [Collector] with the given configuration.
func New(cfg Config) *Collector {
	cfg.GracePeriod = cmp.Or(cfg.GracePeriod, DefaultGracePeriod)
	cfg.SweepInterval = cmp.Or(cfg.SweepInterval, DefaultSweepInterval)
	return &Collector{cfg: cfg}
}

// Status returns the result of the last sweep.
func (c *Collector) Status() Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.status
}

// Run sweeps periodically until ctx is canceled, and then returns nil.
func (c *Collector) Run(ctx context.Context) error {
	tick := time.NewTicker(c.cfg.SweepInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		if err := c.Sweep(ctx); err != nil && ctx.Err() == nil {
			c.cfg.Logger.Info("cannot collect garbage", "err", err)
		}
	}
}

// Sweep runs one collection pass and removes the chunks whose grace period has expired. It returns
// an error if the pass was blocked or failed.
func (c *Collector) Sweep(ctx context.Context) error {
	c.sweepMu.Lock()
	defer c.sweepMu.Unlock()
	removed, waiting, err := c.sweep(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.status.RemovedChunkCount += removed
	c.status.BlockedReason = ""
	if err != nil {
		c.status.BlockedReason = err.Error()
		return err
	}
	c.status.ChunksInGracePeriod, c.status.LastSweepRunningTimeMillis = waiting, c.cfg.RunningTimeMillis()
	return nil
}

func (c *Collector) sweep(ctx context.Context) (removed, waiting int, err error) {
	if err := c.cfg.CheckRemovalAllowed(ctx); err != nil {
		return 0, 0, err
	}
	now := max(c.cfg.RunningTimeMillis(), 1)
	n, _ := c.cfg.ChunkStore.Usage()
	grace := c.gracePeriod().Milliseconds()
	needed := newBloomFilter(n)
	if err := c.cfg.ListNeededChunks(ctx, needed.add); err != nil {
		return 0, 0, fmt.Errorf("determine chunks in use: %w", err)
	}
	plan := c.classifyChunks(ctx, needed, now, grace)
	if err := ctx.Err(); err != nil {
		return 0, 0, err
	}
	if err := c.cfg.ChunkStore.MarkInUse(plan.toRescue...); err != nil {
		return 0, 0, err
	}
	if err := c.cfg.ChunkStore.MarkGarbage(plan.toCondemn, now); err != nil {
		return 0, 0, err
	}
	if err := c.cfg.CheckRemovalAllowed(ctx); err != nil {
		return 0, 0, err
	}
	removed, err = c.removeExpired(ctx, plan.toRemove, now-grace)
	return removed, plan.inGracePeriodCount + len(plan.toCondemn), err
}

// gracePeriod returns how long a chunk must be unneeded before it is removed.
func (c *Collector) gracePeriod() time.Duration {
	if c.cfg.IsDiskFull != nil && c.cfg.IsDiskFull() {
		return min(c.cfg.GracePeriod, DiskFullGracePeriod)
	}
	return c.cfg.GracePeriod
}

// sweepPlan groups the stored chunks by the action that a sweep takes on them.
type sweepPlan struct {
	toRescue, toCondemn, toRemove []chunk.Hash
	inGracePeriodCount            int
}

func (c *Collector) classifyChunks(ctx context.Context, needed *bloomFilter, now, grace int64) (f sweepPlan) {
	for h := range c.cfg.ChunkStore.All() {
		if ctx.Err() != nil {
			break
		}
		since := c.cfg.ChunkStore.GarbageSince(h)
		switch {
		case needed.mayContain(h) || c.cfg.ChunkStore.IsLeased(h):
			if since > 0 {
				f.toRescue = append(f.toRescue, h)
			}
		case since > now: // marked as garbage in the future, so the clock was reset; restart the grace period
			f.toRescue, f.toCondemn = append(f.toRescue, h), append(f.toCondemn, h)
		case since == 0:
			f.toCondemn = append(f.toCondemn, h)
		case now-since >= grace:
			f.toRemove = append(f.toRemove, h)
		default:
			f.inGracePeriodCount++
		}
	}
	return f
}

// removeExpired removes the chunks in expired, whose grace period has ended. It keeps any that have
// come back into use or that this box has meanwhile promised another box to keep. A chunk is
// removed only if it was marked as garbage at or before the time since.
func (c *Collector) removeExpired(ctx context.Context, expired []chunk.Hash, since int64) (removed int, err error) {
	for _, h := range expired {
		if err := ctx.Err(); err != nil {
			return removed, err
		}
		err := c.cfg.ChunkStore.RemoveGarbage(h, since)
		switch {
		case err == nil:
			removed++
		case !errors.Is(err, chunk.ErrNotGarbage) && !errors.Is(err, chunk.ErrLeased):
			return removed, err
		}
	}
	if removed == 0 {
		return 0, nil
	}
	c.cfg.Logger.Info("garbage removed", "chunks", removed)
	return removed, c.cfg.ChunkStore.PruneGarbageList()
}
