package raftnode

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/storage/chunk"
)

// servicePrefetchHint is the service by which a writer's box says where a chunk has arrived whose
// name is yet to come. Boxes of levels 1 and 2 may not offer it: they fetch once it is committed.
const servicePrefetchHint = "redhen/hint/1"

const (
	prefetchWorkers   = 3       // fetches side by side: one asks while others receive
	prefetchBatchSize = 16      // chunks of one
	maxQueuedHints    = 1 << 14 // that wait; further ones are passed over
	hintTimeout       = 5 * time.Second
)

// prefetchHint says that a box has a chunk of a space.
type prefetchHint struct {
	Space ident.ShardID `cbor:"1,keyasint"`
	Box   ident.BoxID   `cbor:"2,keyasint"`
	Chunk chunk.Hash    `cbor:"3,keyasint"`
}

// hintSender returns what tells the fetchers of a trip of one chunk that has arrived.
func (c *chunkPusher) hintSender(t pushRoute) func(chunk.Hash) {
	unsupported := make([]atomic.Bool, len(t.fetchers))
	return func(h chunk.Hash) {
		for i, box := range t.fetchers {
			if unsupported[i].Load() || !c.circle.canCallLevel2(box) {
				continue
			}
			c.spawn(func(nodeCtx context.Context) {
				ctx, cancel := context.WithTimeout(nodeCtx, hintTimeout)
				defer cancel()
				if err := c.rpc.Call(ctx, box, servicePrefetchHint, prefetchHint{t.space, t.target, h}, &struct{}{}); errors.Is(err, transport.ErrServiceNotOffered) {
					unsupported[i].Store(true)
				}
			})
		}
	}
}

// chunkPrefetcher fetches the chunks of a large write from the second house while they arrive there, so that the
// writer's line carries them once. It is an attempt, on which nobody counts: the chunks take their space's room, have
// no lease, and are garbage unless their name comes. What is lacking then, the replica misses.
type chunkPrefetcher struct {
	*nodeCore
	wake chan struct{}

	mu    sync.Mutex // guards hints
	hints []prefetchHint
}

// serve takes a hint to another box that holds a space which this one holds, too.
func (p *chunkPrefetcher) serve(_ context.Context, _ ident.BoxID, h prefetchHint) (struct{}, error) {
	rep := p.replicas.get(h.Space)
	if rep == nil || h.Space == ident.CircleShard || h.Box == p.cfg.Box || rep.Members().ReplicaOnBox(h.Box) == 0 {
		return struct{}{}, nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.hints) < maxQueuedHints {
		p.hints = append(p.hints, h)
	}
	select {
	case p.wake <- struct{}{}:
	default:
	}
	return struct{}{}, nil
}

// start begins the tasks that follow hints.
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
			if p.peers.IsOnline(h.Box) && !p.hooks.isFreeSpaceReserved() && p.quotas.remaining(h.Space).Shortfall(chunk.MaxSize) == 0 {
				_ = p.contents.fetchMissing(ctx, h.Space, []ident.BoxID{h.Box}, hs) // else they are missed later
			}
		}
	}
}

// nextBatch takes the oldest hint, and returns it with its chunk and those of others that point the same way.
func (p *chunkPrefetcher) nextBatch() (first prefetchHint, hs []chunk.Hash) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.hints) == 0 {
		p.hints = nil
		return first, nil
	}
	first = p.hints[0]
	p.hints = slices.DeleteFunc(p.hints, func(h prefetchHint) bool {
		matches := len(hs) < prefetchBatchSize && h.Space == first.Space && h.Box == first.Box
		if matches {
			hs = append(hs, h.Chunk)
		}
		return matches
	})
	return first, hs
}
