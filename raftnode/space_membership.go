package raftnode

import (
	"context"
	"sync/atomic"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/placement"
	"redhen/raftnode/network/peer"
)

// reportedMembershipLifetime limits the use of a [reportedMembership]. Nothing tells this box when
// the move ends, and the boxes that have left may then be switched off.
const reportedMembershipLifetime = time.Minute

// reportedMembership is the Raft membership of a space without a local replica, as its leader last
// reported it. While a space moves, which can take days, the placement already names the future
// voters. The zero value is ready to use, and safe for concurrent use.
type reportedMembership struct {
	isAsking atomic.Bool
	latest   atomic.Pointer[membershipReport]
}

type membershipReport struct {
	membership confstate.Membership
	receivedAt time.Time
}

// membership returns the space's replicas as this box knows them: from the local replica, from a
// recent report of the leader, or else from the placement.
func (s *Space) membership() confstate.Membership {
	if rep := s.localReplica(); rep != nil {
		return *rep.Membership()
	}
	if r := s.reportedMembership.latest.Load(); r != nil && time.Since(r.receivedAt) < reportedMembershipLifetime {
		return r.membership
	}
	m := confstate.EmptyMembership()
	p, _ := s.core.circleReader.placement(s.id)
	for _, r := range p.Replicas {
		addMember(&m, r.ID, r.Box, r.Role == placement.Voter)
	}
	return m
}

func addMember(m *confstate.Membership, id ident.ReplicaID, box ident.BoxID, isVoter bool) {
	m.BoxByReplica[id] = box
	if isVoter {
		m.RaftConf.Voters = append(m.RaftConf.Voters, uint64(id))
	}
}

// askLeaderForMembership is called after the leader has found that the holders of a write's chunks
// are no majority. It reads the voters from the leader's status, which boxes of all releases send.
// After a failure, the next attempt of the write calls it again.
func (s *Space) askLeaderForMembership(ctx context.Context) {
	if s.localReplica() != nil || s.reportedMembership.isAsking.Swap(true) {
		return
	}
	defer s.reportedMembership.isAsking.Store(false)
	ctx, cancel := context.WithTimeout(ctx, peer.CallTimeout)
	defer cancel()
	leader, err := s.proposer.findLeader(ctx, s.id)
	var reply statusReply
	if err != nil || s.core.rpc.Call(ctx, leader, serviceStatus, statusRequest{}, &reply) != nil {
		return
	}
	sh := reply.shardStatus(s.id)
	if !sh.IsLeader {
		return
	}
	m := confstate.EmptyMembership()
	for _, r := range sh.Members {
		addMember(&m, r.ReplicaID, r.Box, r.IsVoter)
	}
	s.reportedMembership.latest.Store(&membershipReport{m, time.Now()})
}
