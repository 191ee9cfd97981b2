package raftnode

import (
	"context"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// circleMergeInfo is what the other circle's state records about the circle merge through which
// this box joins it. It is the zero value if there was no circle merge.
type circleMergeInfo struct {
	fromCircle ident.CircleID
	holders    map[ident.ShardID][]ident.BoxID // for each space that both circles had, its holders in the other circle
}

func (e *eraManager) circleMergeInfoFrom(theirs circlestate.View) (merge circleMergeInfo) {
	var m circlestate.CompletedMerge
	_ = e.circle.ViewCircleState(func(mine circlestate.View) error { // without a circle, there was no circle merge
		m, _ = theirs.FindCompletedMerge(mine.Roster().Circle(), e.cfg.Box)
		return nil
	})
	merge = circleMergeInfo{m.JoinedCircleID, map[ident.ShardID][]ident.BoxID{}}
	for _, shard := range m.CommonSpaces {
		p, _ := theirs.Placement(shard)
		for _, r := range p.Replicas {
			if _, movedWithUs := theirs.FindCompletedMerge(m.JoinedCircleID, r.Box); !movedWithUs {
				merge.holders[shard] = append(merge.holders[shard], r.Box)
			}
		}
	}
	return merge
}

// fetchCommonSpaces downloads the other circle's states of the spaces that both circles had. They
// are compared with the local states, so that local readers miss none of their own data. A state
// that is not available now is compared later.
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

// isMemberPresent reports whether a box is in the circle and still has the replica that the group's
// membership lists for it. A group that has committed nothing since a circle split lists replicas
// that became branches when their boxes came back.
func (g *raftGroup) isMemberPresent(box ident.BoxID) bool {
	if !g.peers.IsMember(box) || g.replacedVoters[g.membership.ReplicaOnBox(box)] {
		return false
	}
	var minLiveID ident.ReplicaID
	_ = g.circle.ViewCircleState(func(v circlestate.View) error { // without a circle, no box came back
		minLiveID = v.ReplicaIDFloor(g.shard, box)
		return nil
	})
	// mutant: a twin waits for the voters of before
	return g.membership.ReplicaOnBox(box) >= minLiveID
}
