package raftnode

import (
	"context"
	"errors"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/replica/recovery"
)

// waitForLeader returns the box that leads a shard as far as this box knows: from its
// own replica, from what the last call heard, else some box that holds one. A replica
// that stopped, or has heard of no leader for long, may be the only one.
func (s *entryProposer) findLeader(ctx context.Context, shard ident.ShardID) (ident.BoxID, error) {
	if rep := s.replicas.get(shard); rep != nil {
		if rep.hasDiverged() { // readers here would not see what is decided
			return "", ErrPartitioned
		}
		if err := rep.failure(); err == nil && rep.timeWithoutLeader() < partitionTimeout {
			return s.waitForLeader(ctx, rep)
		}
	}
	if box := s.leaderHint(shard); box != "" && box != s.cfg.Box && !s.peers.IsOverdue(box) { // the replica here cannot lead
		return box, nil
	}
	holders := s.circle.holders(shard)
	if len(holders) == 0 && s.cfg.CircleRemains == recovery.DiskHasCircle {
		holders = s.circle.boxesToAsk(shard) // the placements may be what this box has lost
	}
	if len(holders) == 0 {
		if rep := s.replicas.get(shard); rep != nil && rep.failure() == nil {
			return s.waitForLeader(ctx, rep)
		}
		return "", ErrPartitioned
	}
	if responsive := slices.DeleteFunc(slices.Clone(holders), s.peers.IsOverdue); len(responsive) > 0 {
		holders = responsive
	}
	return holders[s.roundRobin.Add(1)%uint64(len(holders))], nil
}

// errLeaderChanged says that an answer is not worth waiting for: another box is to be asked.
var errLeaderChanged = errors.New("the shard has lost its leader")

// watchLeader returns a channel that is closed when the replica here has news of who leads; without one, when the box that
// was asked becomes overdue.
func (s *entryProposer) watchLeader(shard ident.ShardID, asked ident.BoxID) <-chan struct{} {
	if rep := s.replicas.get(shard); rep != nil && rep.failure() == nil {
		return rep.leaderChanges()
	}
	return s.peers.OverdueSignal(asked)
}

// leaderChanges returns a channel that is closed when the replica has another leader, or none.
func (r *replica) leaderChanges() <-chan struct{} {
	if v := r.published.Load(); v != nil {
		return v.leaderChanged
	}
	return nil
}

// waitForLeader waits for the replica here to know a leader that is in reach.
func (s *entryProposer) waitForLeader(ctx context.Context, rep *replica) (ident.BoxID, error) {
	for {
		change := rep.changes()
		if v := rep.published.Load(); v != nil && v.leaderBox != "" {
			return v.leaderBox, nil
		}
		rep.wakeGroup()
		select {
		case <-change:
		case <-rep.replicaCtx.Done(): // it has ended
			return "", errNotLeader
		case <-ctx.Done():
			return "", ErrPartitioned
		}
	}
}

func (s *entryProposer) leaderHint(shard ident.ShardID) ident.BoxID {
	if rep := s.replicas.get(shard); rep != nil && rep.failure() == nil {
		if v := rep.published.Load(); v != nil && v.leaderBox != "" {
			return v.leaderBox
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.knownLeaders[shard]
}

func (s *entryProposer) rememberLeader(shard ident.ShardID, box ident.BoxID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if box == "" {
		delete(s.knownLeaders, shard)
		return
	}
	s.knownLeaders[shard] = box
}

func (s *entryProposer) forgetLeader(shard ident.ShardID) { s.rememberLeader(shard, "") }
