// Package replicatest gives tests a folder of replicas without a node.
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

// SpaceID is the shard that Begun begins.
const SpaceID ident.ShardID = 7

// NewFolder returns an empty folder, with a log that runs until the test ends. Its box knows no circle.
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
		Dir: t.TempDir(), Log: log, Box: "here", Circle: emptyCircleInfo{}, Logger: slog.New(slog.DiscardHandler), Now: time.Now,
		Applier: entry.Applier{CircleStateMachine: new(circlestate.StateMachine), HouseOf: func(ident.BoxID) ident.HouseID { return "" }},
	}
}

// NewReplica returns replica 1 of Space, open: one of two voters, with entry 1 in its state and entry 2 only in its log.
func NewReplica(t testing.TB, f *replicadir.Folder) *replicadir.Replica {
	t.Helper()
	r, _, err := f.Open(SpaceID, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.State.Close() })
	err = r.Bootstrap(*confstate.InitialMembership([]placement.Replica{{ID: 1, Box: f.Box, Role: placement.Voter}, {ID: 2, Box: "there", Role: placement.Voter}}, 1))
	logged := make(chan error, 1)
	f.Log.Submit(raftlog.Write{Shard: SpaceID, Entries: []*pb.Entry{{Index: new(uint64(2)), Term: new(uint64(1))}}, Done: func(err error) { logged <- err }})
	if err := errors.Join(err, <-logged); err != nil {
		t.Fatal(err)
	}
	return r
}

type emptyCircleInfo struct{}

func (emptyCircleInfo) ViewCircleState(func(circlestate.View) error) error {
	return errors.New("no circle")
}
func (emptyCircleInfo) OtherMembers() []ident.BoxID                           { return nil }
func (emptyCircleInfo) IsSoleHolder(ident.ShardID, confstate.Membership) bool { return false }
