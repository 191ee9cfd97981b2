// Package gc removes the chunks that nothing needs any more.
//
// A sweep asks what is needed, condemns the other chunks, and removes those that
// have been condemned for a week of running time and are not needed by this sweep
// either; of a day, while the disk is full. Between the question and the removal somebody may come to rely on a
// chunk: then the chunk store has rescued it, and does not remove it (see
// chunk.Store.RemoveGarbage). It does not know what needs chunks, nor when that can be
// known: both are told to it.
//
// Where room is needed now, Clear asks everybody instead of waiting, and a Scale says what else would make some.
package gc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"redhen/raftnode/storage/chunk"
)

// What stands for the zero values of Config.
const (
	DefaultGracePeriod   = 7 * 24 * time.Hour
	DefaultSweepInterval = 6 * time.Hour
	// DiskFullGracePeriod is what is left of a longer grace while the disk is full.
	DiskFullGracePeriod = 24 * time.Hour
)

// Config says what a Collector works with. Chunks, Needed, Blocked, Now and Logger are needed.
type Config struct {
	Chunks *chunk.Store
	// ListNeeded tells each chunk that something here needs; what is upstream comes
	// first: a write is in a journal, then in a log, then in a catalog. An error
	// says that it is not known: then nothing is touched.
	ListNeeded func(ctx context.Context, visit func(chunk.Hash)) error
	// CheckBlocked says why nothing may go now; nil: it may.
	CheckBlocked func(ctx context.Context) error
	// Now is a clock that counts running time only, in milliseconds.
	Now    func() int64
	Logger *slog.Logger
	// IsDiskFull reports whether the disk takes nothing new; nil: it never is. Then uploads that
	// were left and never got a name make room sooner.
	IsDiskFull func() bool
	// MustRetain returns those of some chunks, which are sorted and not needed, that must not go before their time; nil: none.
	MustRetain func(ctx context.Context, unneeded []chunk.Hash) (map[chunk.Hash]bool, error)

	GracePeriod   time.Duration // running time for which nothing must need a chunk; 0: DefaultGracePeriod
	SweepInterval time.Duration // from sweep to sweep; 0: DefaultSweepInterval
}

// Collector removes garbage. Its methods are safe for concurrent use.
type Collector struct {
	cfg Config

	sweepMu sync.Mutex // one Sweep at a time

	mu     sync.Mutex // guards what follows
	status Status
}

// Status is what the last sweep came to.
type Status struct {
	PendingChunks int    // chunks that nothing seems to need, and that still wait
	RemovedChunks int    // since the start
	BlockedReason string // why the last sweep did nothing; empty when it did
	LastSweepTime int64  // running time of the last one that did; zero: none since the start
}

// New returns a Collector.
func New(cfg Config) *Collector {
	if cfg.GracePeriod == 0 {
		cfg.GracePeriod = DefaultGracePeriod
	}
	if cfg.SweepInterval == 0 {
		cfg.SweepInterval = DefaultSweepInterval
	}
	return &Collector{cfg: cfg}
}

// Status returns what the last sweep came to.
func (c *Collector) Status() Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.status
}

// Run sweeps again and again until ctx ends, and returns nil.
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
			c.cfg.Logger.Info("garbage stays", "err", err)
		}
	}
}

// Sweep looks once, and removes what has waited for long enough. It returns why it
// could not.
func (c *Collector) Sweep(ctx context.Context) error {
	c.sweepMu.Lock()
	defer c.sweepMu.Unlock()
	removed, waiting, err := c.sweep(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.status.RemovedChunks += removed
	c.status.BlockedReason = ""
	if err != nil {
		c.status.BlockedReason = err.Error()
		return err
	}
	c.status.PendingChunks, c.status.LastSweepTime = waiting, c.cfg.Now()
	return nil
}

func (c *Collector) sweep(ctx context.Context) (removed, waiting int, err error) {
	if err := c.cfg.CheckBlocked(ctx); err != nil {
		return 0, 0, err
	}
	now := max(c.cfg.Now(), 1)
	n, _ := c.cfg.Chunks.Usage()
	grace := c.gracePeriod().Milliseconds()
	needed := newBloomFilter(n)
	if err := c.cfg.ListNeeded(ctx, needed.add); err != nil {
		return 0, 0, fmt.Errorf("what is needed is not known: %w", err)
	}
	plan := c.classifyChunks(ctx, needed, now, grace)
	if err := ctx.Err(); err != nil {
		return 0, 0, err
	}
	if err := c.cfg.Chunks.MarkInUse(plan.toRescue...); err != nil {
		return 0, 0, err
	}
	if err := c.cfg.Chunks.MarkGarbage(plan.toCondemn, now); err != nil {
		return 0, 0, err
	}
	if err := c.cfg.CheckBlocked(ctx); err != nil {
		return 0, 0, err
	}
	removed, err = c.removeExpired(ctx, plan.toRemove, now-grace)
	return removed, plan.inGracePeriod + len(plan.toCondemn), err
}

// gracePeriod is for how long nothing must need a chunk before it goes.
func (c *Collector) gracePeriod() time.Duration {
	if c.cfg.IsDiskFull != nil && c.cfg.IsDiskFull() {
		return min(c.cfg.GracePeriod, DiskFullGracePeriod)
	}
	return c.cfg.GracePeriod
}

// sweepPlan is what a sweep does with the chunks that are here.
type sweepPlan struct {
	toRescue, toCondemn, toRemove []chunk.Hash
	inGracePeriod                 int
}

func (c *Collector) classifyChunks(ctx context.Context, needed *bloomFilter, now, grace int64) (f sweepPlan) {
	for h := range c.cfg.Chunks.All() {
		if ctx.Err() != nil {
			break
		}
		since := c.cfg.Chunks.GarbageSince(h)
		switch {
		case needed.mayContain(h) || c.cfg.Chunks.IsLeased(h):
			if since > 0 {
				f.toRescue = append(f.toRescue, h)
			}
		case since > now: // the clock began anew
			f.toRescue, f.toCondemn = append(f.toRescue, h), append(f.toCondemn, h)
		case since == 0:
			f.toCondemn = append(f.toCondemn, h)
		case now-since >= grace:
			f.toRemove = append(f.toRemove, h)
		default:
			f.inGracePeriod++
		}
	}
	return f
}

func (c *Collector) removeExpired(ctx context.Context, expired []chunk.Hash, since int64) (removed int, err error) {
	for _, h := range expired {
		if err := ctx.Err(); err != nil {
			return removed, err
		}
		err := c.cfg.Chunks.RemoveGarbage(h, since)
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
	return removed, c.cfg.Chunks.PruneGarbageList()
}
