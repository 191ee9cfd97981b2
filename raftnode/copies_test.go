package raftnode

import (
	"context"
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"redhen/provision/ident"
	"redhen/provision/wire"
)

func TestACopyOfTheSameStateMayBeMadeTwice(t *testing.T) {
	alone(t, func(t *testing.T, n *lone) {
		g := n.shard(7)
		for range 2 {
			made := make(chan stateReply, 1)
			g.rep.work.put(func() { made <- g.rep.offerState(1) })
			if r := <-made; !r.Have {
				t.Fatal("no copy")
			}
			if _, err := os.Stat(g.rep.snapshot.path); err != nil {
				t.Fatal(err)
			}
			time.Sleep(snapshotHold + time.Second)
		}
	})
}

func TestACopyOnItsWayIsKept(t *testing.T) {
	alone(t, func(t *testing.T, n *lone) {
		g := n.shard(7)
		made := make(chan stateReply, 1)
		g.rep.work.put(func() { made <- g.rep.offerState(1) })
		<-made
		n.do(func() {
			g.rep.snapshot.made = n.now().Add(-time.Hour)
			g.rep.dropSnapshot(true)
		})
		if _, err := g.rep.ownSnapshot(); err != nil {
			t.Errorf("the copy that is sent is not the one that others get: %v", err)
		}
	})
}

func TestABoxWithoutAReplicaGetsNoState(t *testing.T) {
	other, third := boxNamed(t, "other").BoxID(), boxNamed(t, "third").BoxID()
	alone(t, func(t *testing.T, n *lone) {
		n.shard(7, other)
		net := n.mesh.Join(third)
		s, err := net.Dial(t.Context(), n.cfg.Box, serviceState)
		if err != nil {
			t.Fatal(err)
		}
		var r stateReply
		if err := errors.Join(wire.Write(s, stateCall{Shard: 7}), s.CloseWrite(), wire.Read(s, 0, &r)); err != nil {
			t.Fatal(err)
		}
		if r.Have {
			t.Error("a box that does not hold the shard was offered its state")
		}
	})
}

func TestANewLeadersSnapshotTakesThePlaceOfOneThatStalls(t *testing.T) {
	old, fresh := boxNamed(t, "old").BoxID(), boxNamed(t, "fresh").BoxID()
	alone(t, func(t *testing.T, n *lone) {
		n.mesh.Join(old)
		n.mesh.Join(fresh)
		n.mesh.Cut(old, n.cfg.Box)
		if err := n.lifecycle.begin(t.Context(), 7, 4, nil); err != nil {
			t.Fatal(err)
		}
		snap := func(from ident.BoxID, term uint64) *pb.Message {
			return &pb.Message{
				Type: pb.MsgSnap.Enum(), From: proto.Uint64(term), To: proto.Uint64(4), Term: proto.Uint64(term),
				Snapshot: &pb.Snapshot{
					Data: wire.MustMarshal(snapshotRef{Box: from, Name: "x", Size: 1 << 20}),
					Metadata: &pb.SnapshotMetadata{
						Index: proto.Uint64(50 + term), Term: proto.Uint64(1), ConfState: &pb.ConfState{Voters: []uint64{5}, Learners: []uint64{4}},
					},
				},
			}
		}
		n.do(func() { n.loop.groups[7].step(old, snap(old, 5)) })
		n.do(func() { n.loop.groups[7].step(fresh, snap(fresh, 6)) })
		synctest.Wait()
		n.do(func() {
			if f := n.loop.groups[7].fetch; n.loop.groups[7].intake != fetching || f.from != fresh {
				t.Errorf("it is not fetched from the new leader: %+v", f)
			}
		})
	})
}

func TestABoxThatLacksTheChunksDoesNotSayThatItHoldsThem(t *testing.T) {
	alone(t, func(t *testing.T, n *lone) {
		n.shard(7)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if holders, err := n.spaces.Space(7).spread(ctx, fileOf("owed").Content); err == nil {
			t.Errorf("held by %v: nobody has the bytes", holders)
		}
	})
}
