package raftnode

import (
	"cmp"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/entry"
)

// Raft's own timers are long, and stand still in a group that sleeps. A voter whose leader's box is overdue does not wait for
// them: it forgets the leader, and asks whether it would be elected (PreVote). That changes nothing while the others still hear
// the leader. Else they all ask at the same moment, and would split their votes: so each answers only the best that it knows of.
// Raft alone decides who may win; where haste does not find a leader soon, its timers do.

// fastElection is an election that does not wait for raft's timers. The zero value is none.
type fastElection struct {
	ticksLeft       int               // ticks
	retryTicks      int               // ticks for one try
	ticksUntilRetry int               // ticks until the next
	bestCandidate   electionCandidate // of those that have asked; zero: none that could win
}

// electionCandidate is a replica that asks for votes, and where its log ends.
type electionCandidate struct {
	id     ident.ReplicaID
	logEnd entry.Position
}

// isBetterThan reports whether the log is longer, or as long and the number lower.
func (b electionCandidate) isBetterThan(o electionCandidate) bool {
	return b.id != 0 && (o.id == 0 || cmp.Or(b.logEnd.Compare(o.logEnd), cmp.Compare(o.id, b.id)) > 0)
}

// replaceOverdueLeader looks for other leaders than one that is overdue, where a majority is left. One try is given so much time.
func (l *raftLoop) replaceOverdueLeader(box ident.BoxID, attemptTime time.Duration) {
	for _, g := range l.groups {
		if g.leaderBox() != box || g.isSuspended() || !g.membership.IsIncomingOrOutgoingVoter(g.id) || !g.membership.IsMajority(g.membership.FilterReplicasByBox(l.heartbeats.isResponsive)) {
			continue
		}
		g.log.Info("leader is overdue", "shard", g.shard, "box", box.Short())
		g.wake()
		_ = g.rawNode.ForgetLeader() // else it would refuse the others for its sake; no follower fails in that
		g.fastElection = fastElection{ticksLeft: raftElectionTicks, retryTicks: int(attemptTime/l.cfg.TickInterval) + 1}
		if !g.rep.isBehindWatermark() {
			g.fastElection.bestCandidate = electionCandidate{g.id, g.rep.LastLogPosition()}
		}
		g.campaignIfBest()
	}
}

// campaignIfBest asks for votes, unless a better one has.
func (g *raftGroup) campaignIfBest() {
	if g.fastElection.ticksUntilRetry = g.fastElection.retryTicks; g.fastElection.bestCandidate.id == g.id {
		_ = g.rawNode.Campaign() // raft itself judges whether this replica can win
	}
}

func (g *raftGroup) tickFastElection() {
	if g.fastElection.ticksLeft == 0 {
		return
	}
	g.fastElection.ticksLeft--
	if g.fastElection.ticksUntilRetry--; g.fastElection.ticksUntilRetry == 0 {
		g.campaignIfBest()
	}
}

// wouldSplitVote reports whether a message would help another than the best to stand.
func (g *raftGroup) wouldSplitVote(m *pb.Message) bool {
	h := &g.fastElection
	if h.ticksLeft == 0 {
		return false
	}
	switch m.GetType() {
	case pb.MsgPreVoteResp:
		return h.bestCandidate.id != g.id && !m.GetReject()
	case pb.MsgPreVote:
		sender := electionCandidate{ident.ReplicaID(m.GetFrom()), entry.Position{Term: m.GetLogTerm(), Index: m.GetIndex()}}
		if sender.id == h.bestCandidate.id || sender.isBetterThan(h.bestCandidate) {
			h.bestCandidate = sender
			return false
		}
		if g.rawNode.BasicStatus().RaftState == raft.StatePreCandidate { // when it was asked, it may still have had its leader
			g.campaignIfBest()
			g.markDirty()
		}
		return true
	}
	return false
}
