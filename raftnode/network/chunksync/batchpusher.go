package chunksync

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/storage/chunk"
)

// batchPushService is have and chunk-put on one stream: a question, and then chunks that it names, which need not
// wait for its answer. Boxes of levels 1 and 2 may not offer it.
const batchPushService = "redhen/chunk-round/1"

const (
	// MaxBatchedChunkSize is the most bytes of a chunk that is worth a Courier.
	MaxBatchedChunkSize = 256 << 10

	maxBatchChunks           = 128         // of one round, at most
	maxBatchBytes            = 1 << 20     // a round that has so many takes no more
	batchSupportRecheckDelay = time.Minute // a box that does not offer batchPushService may have been updated by then
)

// SmallChunk is a small chunk for another box.
type SmallChunk struct {
	Hash chunk.Hash
	Size int64
	// SendEagerly says that the other box will hardly have it: it is sent before that has answered.
	SendEagerly bool
}

// BatchPusher brings the small chunks of one space to other boxes. What waits for a box goes there in one round, which
// takes one round trip for new chunks and two for others, however many they are. It is safe for concurrent use.
type BatchPusher struct {
	syncer    *Syncer
	readChunk ChunkSource
	spawn     func(func(context.Context))

	mu            sync.Mutex                     // guards what follows
	queued        map[ident.BoxID][]*pendingPush // where there is an entry, a round is about to begin
	unsupportedAt map[ident.BoxID]time.Time      // when a box did not offer batchPushService
}

// pendingPush is a parcel for which somebody waits.
type pendingPush struct {
	SmallChunk
	canceled <-chan struct{} // closed when they wait no more
	result   chan error      // has room for the one result
}

func (e *pendingPush) isCanceled() bool {
	select {
	case <-e.canceled:
		return true
	default:
		return false
	}
}

// NewBatchPusher returns one that reads chunks by get. spawn runs a round in a goroutine, with a context that ends with the box.
func (syncer *Syncer) NewBatchPusher(readChunk ChunkSource, spawn func(func(context.Context))) *BatchPusher {
	return &BatchPusher{syncer: syncer, readChunk: readChunk, spawn: spawn, queued: map[ident.BoxID][]*pendingPush{}, unsupportedAt: map[ident.BoxID]time.Time{}}
}

// Push is PushFrom of one parcel. When ctx ends, bytes that have left still arrive.
func (c *BatchPusher) Push(ctx context.Context, to ident.BoxID, p SmallChunk) error {
	e := &pendingPush{p, ctx.Done(), make(chan error, 1)}
	if c.enqueue(ctx, to, e) {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case err := <-e.result:
			if err == nil {
				return nil
			}
			if errors.Is(err, ErrPeerDiskFull) {
				return fmt.Errorf("push to %s: %w", to.Short(), ErrPeerDiskFull)
			}
		}
	}
	return c.syncer.PushFrom(ctx, to, []chunk.Hash{p.Hash}, c.readChunk) // it has patience, and no other chunk is its trouble
}

// enqueue has an errand wait for the next round; false for a box that has none.
func (c *BatchPusher) enqueue(ctx context.Context, to ident.BoxID, e *pendingPush) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if at, unsupported := c.unsupportedAt[to]; unsupported && time.Since(at) < batchSupportRecheckDelay {
		return false
	}
	waiting, scheduled := c.queued[to]
	c.queued[to] = append(slices.DeleteFunc(waiting, (*pendingPush).isCanceled), e)
	if !scheduled {
		c.startBatch(to, spaceFromContext(ctx), transport.IsKeeperTraffic(ctx))
	}
	return true
}

// startBatch makes a round as soon as a stream is to be had, with what waits by then.
func (c *BatchPusher) startBatch(to ident.BoxID, space ident.ShardID, keeperTraffic bool) {
	c.spawn(func(ctx context.Context) {
		if ctx = WithSpace(ctx, space); keeperTraffic {
			ctx = transport.WithKeeperTraffic(ctx)
		}
		f, err := c.syncer.dial(ctx, to, batchPushService)
		pushes, more := c.dequeueBatch(to)
		if more {
			c.startBatch(to, space, keeperTraffic)
		}
		r := newPushBatch(pushes)
		if err == nil {
			err = r.run(ctx, f, c.syncer.spaceIDForPeer(ctx, to), c.readChunk)
			f.close(err)
		}
		if errors.Is(err, transport.ErrServiceNotOffered) {
			c.mu.Lock()
			c.unsupportedAt[to] = time.Now()
			c.mu.Unlock()
		}
		r.failPending(err)
	})
}

// dequeueBatch takes the errands of one round, and reports whether more wait.
func (c *BatchPusher) dequeueBatch(to ident.BoxID) (pushes []*pendingPush, more bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	waiting := slices.DeleteFunc(c.queued[to], (*pendingPush).isCanceled)
	n := 0
	for size := int64(0); n < min(len(waiting), maxBatchChunks) && size < maxBatchBytes; n++ {
		size += waiting[n].Size
	}
	if c.queued[to] = waiting[n:]; n == len(waiting) {
		delete(c.queued, to)
	}
	return waiting[:n:n], n < len(waiting)
}
