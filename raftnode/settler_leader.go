package raftnode

import (
	"context"
	"errors"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/replica/recovery"
)

// leaderOf returns the box that leads a shard as far as this box knows: from its
// own replica, from what the last call heard, else some box that holds one. A replica
// that stopped, or has heard of no leader for long, may be the only one.
func (s *settler) leaderOf(ctx context.Context, shard ident.ShardID) (ident.BoxID, error) {
	if rep := s.replicas.get(shard); rep != nil {
		if rep.parted() { // readers here would not see what is decided
			return "", ErrApart
		}
		if err := rep.failure(); err == nil && rep.withoutLeader() < apartAfter {
			return s.ownLeader(ctx, rep)
		}
	}
	if box := s.hintLeader(shard); box != "" && box != s.cfg.Box && !s.peers.Overdue(box) { // the replica here cannot lead
		return box, nil
	}
	holders := s.circle.holders(shard)
	if len(holders) == 0 && s.cfg.Remains == recovery.OfCircle {
		holders = s.circle.whomToAsk(shard) // the placements may be what this box has lost
	}
	if len(holders) == 0 {
		if rep := s.replicas.get(shard); rep != nil && rep.failure() == nil {
			return s.ownLeader(ctx, rep)
		}
		return "", ErrApart
	}
	if inTime := slices.DeleteFunc(slices.Clone(holders), s.peers.Overdue); len(inTime) > 0 {
		holders = inTime
	}
	return holders[s.turn.Add(1)%uint64(len(holders))], nil
}

// errMoved says that an answer is not worth waiting for: another box is to be asked.
var errMoved = errors.New("the shard has lost its leader")

// whenMoved returns a channel that is closed when the replica here has news of who leads; without one, when the box that
// was asked becomes overdue.
func (s *settler) whenMoved(shard ident.ShardID, asked ident.BoxID) <-chan struct{} {
	if rep := s.replicas.get(shard); rep != nil && rep.failure() == nil {
		return rep.leaderMoves()
	}
	return s.peers.WhenOverdue(asked)
}

// leaderMoves returns a channel that is closed when the replica has another leader, or none.
func (r *replica) leaderMoves() <-chan struct{} {
	if v := r.seen.Load(); v != nil {
		return v.moved
	}
	return nil
}

// ownLeader waits for the replica here to know a leader that is in reach.
func (s *settler) ownLeader(ctx context.Context, rep *replica) (ident.BoxID, error) {
	for {
		change := rep.changes()
		if v := rep.seen.Load(); v != nil && v.leadBox != "" {
			return v.leadBox, nil
		}
		rep.wake()
		select {
		case <-change:
		case <-rep.life.Done(): // it has ended
			return "", errNotLeader
		case <-ctx.Done():
			return "", ErrApart
		}
	}
}

func (s *settler) hintLeader(shard ident.ShardID) ident.BoxID {
	if rep := s.replicas.get(shard); rep != nil && rep.failure() == nil {
		if v := rep.seen.Load(); v != nil && v.leadBox != "" {
			return v.leadBox
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.leaders[shard]
}

func (s *settler) rememberLeader(shard ident.ShardID, box ident.BoxID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if box == "" {
		delete(s.leaders, shard)
		return
	}
	s.leaders[shard] = box
}

func (s *settler) forgetLeader(shard ident.ShardID) { s.rememberLeader(shard, "") }
