// Package replicatest provides a replica directory for tests that do not run a node.
package replicatest

import (
	"errors"
	"log/slog"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/fsm/placement"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/storage/raftlog"
)

// SpaceID is the shard of the replica that [NewReplica] creates.
const SpaceID ident.ShardID = 7

// NewFolder returns an empty replica directory whose raft log runs until the test ends. Its box
// does not belong to a circle.
func NewFolder(t testing.TB) *replicadir.Folder {
	t.Helper()
	log, err := raftlog.Open(raftlog.Config{Dir: t.TempDir(), SegmentBytes: 64 << 10})
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { log.Run(t.Context()) })
	t.Cleanup(running.Wait)
	return &replicadir.Folder{
		Dir: t.TempDir(), RaftLog: log, Box: "here", CircleInfo: emptyCircleInfo{}, Logger: slog.New(slog.DiscardHandler), Now: time.Now,
		Applier: entry.Applier{CircleStateMachine: new(circlestate.StateMachine), HouseOf: func(ident.BoxID) ident.HouseID { return "" }},
	}
}

// NewReplica returns the open replica 1 of [SpaceID], which is one of two voters. Entry 1 is
// applied to its state, and entry 2 is only in its raft log.
func NewReplica(t testing.TB, f *replicadir.Folder) *replicadir.Replica {
	t.Helper()
	r, _, err := f.Open(SpaceID, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.StateStore.Close() })
	err = r.Bootstrap(*confstate.InitialMembership([]placement.Replica{{ID: 1, Box: f.Box, Role: placement.Voter}, {ID: 2, Box: "there", Role: placement.Voter}}, 1))
	logged := make(chan error, 1)
	f.RaftLog.Submit(raftlog.Write{Shard: SpaceID, Entries: []*pb.Entry{{Index: new(uint64(2)), Term: new(uint64(1))}}, OnDone: func(err error) { logged <- err }})
	if err := errors.Join(err, <-logged); err != nil {
		t.Fatal(err)
	}
	return r
}

// emptyCircleInfo implements [replicadir.CircleInfo] for a box that does not belong to a circle.
type emptyCircleInfo struct{}

func (emptyCircleInfo) ViewCircleState(func(circlestate.View) error) error {
	return errors.New("no circle")
}
func (emptyCircleInfo) OtherMembers() []ident.BoxID                           { return nil }
func (emptyCircleInfo) IsSoleHolder(ident.ShardID, confstate.Membership) bool { return false }
