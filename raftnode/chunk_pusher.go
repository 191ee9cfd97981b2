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
	"redhen/raftnode/network/peer"
	"redhen/raftnode/storage/chunk"
)

// These constants decide when a push of chunks switches to another target box. The sender cannot
// tell whether the target or its own uplink is slow. It therefore times each sample of
// speedSampleBytes, and compares that with the best time that any box has achieved. Switching
// wastes only the chunks that are partly sent.
const (
	speedSampleBytes         = 8 << 20
	slowTargetFactor         = 4               // a box is slow if it needs this many times the best time to store speedSampleBytes
	minSlowSampleTime        = 3 * time.Second // a box may always take this long to store speedSampleBytes; longer than an SD card stall
	slowTargetBackoff        = time.Minute
	pushTargetAffinityPeriod = 5 * time.Second // for this long after a push, its target is preferred, because its flow control windows are still open
	pushTargetCheckInterval  = 250 * time.Millisecond
)

// errTargetSlow means that a push was canceled because another box is likely to be faster.
var errTargetSlow = errors.New("the box is slow or not responding")

// chunkPusher sends the chunks of large files to other boxes for all spaces, and tracks how fast
// each box stores them.
type chunkPusher struct {
	cfg          *Config
	peerTracker  *peer.Tracker
	rpc          peer.RPC
	chunkSync    *chunksync.Syncer
	circleReader *circleReader
	spawn        spawnFunc

	mu                sync.Mutex // guards the fields below and every pushTarget
	targets           map[ident.BoxID]*pushTarget
	fastestSampleTime time.Duration // best time to store speedSampleBytes since a box was last found slow; zero if unknown
}

// pushTarget holds the transfer statistics of a box to which this box pushes the chunks of large
// files.
type pushTarget struct {
	pushDoneByChunk        map[chunk.Hash]chan struct{} // the chunks that small pushes are sending to the box, each with a channel that is closed when its push ends
	activePushCount        int
	lastPushEnd            time.Time // when the last push ended
	speedSampleStart       time.Time // when the current speed measurement began
	speedSampleStoredBytes int64     // bytes that the box has stored since speedSampleStart
	avoidUntil             time.Time // the box was slow, so other boxes are preferred until this time
}

// pushRoute says where some chunks of a space are sent, and where they are read from.
type pushRoute struct {
	spaceID            ident.ShardID
	targetBox          ident.BoxID
	alternativeTargets []ident.BoxID // voters that could receive the chunks instead
	fetchingBoxes      []ident.BoxID // boxes that are told to download the chunks from the box that receives the push
	chunkSource        chunksync.ChunkSource
}

type sentBytesCounterKey struct{}

// withSentBytesCounter returns a context with which [chunkPusher.push] calls count for each chunk
// that the other box confirms.
func withSentBytesCounter(ctx context.Context, count func(bytes int64)) context.Context {
	return context.WithValue(ctx, sentBytesCounterKey{}, count)
}

// push sends the chunks hs to t.targetBox like [chunksync.Syncer.PushFrom], with two additions. The
// boxes in t.fetchingBoxes are told to fetch each chunk as soon as it has arrived at the target.
// The push ends with [errTargetSlow] if the target is slow or unreachable and one of
// t.alternativeTargets is not.
func (c *chunkPusher) push(ctx context.Context, t pushRoute, hs []chunk.Hash) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	own, others, waits, done := c.beginPush(t.targetBox, hs)
	defer done()
	c.spawn(func(context.Context) { c.cancelIfSlow(ctx, t, cancel) })
	sendHint := c.newPrefetchHintSender(t)
	pushes, pushCtx := errgroup.WithContext(chunksync.WithStoredCallback(ctx, func(h chunk.Hash) {
		size := c.cfg.ChunkStore.SizeOf(h)
		c.recordStored(t.targetBox, size)
		if count, ok := ctx.Value(sentBytesCounterKey{}).(func(int64)); ok {
			count(size)
		}
		sendHint(h)
	}))
	pushes.Go(func() error { return c.chunkSync.PushFrom(pushCtx, t.targetBox, own, t.chunkSource) })
	pushes.Go(func() error { // wait for concurrent pushes of the same chunks, then have the box confirm that it has them
		for _, ended := range waits {
			select {
			case <-ended:
			case <-pushCtx.Done():
				return pushCtx.Err()
			}
		}
		return c.chunkSync.PushFrom(pushCtx, t.targetBox, others, t.chunkSource)
	})
	err := pushes.Wait()
	if err != nil && errors.Is(context.Cause(ctx), errTargetSlow) {
		return errTargetSlow
	}
	return err
}

