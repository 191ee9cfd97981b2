package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/chunk"
	"redhen/raftnode/exchange"
	"redhen/raftnode/manifest"
	"redhen/raftnode/member"
	"redhen/raftnode/placement"
	"redhen/raftnode/transport"
)

// spread makes a majority of the voters hold all chunks of a content, and returns
// the replicas that do. A content without chunks needs none. A large one goes to no
// more voters than are needed, the nearest: the line out of a house is thin, and the
// others fetch from several houses once it is committed.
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
	ctx, end := context.WithCancel(exchange.For(ctx, s.id))
	defer end()
	if s.circle.ownSpace(s.id) {
		ctx = transport.Own(ctx)
	}
	type pushed struct {
		box ident.BoxID
		err error
	}
	last := ErrApart
	var holders []ident.ReplicaID
	// mutant: the name before the bytes
	if s.contents.hasAll(hs) { // of a copy, this box may miss them
		holders = m.ReplicasOf(s.cfg.Box)
	} else {
		last = fmt.Errorf("%w: %w", ErrApart, chunk.ErrMissing)
	}
	to, push := s.pushOrder(m), s.pusher(*c, hs)
	var sending []ident.ReplicaID
	results := make(chan pushed, len(to))
	for !m.Majority(holders) {
		for len(to) > 0 && (c.Size <= pushToAll || !m.Majority(slices.Concat(holders, sending))) {
			box := to[0]
			to, sending = to[1:], append(sending, m.ReplicasOf(box)...)
			s.spawn(func(context.Context) { results <- pushed{box, push(ctx, box)} })
		}
		if len(sending) == 0 {
			if len(holders) > 0 && !s.contents.lacksRoomFor(s.id, *c) { // at the next try this box may be the one that is missing
				_ = s.contents.bring(ctx, s.id, s.circle.sources(s.id, m.BoxesOf(holders)), hs)
			}
			return nil, last
		}
		p := <-results
		sending = slices.DeleteFunc(sending, func(id ident.ReplicaID) bool { return m.Boxes[id] == p.box })
		if p.err == nil {
			holders = append(holders, m.ReplicasOf(p.box)...)
		} else if !errors.Is(last, exchange.ErrFull) { // that can be helped
			last = fmt.Errorf("%w: %w", ErrApart, p.err)
		}
	}
	slices.Sort(holders)
	return holders, nil
}

// pusher returns what brings the chunks of a content to a box. A small one shares its round trips with others.
func (s *Space) pusher(c manifest.Content, hs []chunk.Hash) func(context.Context, ident.BoxID) error {
	if c.Size > exchange.Small {
		return func(ctx context.Context, to ident.BoxID) error { return s.exchange.PushFrom(ctx, to, hs, s.get) }
	}
	p := exchange.Parcel{Hash: hs[0], Size: c.Size, New: s.cfg.Chunks.TakeNews(hs[0])}
	return func(ctx context.Context, to ident.BoxID) error { return s.courier.Bring(ctx, to, p) }
}

// pushOrder returns the other boxes with a vote, the nearest first.
func (s *Space) pushOrder(m member.Set) []ident.BoxID {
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
func (s *Space) membership() member.Set {
	if rep := s.here(); rep != nil {
		return *rep.Members()
	}
	m := member.None()
	p, _ := s.circle.placement(s.id)
	for _, r := range p.Replicas {
		m.Boxes[r.ID] = r.Box
		if r.Role == placement.Voter {
			m.Conf.Voters = append(m.Conf.Voters, uint64(r.ID))
		}
	}
	return m
}
