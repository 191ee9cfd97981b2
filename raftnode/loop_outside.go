package raftnode

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/directory"
)

// outside is the boxes that are out of the circle, each with whether the circle's records are closed
// to it: it is too old for them, or shut out.
// Shards count such a box a while longer, and a link to it may stand, by which it asks to come home.
type outside map[ident.BoxID]bool

func outsideOf(v directory.View) outside {
	out := outside{}
	for _, b := range v.Roster().Boxes() {
		if b.Status != roster.StatusActive { // one that retires waits to hear that it has
			out[b.ID] = b.Status.ShutOut() || b.Status != roster.StatusRetired && max(v.BoxSettings(b.ID).Reads, 1) < v.Level()
		}
	}
	return out
}

// withholds reports whether a raft message must not go to a box. Files are none of its business any more,
// and at an entry of a newer level it would stop, and serve its own people no longer.
func (o outside) withholds(box ident.BoxID, shard ident.ShardID, m *pb.Message) bool {
	closed, out := o[box]
	if shard != ident.CircleShard {
		return out
	}
	return closed && (m.GetType() == pb.MsgApp || m.GetType() == pb.MsgSnap)
}