// beginPush registers a push of the chunks hs to box, until done is called. It splits hs into own,
// which this push must send, and others, which small concurrent pushes are already sending. The
// channels in waits are closed when those concurrent pushes end.
func (c *chunkPusher) beginPush(box ident.BoxID, hs []chunk.Hash) (own, others []chunk.Hash, waits []chan struct{}, done func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	to, ended := c.targetFor(box), make(chan struct{})
	if to.activePushCount++; to.activePushCount == 1 {
		to.speedSampleStart, to.speedSampleStoredBytes = time.Now(), 0
	}
	for _, h := range hs {
		if other := to.pushDoneByChunk[h]; other != nil {
			others, waits = append(others, h), append(waits, other)
		} else {
			own = append(own, h)
		}
	}
	var registered []chunk.Hash
	if len(hs) <= prePushBatchSize { // only pushes of few chunks are recorded in inFlight, so that no push has to wait for a large one
		registered = own
	}
	for _, h := range registered {
		to.pushDoneByChunk[h] = ended
	}
	return own, others, waits, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, h := range registered {
			delete(to.pushDoneByChunk, h)
		}
		to.activePushCount, to.lastPushEnd = to.activePushCount-1, time.Now()
		close(ended)
	}
}

// targetFor returns the statistics of a box, and creates them if needed. The caller must hold c.mu.
func (c *chunkPusher) targetFor(box ident.BoxID) *pushTarget {
	if c.targets[box] == nil {
		c.targets[box] = &pushTarget{pushDoneByChunk: map[chunk.Hash]chan struct{}{}}
	}
	return c.targets[box]
}

// recordStored counts n bytes that a box has confirmed as stored.
func (c *chunkPusher) recordStored(box ident.BoxID, n int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	to := c.targetFor(box)
	if to.speedSampleStoredBytes += n; to.speedSampleStoredBytes >= speedSampleBytes {
		took := time.Since(to.speedSampleStart)
		c.fastestSampleTime, to.speedSampleStart, to.speedSampleStoredBytes = min(cmp.Or(c.fastestSampleTime, took), took), time.Now(), 0
	}
}

// cancelIfSlow cancels a push when its target is slow or unreachable and an alternative box is not.
func (c *chunkPusher) cancelIfSlow(ctx context.Context, t pushRoute, cancel context.CancelCauseFunc) {
	for len(t.alternativeTargets) > 0 && sleepCtx(ctx, pushTargetCheckInterval) {
		if !c.isResponsive(t.targetBox) && slices.ContainsFunc(t.alternativeTargets, c.isResponsive) {
			cancel(errTargetSlow)
		}
	}
}

// isResponsive reports whether a box is online, is not late with its heartbeats, and has not
// recently been slow to store chunks.
func (c *chunkPusher) isResponsive(box ident.BoxID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	to := c.targetFor(box)
	if to.activePushCount > 0 && c.fastestSampleTime > 0 && time.Since(to.speedSampleStart) > max(slowTargetFactor*c.fastestSampleTime, minSlowSampleTime) {
		to.avoidUntil, to.speedSampleStart, to.speedSampleStoredBytes, c.fastestSampleTime = time.Now().Add(slowTargetBackoff), time.Now(), 0, 0
	}
	return !time.Now().Before(to.avoidUntil) && c.peerTracker.IsOnline(box) && !c.peerTracker.IsOverdue(box)
}

// rankTargets orders boxes by their suitability for receiving chunks. First come the responsive
// boxes that are receiving a push or have just received one, then the other responsive boxes, then
// those that are slow or unreachable.
func (c *chunkPusher) rankTargets(boxes []ident.BoxID) []ident.BoxID {
	var inUse, responsive, rest []ident.BoxID
	for _, box := range boxes {
		switch {
		case !c.isResponsive(box):
			rest = append(rest, box)
		case c.isRecentPushTarget(box):
			inUse = append(inUse, box)
		default:
			responsive = append(responsive, box)
		}
	}
	return slices.Concat(inUse, responsive, rest)
}

func (c *chunkPusher) isRecentPushTarget(box ident.BoxID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	to := c.targetFor(box)
	return to.activePushCount > 0 || time.Since(to.lastPushEnd) < pushTargetAffinityPeriod
}
