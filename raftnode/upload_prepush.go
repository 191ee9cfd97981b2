package raftnode

import (
	"context"
	"sync"

	"redhen/raftnode/storage/chunk"
)

// prePushBatchSize is how many go in one push: so many may still be sent of a content that gets no name.
const prePushBatchSize = 32

// prePusher brings the chunks of an upload to a majority while the upload still
// runs, so that little is left to send when its last byte has come. It is an
// attempt: Space.spread makes sure of every chunk afterwards.
type prePusher struct {
	space *Space

	mu      sync.Mutex         // guards what follows
	queue   []chunk.Hash       // that wait; only hashes, never bytes
	cancel  context.CancelFunc // of the task that sends; nil while there is none
	stopped bool
}

func (a *prePusher) add(h chunk.Hash) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.stopped {
		return
	}
	if a.queue = append(a.queue, h); a.cancel == nil {
		ctx, cancel := context.WithCancel(a.space.lifetime)
		a.cancel = cancel
		a.space.spawn(func(context.Context) {
			defer cancel()
			a.run(ctx)
		})
	}
}

func (a *prePusher) run(ctx context.Context) {
	for hs := a.nextBatch(); len(hs) > 0; hs = a.nextBatch() {
		m := a.space.membership()
		if _, err := a.space.pushToMajority(ctx, m, m.ReplicasOnBox(a.space.cfg.Box), false, a.space.largeContentPush(m, hs, a.space.contents.getLocalChunk)); err != nil {
			a.finish() // spread will say what is wrong, if it still is
		}
	}
}

// nextBatch takes the chunks of one push; none when the task is to end.
func (a *prePusher) nextBatch() (hs []chunk.Hash) {
	a.mu.Lock()
	defer a.mu.Unlock()
	n := min(len(a.queue), prePushBatchSize)
	if hs, a.queue = a.queue[:n:n], a.queue[n:]; n == 0 {
		a.cancel = nil
	}
	return hs
}

// finish begins no further push; the one that is under way goes on.
func (a *prePusher) finish() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.queue, a.stopped = nil, true
}

// abort cuts that, too.
func (a *prePusher) abort() {
	a.finish()
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.cancel != nil {
		a.cancel()
	}
}
