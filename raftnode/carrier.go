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
	stretchBytes = 8 << 20
	slowTimes    = 4               // as long as the quickest stretch took,
	slowAfter    = 3 * time.Second // and longer than a card stalls
	shunFor      = time.Minute
	keepToFor    = 5 * time.Second // the next file goes the same way: its windows are open
	lookAtTaker  = 250 * time.Millisecond
)

// errSlow says that a push was ended because another box promises more.
var errSlow = errors.New("the box is slow or silent")

// carrier takes large contents to other boxes, over all spaces, and knows how well each takes them.
type carrier struct {
	*base

	mu       sync.Mutex // guards what follows, and the takers
	takers   map[ident.BoxID]*taker
	quickest time.Duration // of the stretches since a box was slow; zero: none is complete
}

// taker is a box that is sent large contents.
type taker struct {
	underWay map[chunk.Hash]chan struct{} // of short pushes; closed at the end of theirs
	pushes   int
	ended    time.Time // the last of them
	since    time.Time // when the present stretch began
	bytes    int64     // that it has stored since
	shunned  time.Time // until when
}

// trip is the way of some chunks of a space.
type trip struct {
	space    ident.ShardID
	to       ident.BoxID
	spare    []ident.BoxID // voters that could take them instead
	fetchers []ident.BoxID // replicas that fetch them from there
	get      chunksync.Source
}

// carry is exchange.PushFrom, but that the fetchers fetch each chunk as soon as it has
// arrived, and that it ends with errSlow when a spare box is the better one.
func (c *carrier) carry(ctx context.Context, t trip, hs []chunk.Hash) error {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	own, others, waits, done := c.begin(t.to, hs)
	defer done()
	c.spawn(func(context.Context) { c.watch(ctx, t, end) })
	tell := c.teller(t)
	pushes, going := errgroup.WithContext(chunksync.OnStored(ctx, func(h chunk.Hash) {
		c.stored(t.to, c.cfg.Chunks.SizeOf(h))
		tell(h)
	}))
	pushes.Go(func() error { return c.exchange.PushFrom(going, t.to, own, t.get) })
	pushes.Go(func() error { // what another push sends is not sent twice; but only the box's word to this one counts
		for _, ended := range waits {
			select {
			case <-ended:
			case <-going.Done():
				return going.Err()
			}
		}
		return c.exchange.PushFrom(going, t.to, others, t.get)
	})
	err := pushes.Wait()
	if err != nil && errors.Is(context.Cause(ctx), errSlow) {
		return errSlow
	}
	return err
}

// begin notes a push until done is called. It parts the chunks into its own and those that
// short pushes have under way, for whose ends it returns channels.
func (c *carrier) begin(box ident.BoxID, hs []chunk.Hash) (own, others []chunk.Hash, waits []chan struct{}, done func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	to, ended := c.taker(box), make(chan struct{})
	if to.pushes++; to.pushes == 1 {
		to.since, to.bytes = time.Now(), 0
	}
	for _, h := range hs {
		if other := to.underWay[h]; other != nil {
			others, waits = append(others, h), append(waits, other)
		} else {
			own = append(own, h)
		}
	}
	var told []chunk.Hash
	if len(hs) <= aheadChunks { // nobody should wait for a film
		told = own
	}
	for _, h := range told {
		to.underWay[h] = ended
	}
	return own, others, waits, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, h := range told {
			delete(to.underWay, h)
		}
		to.pushes, to.ended = to.pushes-1, time.Now()
		close(ended)
	}
}

// taker returns what is known of a box. c.mu is held.
func (c *carrier) taker(box ident.BoxID) *taker {
	if c.takers[box] == nil {
		c.takers[box] = &taker{underWay: map[chunk.Hash]chan struct{}{}}
	}
	return c.takers[box]
}

// stored counts bytes that a box has confirmed.
func (c *carrier) stored(box ident.BoxID, n int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	to := c.taker(box)
	if to.bytes += n; to.bytes >= stretchBytes {
		took := time.Since(to.since)
		c.quickest, to.since, to.bytes = min(cmp.Or(c.quickest, took), took), time.Now(), 0
	}
}

// watch ends a push when its box does badly and a spare one does not.
func (c *carrier) watch(ctx context.Context, t trip, end context.CancelCauseFunc) {
	for len(t.spare) > 0 && pause(ctx, lookAtTaker) {
		if !c.fit(t.to) && slices.ContainsFunc(t.spare, c.fit) {
			end(errSlow)
		}
	}
}

// fit reports whether a box is there, and has not been slow of late.
func (c *carrier) fit(box ident.BoxID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	to := c.taker(box)
	if to.pushes > 0 && c.quickest > 0 && time.Since(to.since) > max(slowTimes*c.quickest, slowAfter) {
		to.shunned, to.since, to.bytes, c.quickest = time.Now().Add(shunFor), time.Now(), 0, 0
	}
	return !time.Now().Before(to.shunned) && c.peers.There(box) && !c.peers.Overdue(box)
}

// order puts first the boxes that are fit, and of them those that are being sent something.
func (c *carrier) order(boxes []ident.BoxID) []ident.BoxID {
	var inUse, fit, rest []ident.BoxID
	for _, box := range boxes {
		switch {
		case !c.fit(box):
			rest = append(rest, box)
		case c.inUse(box):
			inUse = append(inUse, box)
		default:
			fit = append(fit, box)
		}
	}
	return slices.Concat(inUse, fit, rest)
}

func (c *carrier) inUse(box ident.BoxID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	to := c.taker(box)
	return to.pushes > 0 || time.Since(to.ended) < keepToFor
}
