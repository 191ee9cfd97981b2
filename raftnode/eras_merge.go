package raftnode

import (
	"context"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// circleMergeInfo is what another circle's records say of the marriage with which this box comes; zero where there was none.
type circleMergeInfo struct {
	fromCircle ident.CircleID
	holders    map[ident.ShardID][]ident.BoxID // of the spaces that both circles had: the boxes that were there before
}

func (e *eraManager) circleMergeInfoFrom(theirs circlestate.View) (merge circleMergeInfo) {
	var m circlestate.CompletedMerge
	_ = e.circle.ViewCircleState(func(mine circlestate.View) error { // without a circle there is no marriage
		m, _ = theirs.FindCompletedMerge(mine.Roster().Circle(), e.cfg.Box)
		return nil
	})
	merge = circleMergeInfo{m.From, map[ident.ShardID][]ident.BoxID{}}
	for _, shard := range m.CommonSpaces {
		p, _ := theirs.Placement(shard)
		for _, r := range p.Replicas {
			if _, movedWithUs := theirs.FindCompletedMerge(m.From, r.Box); !movedWithUs {
				merge.holders[shard] = append(merge.holders[shard], r.Box)
			}
		}
	}
	return merge
}

// fetchCommonSpaces brings their states to compare with, so that readers here miss nothing of their own. One that is not to be
// had now is compared later.
func (e *eraManager) fetchCommonSpaces(ctx context.Context, merge circleMergeInfo) {
	for shard, at := range merge.holders {
		if e.replicas.get(shard) == nil {
			continue
		}
		if err := e.stateTransfer.fetchPeerState(ctx, shard, at, 0); err != nil {
			e.log.Info("to be compared later", "shard", shard, "err", err)
		}
	}
}

// isMemberPresent reports whether a box is in the circle, with the replica by which the group counts it. A group that
// has decided nothing since a parting counts replicas that became branches when their boxes came back.
func (g *raftGroup) isMemberPresent(box ident.BoxID) bool {
	if !g.peers.IsMember(box) || g.replacedVoters[g.membership.ReplicaOnBox(box)] {
		return false
	}
	var minLiveID ident.ReplicaID
	_ = g.circle.ViewCircleState(func(v circlestate.View) error { // without a circle nobody came back
		minLiveID = v.ReplicaIDFloor(g.shard, box)
		return nil
	})
	// mutant: a twin waits for the voters of before
	return g.membership.ReplicaOnBox(box) >= minLiveID
}
