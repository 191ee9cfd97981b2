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

func TestSnapshot_CanBeRecreatedForSameState(t *testing.T) {
	withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
		g := n.createLeaderShard(7)
		for range 2 {
			made := make(chan stateReply, 1)
			g.localReplica.applyQueue.put(func() { made <- g.localReplica.offerState(1) })
			if r := <-made; !r.Available {
				t.Fatal("no copy")
			}
			if _, err := os.Stat(g.localReplica.cachedSnapshot.path); err != nil {
				t.Fatal(err)
			}
			time.Sleep(snapshotMaxAge + time.Second)
		}
	})
}

func TestSnapshot_DoesNotExpireWhileInFlight(t *testing.T) {
	withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
		g := n.createLeaderShard(7)
		made := make(chan stateReply, 1)
		g.localReplica.applyQueue.put(func() { made <- g.localReplica.offerState(1) })
		<-made
		n.runOnLoopAndWait(func() {
			g.localReplica.cachedSnapshot.createdAt = n.core.now().Add(-time.Hour)
			g.localReplica.expireSnapshots(true)
		})
		if _, err := g.localReplica.snapshotForRaft(); err != nil {
			t.Errorf("the copy that is sent is not the one that others get: %v", err)
		}
	})
}

func TestStateTransfer_RefusedToNonHolder(t *testing.T) {
	other, third := keyFromName(t, "other").BoxID(), keyFromName(t, "third").BoxID()
	withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
		n.createLeaderShard(7, other)
		net := n.mesh.Join(third)
		s, err := net.Dial(t.Context(), n.core.cfg.Box, serviceState)
		if err != nil {
			t.Fatal(err)
		}
		var r stateReply
		if err := errors.Join(wire.Write(s, stateRequest{Shard: 7}), s.CloseWrite(), wire.Read(s, 0, &r)); err != nil {
			t.Fatal(err)
		}
		if r.Available {
			t.Error("a box that does not hold the shard was offered its state")
		}
	})
}

func TestSnapshot_NewLeaderSupersedesStalledFetch(t *testing.T) {
	old, fresh := keyFromName(t, "old").BoxID(), keyFromName(t, "fresh").BoxID()
	withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
		n.mesh.Join(old)
		n.mesh.Join(fresh)
		n.mesh.CutLink(old, n.core.cfg.Box)
		if err := n.replicaLifecycle.createAndWait(t.Context(), 7, 4, nil); err != nil {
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
		n.runOnLoopAndWait(func() { n.loop.groups[7].step(old, snap(old, 5)) })
		n.runOnLoopAndWait(func() { n.loop.groups[7].step(fresh, snap(fresh, 6)) })
		synctest.Wait()
		n.runOnLoopAndWait(func() {
			if f := n.loop.groups[7].snapshotFetch; n.loop.groups[7].snapshotPhase != snapshotFetching || f.sourceBox != fresh {
				t.Errorf("it is not fetched from the new leader: %+v", f)
			}
		})
	})
}

func TestChunkPush_FailsWhenChunksAreMissing(t *testing.T) {
	withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
		n.createLeaderShard(7)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if holders, err := n.spaces.Space(7).replicateChunks(ctx, putOpWithMissingChunk("owed").Content); err == nil {
			t.Errorf("held by %v: nobody has the bytes", holders)
		}
	})
}
