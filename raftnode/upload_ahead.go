package raftnode

import (
	"context"
	"sync"

	"redhen/raftnode/storage/chunk"
)

// aheadChunks is how many go in one push: so many may still be sent of a content that gets no name.
const aheadChunks = 32

// ahead brings the chunks of an upload to a majority while the upload still
// runs, so that little is left to send when its last byte has come. It is an
// attempt: Space.spread makes sure of every chunk afterwards.
type ahead struct {
	s *Space

	mu      sync.Mutex         // guards what follows
	hs      []chunk.Hash       // that wait; only hashes, never bytes
	cut     context.CancelFunc // of the task that sends; nil while there is none
	stopped bool
}

func (a *ahead) add(h chunk.Hash) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.stopped {
		return
	}
	if a.hs = append(a.hs, h); a.cut == nil {
		ctx, cut := context.WithCancel(a.s.lifetime)
		a.cut = cut
		a.s.spawn(func(context.Context) {
			defer cut()
			a.run(ctx)
		})
	}
}

func (a *ahead) run(ctx context.Context) {
	for hs := a.next(); len(hs) > 0; hs = a.next() {
		m := a.s.membership()
		if _, err := a.s.reach(ctx, m, m.ReplicasOf(a.s.cfg.Box), false, a.s.carrying(m, hs, a.s.contents.getLocal)); err != nil {
			a.finish() // spread will say what is wrong, if it still is
		}
	}
}

// next takes the chunks of one push; none when the task is to end.
func (a *ahead) next() (hs []chunk.Hash) {
	a.mu.Lock()
	defer a.mu.Unlock()
	n := min(len(a.hs), aheadChunks)
	if hs, a.hs = a.hs[:n:n], a.hs[n:]; n == 0 {
		a.cut = nil
	}
	return hs
}

// finish begins no further push; the one that is under way goes on.
func (a *ahead) finish() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.hs, a.stopped = nil, true
}

// stop cuts that, too.
func (a *ahead) stop() {
	a.finish()
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.cut != nil {
		a.cut()
	}
}
