package raftnode

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// outside holds the boxes that have left the circle. Shards count such a box a while longer, and
// a link to it may stand, over which it asks to rejoin.
type outside map[ident.BoxID]outsider

// outsider describes one such box.
type outsider struct {
	closed bool // it gets no entries of the circle state: it is too old for them, or shut out
	stolen bool // nothing that it sends counts
}

func outsideOf(v circlestate.View) outside {
	out := outside{}
	for _, b := range v.Roster().Boxes() {
		if b.Status != roster.StatusActive { // one that retires waits to hear that it has
			tooOld := b.Status != roster.StatusRetired && max(v.BoxSettings(b.ID).Reads, 1) < v.Level()
			out[b.ID] = outsider{closed: b.Status.ShutOut() || tooOld, stolen: b.Status == roster.StatusStolen}
		}
	}
	return out
}

// withholds reports whether a raft message must not go to a box. Files are none of its business any more,
// and at an entry of a newer level it would stop, and serve its own people no longer.
func (o outside) withholds(box ident.BoxID, shard ident.ShardID, m *pb.Message) bool {
	b, out := o[box]
	if shard != ident.CircleShard {
		return out
	}
	return b.closed && (m.GetType() == pb.MsgApp || m.GetType() == pb.MsgSnap)
}

// setOutside replaces the leader of every shard whose leader has just left the circle. Heartbeats
// of that box are no longer watched, so a sleeping shard would never notice that it is gone.
func (l *loop) setOutside(out outside) {
	before := l.outside
	l.outside = out
	if _, self := out[l.cfg.Box]; self {
		return
	}
	for _, g := range l.groups {
		box := g.leaderBox()
		// mutant: follow a leader that has left the circle
		if now, left := out[box]; left && (now != before[box] || g.asleep) {
			g.touch()
			_ = g.rn.ForgetLeader() // fails only on a leader
			g.look()
		}
	}
}
