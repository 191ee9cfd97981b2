package raftnode

import (
	"context"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// circleMergeInfo describes a merge of this box's circle into another circle, as the other circle's
// state records it. It is the zero value if this box joins the other circle without such a merge.
type circleMergeInfo struct {
	fromCircle     ident.CircleID
	holdersBySpace map[ident.ShardID][]ident.BoxID // for each space that both circles had, the other circle's boxes that store it
}

func (e *eraManager) circleMergeInfoFrom(theirs circlestate.View) (merge circleMergeInfo) {
	var m circlestate.CompletedMerge
	circlestate.Inspect(e.core.circleReader, func(mine circlestate.View) {
		m, _ = theirs.FindCompletedMerge(mine.Roster().Circle(), e.core.cfg.Box)
	})
	merge = circleMergeInfo{m.JoinedCircleID, map[ident.ShardID][]ident.BoxID{}}
	for _, shard := range m.CommonSpaces {
		p, _ := theirs.Placement(shard)
		for _, r := range p.Replicas {
			if _, movedWithUs := theirs.FindCompletedMerge(m.JoinedCircleID, r.Box); !movedWithUs {
				merge.holdersBySpace[shard] = append(merge.holdersBySpace[shard], r.Box)
			}
		}
	}
	return merge
}

// fetchCommonSpaceStates prepares a merge of two circles by downloading the other circle's states of the
// spaces that both circles had. Comparing them with the local states finds the data that only this
// box has, which must stay visible to local readers. A state that cannot be downloaded yet is
// compared later.
func (e *eraManager) fetchCommonSpaceStates(ctx context.Context, merge circleMergeInfo) {
	for shard, at := range merge.holdersBySpace {
		if e.core.replicas.get(shard) == nil {
			continue
		}
		if err := e.stateTransfer.fetchPeerState(ctx, shard, at, 0); err != nil {
			e.core.log.Info("cannot fetch peer state, postponing comparison", "shard", shard, "err", err)
		}
	}
}

// isMemberPresent reports whether a box is in the circle and still has the replica that the group's
// Raft membership lists for it. The membership can be outdated if the circle split and merged again
// and the group has committed nothing since. It then still lists the replicas from before the
// split, which the returning boxes gave up in the merge.
func (g *raftGroup) isMemberPresent(box ident.BoxID) bool {
	if !g.core.peerTracker.IsMember(box) || g.replacedVoters[g.membership.ReplicaOnBox(box)] {
		return false
	}
	minLiveID := circlestate.Read(g.core.circleReader, func(v circlestate.View) ident.ReplicaID { // on error, minLiveID stays zero, so every replica ID counts as live
		return v.ReplicaIDFloor(g.shard, box)
	})
	// mutant: wait for former voters after a circle merge
	return g.membership.ReplicaOnBox(box) >= minLiveID
}
