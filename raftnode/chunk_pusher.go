package raftnode

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/provision/ident"
	"redhen/raftnode/network/chunksync"
	"redhen/raftnode/storage/chunk"
)

// When a box is left for another. One cannot tell from here whether it is slow or the line out of this house, so it is
// held against the best that any has done; leaving it costs no more than the chunks that are half sent.
const (
	speedSampleBytes     = 8 << 20
	slowTargetFactor     = 4               // as long as the quickest stretch took,
	minSlowSampleTime    = 3 * time.Second // and longer than a card stalls
	slowTargetBackoff    = time.Minute
	targetAffinityPeriod = 5 * time.Second // the next file goes the same way: its windows are open
	targetCheckInterval  = 250 * time.Millisecond
)

// errTargetSlow says that a push was ended because another box promises more.
var errTargetSlow = errors.New("the box is slow or silent")

// chunkPusher takes large contents to other boxes, over all spaces, and knows how well each takes them.
type chunkPusher struct {
	*nodeCore

	mu            sync.Mutex // guards what follows, and the takers
	targets       map[ident.BoxID]*pushTarget
	fastestSample time.Duration // of the stretches since a box was slow; zero: none is complete
}

// pushTarget is a box that is sent large contents.
type pushTarget struct {
	inFlight     map[chunk.Hash]chan struct{} // of short pushes; closed at the end of theirs
	activePushes int
	lastPushEnd  time.Time // the last of them
	sampleStart  time.Time // when the present stretch began
	sampleBytes  int64     // that it has stored since
	avoidUntil   time.Time // until when
}

// pushRoute is the way of some chunks of a space.
type pushRoute struct {
	space        ident.ShardID
	target       ident.BoxID
	alternatives []ident.BoxID // voters that could take them instead
	fetchers     []ident.BoxID // replicas that fetch them from there
	source       chunksync.ChunkSource
}

// push is exchange.PushFrom, but that the fetchers fetch each chunk as soon as it has
// arrived, and that it ends with errTargetSlow when a spare box is the better one.
func (c *chunkPusher) push(ctx context.Context, t pushRoute, hs []chunk.Hash) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	own, others, waits, done := c.beginPush(t.target, hs)
	defer done()
	c.spawn(func(context.Context) { c.cancelIfSlow(ctx, t, cancel) })
	sendHint := c.hintSender(t)
	pushes, pushCtx := errgroup.WithContext(chunksync.WithStoredCallback(ctx, func(h chunk.Hash) {
		c.recordStored(t.target, c.cfg.Chunks.SizeOf(h))
		sendHint(h)
	}))
	pushes.Go(func() error { return c.chunkSync.PushFrom(pushCtx, t.target, own, t.source) })
	pushes.Go(func() error { // what another push sends is not sent twice; but only the box's word to this one counts
		for _, ended := range waits {
			select {
			case <-ended:
			case <-pushCtx.Done():
				return pushCtx.Err()
			}
		}
		return c.chunkSync.PushFrom(pushCtx, t.target, others, t.source)
	})
	err := pushes.Wait()
	if err != nil && errors.Is(context.Cause(ctx), errTargetSlow) {
		return errTargetSlow
	}
	return err
}

// beginPush notes a push until done is called. It parts the chunks into its own and those that
// short pushes have under way, for whose ends it returns channels.
func (c *chunkPusher) beginPush(box ident.BoxID, hs []chunk.Hash) (own, others []chunk.Hash, waits []chan struct{}, done func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	to, ended := c.targetFor(box), make(chan struct{})
	if to.activePushes++; to.activePushes == 1 {
		to.sampleStart, to.sampleBytes = time.Now(), 0
	}
	for _, h := range hs {
		if other := to.inFlight[h]; other != nil {
			others, waits = append(others, h), append(waits, other)
		} else {
			own = append(own, h)
		}
	}
	var registered []chunk.Hash
	if len(hs) <= prePushBatchSize { // nobody should wait for a film
		registered = own
	}
	for _, h := range registered {
		to.inFlight[h] = ended
	}
	return own, others, waits, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, h := range registered {
			delete(to.inFlight, h)
		}
		to.activePushes, to.lastPushEnd = to.activePushes-1, time.Now()
		close(ended)
	}
}

// targetFor returns what is known of a box. c.mu is held.
func (c *chunkPusher) targetFor(box ident.BoxID) *pushTarget {
	if c.targets[box] == nil {
		c.targets[box] = &pushTarget{inFlight: map[chunk.Hash]chan struct{}{}}
	}
	return c.targets[box]
}

// recordStored counts bytes that a box has confirmed.
func (c *chunkPusher) recordStored(box ident.BoxID, n int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	to := c.targetFor(box)
	if to.sampleBytes += n; to.sampleBytes >= speedSampleBytes {
		took := time.Since(to.sampleStart)
		c.fastestSample, to.sampleStart, to.sampleBytes = min(cmp.Or(c.fastestSample, took), took), time.Now(), 0
	}
}

// cancelIfSlow ends a push when its box does badly and a spare one does not.
func (c *chunkPusher) cancelIfSlow(ctx context.Context, t pushRoute, cancel context.CancelCauseFunc) {
	for len(t.alternatives) > 0 && sleepCtx(ctx, targetCheckInterval) {
		if !c.isResponsive(t.target) && slices.ContainsFunc(t.alternatives, c.isResponsive) {
			cancel(errTargetSlow)
		}
	}
}

// isResponsive reports whether a box is there, and has not been slow of late.
func (c *chunkPusher) isResponsive(box ident.BoxID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	to := c.targetFor(box)
	if to.activePushes > 0 && c.fastestSample > 0 && time.Since(to.sampleStart) > max(slowTargetFactor*c.fastestSample, minSlowSampleTime) {
		to.avoidUntil, to.sampleStart, to.sampleBytes, c.fastestSample = time.Now().Add(slowTargetBackoff), time.Now(), 0, 0
	}
	return !time.Now().Before(to.avoidUntil) && c.peers.IsOnline(box) && !c.peers.IsOverdue(box)
}

// rankTargets puts first the boxes that are fit, and of them those that are being sent something.
func (c *chunkPusher) rankTargets(boxes []ident.BoxID) []ident.BoxID {
	var inUse, responsive, rest []ident.BoxID
	for _, box := range boxes {
		switch {
		case !c.isResponsive(box):
			rest = append(rest, box)
		case c.isInUse(box):
			inUse = append(inUse, box)
		default:
			responsive = append(responsive, box)
		}
	}
	return slices.Concat(inUse, responsive, rest)
}

func (c *chunkPusher) isInUse(box ident.BoxID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	to := c.targetFor(box)
	return to.activePushes > 0 || time.Since(to.lastPushEnd) < targetAffinityPeriod
}
