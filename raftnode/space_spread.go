package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/placement"
	"redhen/raftnode/network/chunksync"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

// spread makes a majority of the voters hold all chunks of a content, and returns
// the replicas that do. A content without chunks needs none. A large one goes to no
// more voters than are needed, the nearest: the line out of a house is thin, and the
// others fetch from those while it arrives.
func (s *Space) spread(ctx context.Context, c *manifest.Content) ([]ident.ReplicaID, error) {
	if c == nil || len(c.Chunks) == 0 {
		return nil, nil
	}
	var hs []chunk.Hash
	for h, err := range manifest.Walk(ctx, *c, s.get) { // a copy may be of what this box does not hold
		if err != nil {
			return nil, err
		}
		hs = append(hs, h)
	}
	m := s.membership()
	var holders []ident.ReplicaID
	// mutant: the name before the bytes
	here := s.contents.hasAll(hs) // of a copy, this box may miss them
	if here {
		holders = m.ReplicasOf(s.cfg.Box)
	}
	push, small := s.carrying(m, hs, s.get), c.Size <= chunksync.Small
	if small {
		push = s.posting(*c)
	}
	holders, err := s.reach(ctx, m, holders, small, push)
	if err == nil {
		return holders, nil
	}
	if len(holders) > 0 && !s.contents.lacksRoomFor(s.id, *c) { // at the next try this box may be the one that is missing
		_ = s.contents.bring(ctx, s.id, s.circle.sources(s.id, m.BoxesOf(holders)), hs)
	}
	if !here && err == ErrApart { // nobody else was there to ask
		err = fmt.Errorf("%w: %w", ErrApart, chunk.ErrMissing)
	}
	return nil, err
}

// pushing brings some chunks to a box. spare are the voters that are not sent them.
type pushing func(ctx context.Context, to ident.BoxID, spare []ident.BoxID) error

// posting is the pushing of a small content, which shares its round trips with others.
func (s *Space) posting(c manifest.Content) pushing {
	p := chunksync.Parcel{Hash: c.Chunks[0], Size: c.Size, New: s.cfg.Chunks.TakeNews(c.Chunks[0])}
	return func(ctx context.Context, to ident.BoxID, _ []ident.BoxID) error { return s.courier.Bring(ctx, to, p) }
}

// carrying is the pushing of a large content: the replicas that are not sent it fetch it from one that is.
func (s *Space) carrying(m confstate.Set, hs []chunk.Hash, get chunksync.Source) pushing {
	var learners []ident.BoxID
	for id, box := range m.Boxes {
		if box != s.cfg.Box && !m.Votes(id) {
			learners = append(learners, box)
		}
	}
	return func(ctx context.Context, to ident.BoxID, spare []ident.BoxID) error {
		return s.carrier.carry(ctx, trip{s.id, to, spare, slices.Concat(spare, learners), get}, hs)
	}
}

// reach pushes to voters until they are a majority with the holders: to all at once, or to as few as can be. It
// returns who holds the chunks then, also after an error.
func (s *Space) reach(ctx context.Context, m confstate.Set, holders []ident.ReplicaID, all bool, push pushing) ([]ident.ReplicaID, error) {
	ctx, end := context.WithCancel(chunksync.For(ctx, s.id))
	defer end()
	if s.circle.ownSpace(s.id) {
		ctx = transport.Own(ctx)
	}
	type pushed struct {
		box ident.BoxID
		err error
	}
	to, last := s.carrier.order(s.pushOrder(m)), ErrApart
	var sending []ident.ReplicaID
	results := make(chan pushed, len(to))
	for !m.Majority(holders) {
		n := 0
		for ; n < len(to) && (all || !m.Majority(slices.Concat(holders, sending))); n++ {
			sending = append(sending, m.ReplicasOf(to[n])...)
		}
		now, spare := to[:n], to[n:]
		for _, box := range now {
			s.spawn(func(context.Context) { results <- pushed{box, push(ctx, box, spare)} })
		}
		if to = spare; len(sending) == 0 {
			return holders, last
		}
		p := <-results
		sending = slices.DeleteFunc(sending, func(id ident.ReplicaID) bool { return m.Boxes[id] == p.box })
		switch {
		case p.err == nil:
			holders = append(holders, m.ReplicasOf(p.box)...)
		case errors.Is(p.err, errSlow): // it may be the only one after all
			to = s.carrier.order(slices.Concat(to, []ident.BoxID{p.box}))
		case !errors.Is(last, chunksync.ErrFull): // that can be helped
			last = fmt.Errorf("%w: %w", ErrApart, p.err)
		}
	}
	slices.Sort(holders)
	return holders, nil
}

// pushOrder returns the other boxes with a vote, the nearest first.
func (s *Space) pushOrder(m confstate.Set) []ident.BoxID {
	var boxes []ident.BoxID
	for id, box := range m.Boxes {
		if box != s.cfg.Box && m.Votes(id) {
			boxes = append(boxes, box)
		}
	}
	slices.Sort(boxes)
	return s.peers.Nearest(slices.Compact(boxes))
}

// membership is what this box knows of the space's replicas: from its own
// replica, else from the placement.
func (s *Space) membership() confstate.Set {
	if rep := s.here(); rep != nil {
		return *rep.Members()
	}
	m := confstate.None()
	p, _ := s.circle.placement(s.id)
	for _, r := range p.Replicas {
		m.Boxes[r.ID] = r.Box
		if r.Role == placement.Voter {
			m.Conf.Voters = append(m.Conf.Voters, uint64(r.ID))
		}
	}
	return m
}
