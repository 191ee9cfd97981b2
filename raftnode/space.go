package raftnode

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/network/chunksync"
	"redhen/raftnode/replica/outbox"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

// ErrNoSpace says that the circle has no such space.
var ErrNoSpace = errors.New("no such space")

// Space is one space as this box gives it to people: reads from the nearest
// replica, and one path for every write. Its methods are safe for concurrent use.
type Space struct {
	*base
	loop    *loop
	settler *settler
	diary   *diary
	room    *room
	uploads *uploads

	id      ident.ShardID
	out     *outbox.Outbox
	window  window
	courier *chunksync.Courier
	overlay overlay
	sums    sums
	marks   marks
	catchUp catchUp
	rules   atomic.Pointer[catalog.Rules] // once they change no more

	mu     sync.Mutex // guards what follows
	change chan struct{}
	seen   uint64          // index up to which readers here were answered without a replica here
	recent []catalog.Write // the last ones settled while no replica was here
}

// Changed returns a channel that is closed at the next change that this box sees.
func (s *Space) Changed() <-chan struct{} {
	if rep := s.replicas.get(s.id); rep != nil {
		return rep.changes()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.change
}

func (s *Space) changed() {
	if rep := s.replicas.get(s.id); rep != nil {
		rep.changed()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.change)
	s.change = make(chan struct{})
}

// here returns the replica of this box that can answer, nil when there is none:
// none held, stopped, still without its first state, or behind what readers here
// have seen already.
func (s *Space) here() *replica {
	rep := s.replicas.get(s.id)
	if rep == nil || rep.failure() != nil {
		return nil
	}
	s.mu.Lock()
	seen := s.seen
	s.mu.Unlock()
	if index := rep.Applied(); index == 0 || index < seen {
		return nil
	}
	return rep
}

// Open reads a content: from the chunks here, each missing or damaged one from
// another house, which also mends it here.
func (s *Space) Open(ctx context.Context, c manifest.Content) *manifest.Reader {
	return manifest.Borrow(ctx, c, s.get, s.cfg.Chunks.Recycle)
}

// Near reports whether the first bytes of a content are at this box.
func (s *Space) Near(c manifest.Content) bool {
	return len(c.Chunks) == 0 || s.cfg.Chunks.Has(c.Chunks[0])
}

// get returns bytes that nobody else holds.
func (s *Space) get(ctx context.Context, h chunk.Hash) ([]byte, error) {
	b, err := s.cfg.Chunks.Get(h)
	if err == nil {
		return b, nil
	}
	damaged := errors.Is(err, chunk.ErrDamaged)
	if !damaged && !errors.Is(err, chunk.ErrMissing) {
		return nil, err
	}
	b, fetchErr := s.fetchChunk(ctx, h)
	if fetchErr != nil && s.peers.None() {
		s.noteBroken()
		return nil, fmt.Errorf("%w: %w", err, chunk.ErrOnlyCopy)
	}
	if fetchErr != nil {
		return nil, fmt.Errorf("%w; elsewhere: %w", err, fetchErr)
	}
	if damaged || s.replicas.get(s.id) != nil {
		if err := s.rations.keep(s.id, h, b); err != nil && !errors.Is(err, chunk.ErrFull) {
			s.log.Warn("mend chunk", "chunk", h, "err", err)
		} else if err == nil && damaged {
			s.health.mended(s.id, mends{chunks: 1})
		}
	}
	return b, nil
}

// close has the space accept no more.
func (s *Space) close() {
	if err := s.out.Close(); err != nil {
		s.log.Warn("journal at the end", "shard", s.id, "err", err)
	}
}

// apart reports whether no majority of the space's houses has been in reach for
// apartAfter, as far as this box can know.
func (s *Space) apart() bool {
	rep := s.replicas.get(s.id)
	return rep != nil && (rep.apart() || s.stranded() != nil)
}
