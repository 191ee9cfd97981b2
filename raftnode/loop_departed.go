package raftnode

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// departedBoxes holds the boxes that have left the circle. Shards count such a box a while longer, and
// a link to it may stand, over which it asks to rejoin.
type departedBoxes map[ident.BoxID]departedBox

// departedBox describes one such box.
type departedBox struct {
	withholdCircleState bool // it gets no entries of the circle state: it is too old for them, or shut out
	stolen              bool // nothing that it sends counts
}

func departedBoxesOf(v circlestate.View) departedBoxes {
	out := departedBoxes{}
	for _, b := range v.Roster().Boxes() {
		if b.Status != roster.StatusActive { // one that retires waits to hear that it has
			tooOld := b.Status != roster.StatusRetired && max(v.BoxSettings(b.ID).SupportedLevel, 1) < v.Level()
			out[b.ID] = departedBox{withholdCircleState: b.Status.IsLockedOut() || tooOld, stolen: b.Status == roster.StatusStolen}
		}
	}
	return out
}

// shouldWithhold reports whether a raft message must not go to a box. Files are none of its business any more,
// and at an entry of a newer level it would stop, and serve its own people no longer.
func (o departedBoxes) shouldWithhold(box ident.BoxID, shard ident.ShardID, m *pb.Message) bool {
	b, out := o[box]
	if shard != ident.CircleShard {
		return out
	}
	return b.withholdCircleState && (m.GetType() == pb.MsgApp || m.GetType() == pb.MsgSnap)
}

// setDeparted replaces the leader of every shard whose leader has just left the circle. Heartbeats
// of that box are no longer watched, so a sleeping shard would never notice that it is gone.
func (l *raftLoop) setDeparted(out departedBoxes) {
	before := l.departed
	l.departed = out
	if _, self := out[l.cfg.Box]; self {
		return
	}
	for _, g := range l.groups {
		box := g.leaderBox()
		// mutant: follow a leader that has left the circle
		if now, left := out[box]; left && (now != before[box] || g.asleep) {
			g.wake()
			_ = g.rawNode.ForgetLeader() // fails only on a leader
			g.markDirty()
		}
	}
}
