package raftnode

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"redhen/provision/ident"
	"redhen/provision/sleep"
	"redhen/raftnode/network/peer"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/storage/chunk"
)

// servicePrefetchHint is the RPC service through which the box that receives an upload tells other
// boxes where they can fetch a chunk, before the write of the file is committed. Boxes at format
// levels 1 and 2 may not offer the service. They fetch the chunk after the commit.
const servicePrefetchHint = "redhen/hint/1"

const (
	prefetchWorkers        = 3       // concurrent fetches, so that one can send a request while others receive
	prefetchBatchSize      = 16      // chunks per fetch
	maxQueuedPrefetchHints = 1 << 14 // further hints are dropped
	prefetchHintTimeout    = 5 * time.Second
)

// prefetchHint announces that a box has a chunk of a space.
type prefetchHint struct {
	Space     ident.ShardID `cbor:"1,keyasint"`
	SourceBox ident.BoxID   `cbor:"2,keyasint"`
	ChunkHash chunk.Hash    `cbor:"3,keyasint"`
}

// newPrefetchHintSender returns a function to call for each chunk that has arrived at the box
// t.targetBox. The function tells the boxes in t.fetchingBoxes that they can fetch the chunk from
// there.
func (c *chunkPusher) newPrefetchHintSender(t pushRoute) func(chunk.Hash) {
	unsupported := make([]atomic.Bool, len(t.fetchingBoxes))
	return func(h chunk.Hash) {
		for i, box := range t.fetchingBoxes {
			if unsupported[i].Load() || !c.circleReader.canCallLevel2RPCs(box) {
				continue
			}
			c.spawn(func(nodeCtx context.Context) {
				ctx, cancel := context.WithTimeout(nodeCtx, prefetchHintTimeout)
				defer cancel()
				if err := c.rpc.Call(ctx, box, servicePrefetchHint, prefetchHint{t.spaceID, t.targetBox, h}, &struct{}{}); errors.Is(err, transport.ErrServiceNotOffered) {
					unsupported[i].Store(true)
				}
			})
		}
	}
}

// chunkPrefetcher fetches the chunks of a large upload from the house to which the uploading box
// sends them, while the upload is still running. The uploading box's uplink thus carries each chunk
// only once. Prefetching is best effort, and nothing relies on it. Prefetched chunks count against
// their space's quota. No lease protects them, so they are garbage collected unless the write of
// their file is committed. After that commit, the replica fetches any absent chunks as it does
// other missing chunks.
type chunkPrefetcher struct {
	cfg           *Config
	peerTracker   *peer.Tracker
	replicas      *replicaSet
	contentStore  *contentStore
	quotaEnforcer *quotaEnforcer
	hooks         *eventHooks
	spawn         spawnFunc
	wake          chan struct{}

	mu    sync.Mutex // guards hints
	hints []prefetchHint
}

// handlePrefetchHint queues a prefetch hint, provided that the hint names another box as the source of the
// chunk, and that both that box and this one have a replica of the space.
func (p *chunkPrefetcher) handlePrefetchHint(_ context.Context, _ ident.BoxID, h prefetchHint) (struct{}, error) {
	rep := p.replicas.get(h.Space)
	if rep == nil || h.Space == ident.CircleShard || h.SourceBox == p.cfg.Box || rep.Membership().ReplicaOnBox(h.SourceBox) == 0 {
		return struct{}{}, nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.hints) < maxQueuedPrefetchHints {
		p.hints = append(p.hints, h)
	}
	sleep.Wake(p.wake)
	return struct{}{}, nil
}

// start starts the workers that act on hints.
func (p *chunkPrefetcher) start() {
	for range prefetchWorkers {
		p.spawn(p.run)
	}
}

func (p *chunkPrefetcher) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.wake:
		}
		for h, hs := p.nextBatch(); len(hs) > 0 && ctx.Err() == nil; h, hs = p.nextBatch() {
			if p.peerTracker.IsOnline(h.SourceBox) && !p.hooks.isFreeSpaceReserved() && p.quotaEnforcer.remainingStorageFor(h.Space).Shortfall(chunk.MaxSize) == 0 {
				_ = p.contentStore.fetchMissingChunks(ctx, h.Space, []ident.BoxID{h.SourceBox}, hs) // on error, the chunks are fetched later as missing chunks
			}
		}
	}
}

// nextBatch removes the oldest hint from the queue and returns it, with its chunk and those of
// other hints for the same space and box.
func (p *chunkPrefetcher) nextBatch() (first prefetchHint, hs []chunk.Hash) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.hints) == 0 {
		p.hints = nil
		return first, nil
	}
	first = p.hints[0]
	p.hints = slices.DeleteFunc(p.hints, func(h prefetchHint) bool {
		matches := len(hs) < prefetchBatchSize && h.Space == first.Space && h.SourceBox == first.SourceBox
		if matches {
			hs = append(hs, h.ChunkHash)
		}
		return matches
	})
	return first, hs
}
