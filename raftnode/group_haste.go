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

// haste is an election that does not wait for raft's timers. The zero value is none.
type haste struct {
	left  int // ticks
	every int // ticks for one try
	again int // ticks until the next
	best  bid // of those that have asked; zero: none that could win
}

// bid is a replica that asks for votes, and where its log ends.
type bid struct {
	id  ident.ReplicaID
	end entry.Position
}

// beats reports whether the log is longer, or as long and the number lower.
func (b bid) beats(o bid) bool {
	return b.id != 0 && (o.id == 0 || cmp.Or(b.end.Compare(o.end), cmp.Compare(o.id, b.id)) > 0)
}

// replace looks for other leaders than one that is overdue, where a majority is left. One try is given so much time.
func (l *loop) replace(box ident.BoxID, try time.Duration) {
	for _, g := range l.groups {
		if g.leaderBox() != box || g.silent() || !g.mem.Votes(g.id) || !g.mem.Majority(g.mem.At(l.beats.inTime)) {
			continue
		}
		g.log.Info("leader is overdue", "shard", g.shard, "box", box.Short())
		g.touch()
		_ = g.rn.ForgetLeader() // else it would refuse the others for its sake; no follower fails in that
		g.haste = haste{left: electionTicks, every: int(try/l.cfg.Tick) + 1}
		if !g.rep.behind() {
			g.haste.best = bid{g.id, g.rep.LogEnd()}
		}
		g.stand()
	}
}

// stand asks for votes, unless a better one has.
func (g *group) stand() {
	if g.haste.again = g.haste.every; g.haste.best.id == g.id {
		_ = g.rn.Campaign() // raft itself judges whether this replica can win
	}
}

func (g *group) tickHaste() {
	if g.haste.left == 0 {
		return
	}
	g.haste.left--
	if g.haste.again--; g.haste.again == 0 {
		g.stand()
	}
}

// splitsVotes reports whether a message would help another than the best to stand.
func (g *group) splitsVotes(m *pb.Message) bool {
	h := &g.haste
	if h.left == 0 {
		return false
	}
	switch m.GetType() {
	case pb.MsgPreVoteResp:
		return h.best.id != g.id && !m.GetReject()
	case pb.MsgPreVote:
		asks := bid{ident.ReplicaID(m.GetFrom()), entry.Position{Term: m.GetLogTerm(), Index: m.GetIndex()}}
		if asks.id == h.best.id || asks.beats(h.best) {
			h.best = asks
			return false
		}
		if g.rn.BasicStatus().RaftState == raft.StatePreCandidate { // when it was asked, it may still have had its leader
			g.stand()
			g.look()
		}
		return true
	}
	return false
}
