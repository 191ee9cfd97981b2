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

// serviceHint is the service by which a writer's box says where a chunk has arrived whose
// name is yet to come. Boxes of levels 1 and 2 may not offer it: they fetch once it is committed.
const serviceHint = "redhen/hint/1"

const (
	prefetchWith  = 3       // fetches side by side: one asks while others receive
	prefetchBatch = 16      // chunks of one
	mostHints     = 1 << 14 // that wait; further ones are passed over
	tellFor       = 5 * time.Second
)

// hint says that a box has a chunk of a space.
type hint struct {
	Space ident.ShardID `cbor:"1,keyasint"`
	At    ident.BoxID   `cbor:"2,keyasint"`
	Chunk chunk.Hash    `cbor:"3,keyasint"`
}

// teller returns what tells the fetchers of a trip of one chunk that has arrived.
func (c *carrier) teller(t trip) func(chunk.Hash) {
	deaf := make([]atomic.Bool, len(t.fetchers))
	return func(h chunk.Hash) {
		for i, box := range t.fetchers {
			if deaf[i].Load() || !c.circle.canAsk(box) {
				continue
			}
			c.spawn(func(life context.Context) {
				ctx, end := context.WithTimeout(life, tellFor)
				defer end()
				if err := c.line.Call(ctx, box, serviceHint, hint{t.space, t.to, h}, &struct{}{}); errors.Is(err, transport.ErrNoService) {
					deaf[i].Store(true)
				}
			})
		}
	}
}

// prefetcher fetches the chunks of a large write from the second house while they arrive there, so that the
// writer's line carries them once. It is an attempt, on which nobody counts: the chunks take their space's room, have
// no lease, and are garbage unless their name comes. What is lacking then, the replica misses.
type prefetcher struct {
	*base
	wake chan struct{}

	mu    sync.Mutex // guards hints
	hints []hint
}

// serve takes a hint to another box that holds a space which this one holds, too.
func (p *prefetcher) serve(_ context.Context, _ ident.BoxID, h hint) (struct{}, error) {
	rep := p.replicas.get(h.Space)
	if rep == nil || h.Space == ident.CircleShard || h.At == p.cfg.Box || rep.Members().ReplicaOf(h.At) == 0 {
		return struct{}{}, nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.hints) < mostHints {
		p.hints = append(p.hints, h)
	}
	select {
	case p.wake <- struct{}{}:
	default:
	}
	return struct{}{}, nil
}

// start begins the tasks that follow hints.
func (p *prefetcher) start() {
	for range prefetchWith {
		p.spawn(p.run)
	}
}

func (p *prefetcher) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.wake:
		}
		for h, hs := p.next(); len(hs) > 0 && ctx.Err() == nil; h, hs = p.next() {
			if p.peers.There(h.At) && !p.on.roomPromised() && p.rations.left(h.Space).Lacks(chunk.Size) == 0 {
				_ = p.contents.bring(ctx, h.Space, []ident.BoxID{h.At}, hs) // else they are missed later
			}
		}
	}
}

// next takes the oldest hint, and returns it with its chunk and those of others that point the same way.
func (p *prefetcher) next() (first hint, hs []chunk.Hash) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.hints) == 0 {
		p.hints = nil
		return first, nil
	}
	first = p.hints[0]
	p.hints = slices.DeleteFunc(p.hints, func(h hint) bool {
		takes := len(hs) < prefetchBatch && h.Space == first.Space && h.At == first.At
		if takes {
			hs = append(hs, h.Chunk)
		}
		return takes
	})
	return first, hs
}
