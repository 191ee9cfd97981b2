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

// roundService is have and chunk-put on one stream: a question, and then chunks that it names, which need not
// wait for its answer. Boxes of levels 1 and 2 may not offer it.
const roundService = "redhen/chunk-round/1"

const (
	// Small is the most bytes of a chunk that is worth a Courier.
	Small = 256 << 10

	roundChunks = 128         // of one round, at most
	roundBytes  = 1 << 20     // a round that has so many takes no more
	askAgain    = time.Minute // a box that does not offer roundService may have been updated by then
)

// Parcel is a small chunk for another box.
type Parcel struct {
	Hash chunk.Hash
	Size int64
	// New says that the other box will hardly have it: it is sent before that has answered.
	New bool
}

// Courier brings the small chunks of one space to other boxes. What waits for a box goes there in one round, which
// takes one round trip for new chunks and two for others, however many they are. It is safe for concurrent use.
type Courier struct {
	x     *Exchange
	get   Source
	spawn func(func(context.Context))

	mu      sync.Mutex                // guards what follows
	waiting map[ident.BoxID][]*errand // where there is an entry, a round is about to begin
	old     map[ident.BoxID]time.Time // when a box did not offer roundService
}

// errand is a parcel for which somebody waits.
type errand struct {
	Parcel
	gone <-chan struct{} // closed when they wait no more
	done chan error      // has room for the one result
}

func (e *errand) left() bool {
	select {
	case <-e.gone:
		return true
	default:
		return false
	}
}

// Courier returns one that reads chunks by get. spawn runs a round in a goroutine, with a context that ends with the box.
func (x *Exchange) Courier(get Source, spawn func(func(context.Context))) *Courier {
	return &Courier{x: x, get: get, spawn: spawn, waiting: map[ident.BoxID][]*errand{}, old: map[ident.BoxID]time.Time{}}
}

// Bring is PushFrom of one parcel. When ctx ends, bytes that have left still arrive.
func (c *Courier) Bring(ctx context.Context, to ident.BoxID, p Parcel) error {
	e := &errand{p, ctx.Done(), make(chan error, 1)}
	if c.take(ctx, to, e) {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case err := <-e.done:
			if err == nil {
				return nil
			}
			if errors.Is(err, ErrFull) {
				return fmt.Errorf("push to %s: %w", to.Short(), ErrFull)
			}
		}
	}
	return c.x.PushFrom(ctx, to, []chunk.Hash{p.Hash}, c.get) // it has patience, and no other chunk is its trouble
}

// take has an errand wait for the next round; false for a box that has none.
func (c *Courier) take(ctx context.Context, to ident.BoxID, e *errand) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if at, old := c.old[to]; old && time.Since(at) < askAgain {
		return false
	}
	waiting, begins := c.waiting[to]
	c.waiting[to] = append(slices.DeleteFunc(waiting, (*errand).left), e)
	if !begins {
		c.begin(to, spaceOf(ctx), transport.IsOwn(ctx))
	}
	return true
}

// begin makes a round as soon as a stream is to be had, with what waits by then.
func (c *Courier) begin(to ident.BoxID, space ident.ShardID, own bool) {
	c.spawn(func(ctx context.Context) {
		if ctx = For(ctx, space); own {
			ctx = transport.Own(ctx)
		}
		f, err := c.x.dial(ctx, to, roundService)
		errands, more := c.gather(to)
		if more {
			c.begin(to, space, own)
		}
		r := newRound(errands)
		if err == nil {
			err = r.make(ctx, f, c.x.spaceFor(ctx, to), c.get)
			f.close(err)
		}
		if errors.Is(err, transport.ErrNoService) {
			c.mu.Lock()
			c.old[to] = time.Now()
			c.mu.Unlock()
		}
		r.end(err)
	})
}

// gather takes the errands of one round, and reports whether more wait.
func (c *Courier) gather(to ident.BoxID) (errands []*errand, more bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	waiting := slices.DeleteFunc(c.waiting[to], (*errand).left)
	n := 0
	for size := int64(0); n < min(len(waiting), roundChunks) && size < roundBytes; n++ {
		size += waiting[n].Size
	}
	if c.waiting[to] = waiting[n:]; n == len(waiting) {
		delete(c.waiting, to)
	}
	return waiting[:n:n], n < len(waiting)
}
