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

// Space is the shard that Begun begins.
const Space ident.ShardID = 7

// Folder returns an empty folder, with a log that runs until the test ends. Its box knows no circle.
func Folder(t testing.TB) *replicadir.Folder {
	t.Helper()
	log, err := raftlog.Open(raftlog.Config{Dir: t.TempDir(), SegmentBytes: 64 << 10})
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { log.Run(t.Context()) })
	t.Cleanup(running.Wait)
	return &replicadir.Folder{
		Dir: t.TempDir(), Log: log, Box: "here", Circle: noCircle{}, Logger: slog.New(slog.DiscardHandler), Now: time.Now,
		Applier: entry.Applier{Directory: new(circlestate.Machine), HouseOf: func(ident.BoxID) ident.HouseID { return "" }},
	}
}

// Begun returns replica 1 of Space, open: one of two voters, with entry 1 in its state and entry 2 only in its log.
func Begun(t testing.TB, f *replicadir.Folder) *replicadir.Replica {
	t.Helper()
	r, _, err := f.Open(Space, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.State.Close() })
	err = r.Begin(*confstate.First([]placement.Replica{{ID: 1, Box: f.Box, Role: placement.Voter}, {ID: 2, Box: "there", Role: placement.Voter}}, 1))
	logged := make(chan error, 1)
	f.Log.Submit(raftlog.Write{Shard: Space, Entries: []*pb.Entry{{Index: new(uint64(2)), Term: new(uint64(1))}}, Done: func(err error) { logged <- err }})
	if err := errors.Join(err, <-logged); err != nil {
		t.Fatal(err)
	}
	return r
}

type noCircle struct{}

func (noCircle) Directory(func(circlestate.View) error) error { return errors.New("no circle") }
func (noCircle) Others() []ident.BoxID                        { return nil }
func (noCircle) HoldsAlone(ident.ShardID, confstate.Set) bool { return false }
