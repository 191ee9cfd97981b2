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

// batchPushService combines chunkPresenceService and putService on one stream. The sender writes a
// request that lists chunks, and may then send those chunks without waiting for the response. Boxes
// with older software (format levels 1 and 2) may not offer this service.
const batchPushService = "redhen/chunk-round/1"

const (
	// MaxBatchedChunkSize is the size in bytes of the largest chunk that is worth sending through a
	// [BatchPusher].
	MaxBatchedChunkSize = 256 << 10

	maxBatchChunks           = 128         // maximum number of chunks in one batch
	maxBatchBytes            = 1 << 20     // a batch that has reached this size takes no more chunks
	batchSupportRecheckDelay = time.Minute // how long to wait before trying batches again with a box that did not support them
)

// SmallChunk describes a small chunk to be pushed to another box.
type SmallChunk struct {
	Hash chunk.Hash
	Size int64
	// SendEagerly means that the receiving box is unlikely to have the chunk. The chunk is then
	// sent without waiting for that box to say whether it has it.
	SendEagerly bool
}

// BatchPusher pushes the small chunks of one space to other boxes. It sends the chunks that are
// queued for a box in one batch. Regardless of the number of chunks, a batch takes one round trip
// for chunks that are marked SendEagerly, and two for the others. It is safe for concurrent use.
type BatchPusher struct {
	// OnDiskFull, if not nil, is called after a box has refused a chunk of a batch for lack of space,
	// even if no caller waits for that chunk any more. It must be set before the first push.
	OnDiskFull func(ident.BoxID)

	syncer    *Syncer
	readChunk ChunkSource
	spawn     func(func(context.Context))

	mu                 sync.Mutex                     // guards the fields below
	queuedPushesByBox  map[ident.BoxID][]*pendingPush // an entry means that a batch for the box is about to start
	batchUnsupportedAt map[ident.BoxID]time.Time      // when each box was found not to offer batchPushService
}

// pendingPush is a queued chunk whose caller is waiting for the result.
type pendingPush struct {
	SmallChunk
	cancelChan <-chan struct{} // closed when the caller stops waiting
	result     chan error      // buffered for the single result
}

func (p *pendingPush) isCanceled() bool {
	select {
	case <-p.cancelChan:
		return true
	default:
		return false
	}
}

// NewBatchPusher returns a [BatchPusher] that reads chunks with readChunk. The spawn function must
// run its argument in a goroutine, with a context that is canceled when the box shuts down.
func (syncer *Syncer) NewBatchPusher(readChunk ChunkSource, spawn func(func(context.Context))) *BatchPusher {
	return &BatchPusher{syncer: syncer, readChunk: readChunk, spawn: spawn, queuedPushesByBox: map[ident.BoxID][]*pendingPush{}, batchUnsupportedAt: map[ident.BoxID]time.Time{}}
}

// Push is like [Syncer.PushFrom] for one small chunk, but sends the chunk as part of a batch. If
// ctx is canceled, bytes that were already sent still arrive.
func (b *BatchPusher) Push(ctx context.Context, to ident.BoxID, p SmallChunk) error {
	e := &pendingPush{p, ctx.Done(), make(chan error, 1)}
	if b.enqueue(ctx, to, e) {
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
	return b.syncer.PushFrom(ctx, to, []chunk.Hash{p.Hash}, b.readChunk) // fall back to a push of this chunk alone, which retries on failure
}

// enqueue queues a push for the next batch. It returns false if the box was recently found not to
// support batches.
func (b *BatchPusher) enqueue(ctx context.Context, to ident.BoxID, e *pendingPush) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if at, unsupported := b.batchUnsupportedAt[to]; unsupported && time.Since(at) < batchSupportRecheckDelay {
		return false
	}
	waiting, scheduled := b.queuedPushesByBox[to]
	b.queuedPushesByBox[to] = append(slices.DeleteFunc(waiting, (*pendingPush).isCanceled), e)
	if !scheduled {
		b.startBatch(to, spaceFromContext(ctx), transport.IsKeeperTraffic(ctx))
	}
	return true
}

// startBatch starts sending a batch to the box to in the background. The batch contains the pushes
// that are queued by the time a stream is available. keeperTraffic marks the chunks as data of this
// box's keeper, which may use the stream that is reserved for it.
func (b *BatchPusher) startBatch(to ident.BoxID, space ident.ShardID, keeperTraffic bool) {
	b.spawn(func(ctx context.Context) {
		if ctx = WithSpace(ctx, space); keeperTraffic {
			ctx = transport.WithKeeperTraffic(ctx)
		}
		f, err := b.syncer.dial(ctx, to, batchPushService)
		pushes, more := b.dequeueBatch(to)
		if more {
			b.startBatch(to, space, keeperTraffic)
		}
		r := newPushBatch(pushes)
		if err == nil {
			err = r.run(ctx, f, b.syncer.spaceIDForPeer(ctx, to), b.readChunk)
			f.close(err)
		}
		if r.sawDiskFull && b.OnDiskFull != nil {
			b.OnDiskFull(to)
		}
		if errors.Is(err, transport.ErrServiceNotOffered) {
			b.mu.Lock()
			b.batchUnsupportedAt[to] = time.Now()
			b.mu.Unlock()
		}
		r.failPending(err)
	})
}

// dequeueBatch dequeues the pushes for one batch and reports whether more remain queued.
func (b *BatchPusher) dequeueBatch(to ident.BoxID) (pushes []*pendingPush, more bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	waiting := slices.DeleteFunc(b.queuedPushesByBox[to], (*pendingPush).isCanceled)
	n := 0
	for size := int64(0); n < min(len(waiting), maxBatchChunks) && size < maxBatchBytes; n++ {
		size += waiting[n].Size
	}
	if b.queuedPushesByBox[to] = waiting[n:]; n == len(waiting) {
		delete(b.queuedPushesByBox, to)
	}
	return waiting[:n:n], n < len(waiting)
}
