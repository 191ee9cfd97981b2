package raftnode

import (
	"testing"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/entry"
)

// Replicas 2 and 3 both have entry 16, but replica 2 is still writing it to disk. Replica 3 defers
// to replica 2, which has the lower ID, so replica 2 must accept that vote.
func TestFastElection_CountsEntriesNotYetOnDisk(t *testing.T) {
	preVote := func(from uint64) *pb.Message {
		return &pb.Message{Type: pb.MsgPreVote.Enum(), From: &from, LogTerm: new(uint64(2)), Index: new(uint64(16))}
	}
	g := &raftGroup{id: 2, fastElection: fastElection{ticksLeft: raftElectionTicks, bestCandidate: electionCandidate{2, entry.Position{Term: 2, Index: 15}}}}
	vote := &pb.Message{Type: pb.MsgPreVoteResp.Enum(), From: new(uint64(3))}
	if g.wouldSplitVote(preVote(3)) || !g.wouldSplitVote(vote) {
		t.Fatal("judged by its disk, replica 2 should defer to replica 3")
	}
	g.fastElection.recordOwnPreVote(preVote(2))
	if g.wouldSplitVote(vote) {
		t.Error("each replica defers to the other")
	}
}

// The first replica of a new shard campaigns without waiting for Raft's timers. If it still did so
// during a later transfer of leadership, it would depose a new leader that has a slow uplink.
func TestEagerCampaign_EndsWithTheFirstLeader(t *testing.T) {
	other := keyFromName(t, "other").BoxID()
	withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
		members := &confstate.Membership{
			RaftConf:     &pb.ConfState{Voters: []uint64{1, 2}},
			BoxByReplica: map[ident.ReplicaID]ident.BoxID{1: n.core.cfg.Box, 2: other},
		}
		if err := n.replicaLifecycle.createAndWait(t.Context(), 7, 1, members); err != nil {
			t.Fatal(err)
		}
		wantState := func(want raft.StateType, leader uint64, when string) {
			t.Helper()
			time.Sleep(time.Second)
			var got raft.BasicStatus
			n.runOnLoopAndWait(func() { got = n.loop.groups[7].rawNode.BasicStatus() })
			if got.RaftState != want || got.Lead != leader {
				t.Errorf("%s, the replica is a %v with leader %d, want a %v with leader %d", when, got.RaftState, got.Lead, want, leader)
			}
		}
		receive := func(kind pb.MessageType, term uint64) {
			n.runOnLoopAndWait(func() {
				n.loop.groups[7].step(other, &pb.Message{Type: &kind, From: new(uint64(2)), To: new(uint64(1)), Term: &term})
			})
		}
		wantState(raft.StatePreCandidate, 0, "before the first election")
		receive(pb.MsgHeartbeat, 2)
		wantState(raft.StateFollower, 2, "after the first election")
		receive(pb.MsgAppResp, 3) // any message of a later term makes the replica forget its leader
		wantState(raft.StateFollower, 0, "during the second election")
	})
}
