package raftnode

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/replica/outbox"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
	"redhen/raftnode/storage/vfs"
)

func TestLoop_AbandonedReplicaStopsWritingLog(t *testing.T) {
	withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
		g := n.createLeaderShard(7)
		n.runOnLoopAndWait(func() {
			if err := g.rawNode.Propose(entry.Entry{Kind: entry.KindWrite, Body: []byte("x")}.Encode()); err != nil {
				t.Error(err)
			}
			g.wake()
			n.replicaLifecycle.removeFormerMember(g)
		})
		time.Sleep(time.Second)
		n.waitForLogSync()
		if hs, _, _ := n.testRaftLog.ShardStorage(7).InitialState(); hs != nil {
			t.Errorf("the shard's log has %v after it was forgotten", hs)
		}
		if last, _ := n.testRaftLog.ShardStorage(7).LastIndex(); last != 0 {
			t.Errorf("the shard's log has entries up to %d", last)
		}
	})
}

func TestLoop_RejectsInvalidRaftMessages(t *testing.T) {
	other, third := keyFromName(t, "other").BoxID(), keyFromName(t, "third").BoxID()
	bad := map[string]struct {
		from ident.BoxID
		m    *pb.Message
	}{
		"word of a disk": {other, &pb.Message{
			Type: pb.MsgStorageApplyResp.Enum(), From: proto.Uint64(raft.LocalApplyThread),
			Entries: []*pb.Entry{{Index: proto.Uint64(1 << 40), Term: proto.Uint64(1)}},
		}},
		"synced by nobody": {other, &pb.Message{
			Type: pb.MsgStorageAppendResp.Enum(), From: proto.Uint64(raft.LocalAppendThread), Index: proto.Uint64(9), LogTerm: proto.Uint64(1),
		}},
		"proposal":            {other, &pb.Message{Type: pb.MsgProp.Enum(), From: proto.Uint64(2), Entries: []*pb.Entry{{Data: []byte("poison")}}}},
		"another's replica":   {third, &pb.Message{Type: pb.MsgHeartbeat.Enum(), From: proto.Uint64(2), Term: proto.Uint64(1000)}},
		"our own replica":     {third, &pb.Message{Type: pb.MsgHeartbeat.Enum(), From: proto.Uint64(1), Term: proto.Uint64(1000)}},
		"nobody's":            {third, &pb.Message{Type: pb.MsgHeartbeat.Enum(), Term: proto.Uint64(1000)}},
		"to an older era":     {other, &pb.Message{Type: pb.MsgHeartbeat.Enum(), From: proto.Uint64(2), Term: proto.Uint64(1000), To: proto.Uint64(99)}},
		"transfer of a stage": {other, &pb.Message{Type: pb.MsgTransferLeader.Enum(), From: proto.Uint64(2), Term: proto.Uint64(1)}},
	}
	for name, b := range bad {
		t.Run(name, func(t *testing.T) {
			withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
				g := n.createLeaderShard(7, other)
				var before, after raft.BasicStatus
				n.runOnLoopAndWait(func() { before = g.rawNode.BasicStatus() })
				n.runOnLoopAndWait(func() {
					if b.m.To == nil {
						b.m.To = proto.Uint64(1)
					}
					g.step(b.from, b.m)
				})
				time.Sleep(time.Second)
				n.runOnLoopAndWait(func() { after = g.rawNode.BasicStatus() })
				if err := g.localReplica.failure(); err != nil {
					t.Errorf("the shard stopped: %v", err)
				}
				if after.GetTerm() != before.GetTerm() || after.GetCommit() != before.GetCommit() || after.RaftState != before.RaftState {
					t.Errorf("it had an effect: %v, then %v", before, after)
				}
			})
		})
	}
}

// A stolen box is a voter until its shards have been reconfigured. Until then, its messages would be
// valid, and one with a high term would depose the leader.
func TestLoop_IgnoresFramesFromStolenBox(t *testing.T) {
	other := keyFromName(t, "other").BoxID()
	for _, stolen := range []bool{false, true} {
		withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
			g := n.createLeaderShard(7, other)
			m, err := proto.Marshal(&pb.Message{Type: pb.MsgHeartbeat.Enum(), From: proto.Uint64(2), To: proto.Uint64(1), Term: proto.Uint64(1000)})
			if err != nil {
				t.Fatal(err)
			}
			var term uint64
			n.runOnLoopAndWait(func() {
				n.loop.departedBoxes = departedBoxes{other: {isStolen: stolen}}
				n.loop.handleFrame(other, frame{RaftMessages: []raftMessage{{7, m}}})
				term = g.rawNode.BasicStatus().GetTerm()
			})
			if (term == 1000) == stolen {
				t.Errorf("stolen %t: the term is %d after a message with term 1000", stolen, term)
			}
		})
	}
}

func TestLoop_MalformedMessageStopsOneShard(t *testing.T) {
	other := keyFromName(t, "other").BoxID()
	withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
		g, unaffected := n.createLeaderShard(7, other), n.createLeaderShard(8, other)
		n.runOnLoopAndWait(func() {
			g.step(other, &pb.Message{ // Raft expects eight bytes of Context
				Type: pb.MsgHeartbeatResp.Enum(), From: proto.Uint64(2), To: proto.Uint64(1), Context: []byte{1, 2, 3},
				Term: proto.Uint64(g.rawNode.BasicStatus().GetTerm()),
			})
		})
		if err := g.localReplica.failure(); err == nil || !strings.Contains(err.Error(), other.Short()) {
			t.Errorf("the shard: got %v, want that it could not take a message of %s", err, other.Short())
		}
		if err := unaffected.localReplica.failure(); err != nil {
			t.Errorf("the other shard: %v", err)
		}
	})
}

func TestLoop_RejectsOversizedProposal(t *testing.T) {
	withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
		g := n.createLeaderShard(7)
		for name, e := range map[string]entry.Entry{
			"too many holders": {Kind: entry.KindWrite, ChunkHolders: make([]ident.ReplicaID, confstate.MaxReplicas+1)},
			"too large":        {Kind: entry.KindWrite, Body: make([]byte, entry.MaxSize)},
		} {
			n.runOnLoopAndWait(func() {
				if err := n.loop.propose(7, n.core.cfg.Box, e); err == nil {
					t.Errorf("%s: proposed", name)
				}
			})
		}
		time.Sleep(time.Second)
		if err := g.localReplica.failure(); err != nil {
			t.Error(err)
		}
	})
}

func TestLeaderHint_OmitsStoppedReplica(t *testing.T) {
	other := keyFromName(t, "other").BoxID()
	withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
		g := n.createLeaderShard(7, other)
		if got := n.proposer.leaderHint(7); got != n.core.cfg.Box {
			t.Fatalf("it leads, and points to %q", got)
		}
		g.localReplica.fail(errors.New("for the test"))
		if got := n.proposer.leaderHint(7); got != "" {
			t.Errorf("it stopped, and points to %q: who asks would ask again for ever", got)
		}
	})
}

func TestLoop_LeaderlessLearnerWakesPeers(t *testing.T) {
	other := keyFromName(t, "other").BoxID()
	withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
		woken := make(chan ident.ShardID, 100)
		n.mesh.Join(other).Receive(func(_ ident.BoxID, b []byte) {
			f, err := decodeFrame(b)
			if err != nil {
				t.Error(err)
			}
			for _, w := range f.WakeRequests {
				woken <- w.Shard
			}
		})
		n.createLearnerShard(7, other)
		for range 10 {
			time.Sleep(time.Second)
			n.runOnLoopAndWait(func() {
				n.loop.heartbeatTracker.handleHeartbeat(other, heartbeat{BootID: 1, SleepingShardsHash: n.loop.sleepingShardsHash(other, n.core.cfg.Box)})
			})
		}
		select {
		case shard := <-woken:
			if shard != 7 {
				t.Errorf("woke shard %v", shard)
			}
		default:
			t.Error("a sleeping leader would not hear of the replica, which never asks for votes")
		}
	})
}

func TestLeaderHint_UsedWhenReplicaKnowsNoLeader(t *testing.T) {
	other := keyFromName(t, "other").BoxID()
	withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
		n.createLearnerShard(7, other)
		time.Sleep(partitionTimeout + time.Second)
		n.proposer.rememberLeader(7, other)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if got, err := n.proposer.findLeader(ctx, 7); got != other {
			t.Errorf("got %q, %v; want the box that was said to lead", got, err)
		}
	})
}

func TestLoop_SilentFormerMemberWakesShard(t *testing.T) {
	other := keyFromName(t, "other").BoxID()
	withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
		n.createLearnerShard(7, other)
		n.runOnLoopAndWait(func() {
			g := n.loop.groups[7]
			n.loop.heartbeatTracker.handleHeartbeat(other, heartbeat{BootID: 1})
			g.leaderID, g.isAsleep = 2, true
		})
		time.Sleep(2 * offlineTimeout)
		n.runOnLoopAndWait(func() {
			if n.loop.groups[7].isAsleep {
				t.Error("the shard sleeps on, behind a leader that is gone")
			}
		})
	})
}

func TestJournal_CorruptFileIsQuarantinedAndReported(t *testing.T) {
	withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
		n.createLeaderShard(7)
		if err := n.stopNode(); err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(n.dir, "journal", ident.ShardID(7).String()+".db")
		if err := os.WriteFile(path, bytes.Repeat([]byte("not a journal"), 1000), 0o600); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			n.startNode()
			st, err := n.statusReporter.Status(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if len(st.Shards) != 1 || !strings.HasPrefix(st.Shards[0].QuarantinedJournalName, filepath.Base(path)) {
				t.Errorf("status: got %+v, want that the journal was damaged", st.Shards)
			}
			if err := n.stopNode(); err != nil {
				t.Fatal(err)
			}
		}
		n.startNode()
		if files, _ := filepath.Glob(path + ".damaged-*"); len(files) != 1 {
			t.Errorf("kept aside: %v", files)
		}
	})
}

func TestLoop_StatusDoesNotBlockOnOutbox(t *testing.T) {
	withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
		n.createLeaderShard(7)
		s := n.spaces.Space(7)
		s.outbox = outbox.New(n.spaces.outboxConfig, outbox.SpaceInfo{ID: 7, FormatLevel: func() uint64 { // called while the outbox is locked
			n.runOnLoopAndWait(func() { n.loop.status() })
			return 1
		}})
		s.outbox.AddRecoveredWrites([]catalog.Write{{}}, true)
		s.outbox.VisibleWrites()
	})
}

// blockingReadFS is a file system that blocks every attempt to open a chunk for reading until
// released is closed.
type blockingReadFS struct {
	vfs.OS
	released chan struct{}
}

func (f blockingReadFS) OpenFile(name string, flag int) (vfs.File, error) {
	if _, err := chunk.ParseHash(filepath.Base(name)); err == nil && flag == os.O_RDONLY {
		<-f.released
	}
	return f.OS.OpenFile(name, flag)
}

// TestStart_ChunkScanBlocksNothing checks that neither the Raft loop nor the status waits for the
// scan of all chunks after a start, which takes minutes on a large disk. Without the loop the box
// is unreachable for its peers, and the status tells them that the box is alive.
func TestStart_ChunkScanBlocksNothing(t *testing.T) {
	withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
		if _, err := n.core.cfg.ChunkStore.Put([]byte("egg")); err != nil {
			t.Fatal(err)
		}
		if err := n.stopNode(); err != nil {
			t.Fatal(err)
		}
		disk := blockingReadFS{released: make(chan struct{})}
		n.chunkFS = disk
		n.startNode()
		asked := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		got := make(chan error, 1)
		go func() {
			_, err := n.statusReporter.Status(ctx)
			got <- err
		}()
		select {
		case err := <-got:
			if took := time.Since(asked); err != nil || took > 2*time.Second {
				t.Errorf("status after %v: %v", took, err)
			}
		case <-time.After(time.Minute):
			t.Error("no status within a minute")
		}
		n.runOnLoopAndWait(func() {})
		close(disk.released)
		if st, err := n.statusReporter.Status(t.Context()); err != nil || st.ChunkCount != 1 || st.ChunkBytes != 3 {
			t.Errorf("counted %d chunks, %d bytes, %v; want 1, 3", st.ChunkCount, st.ChunkBytes, err)
		}
	})
}

func TestLoop_CoalescesCircleChanges(t *testing.T) {
	withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
		var queued int
		n.runOnLoopAndWait(func() {
			for range 1000 {
				n.core.hooks.onCircleChanged()
			}
			n.core.loopQueue.mu.Lock()
			queued = len(n.core.loopQueue.pending)
			n.core.loopQueue.mu.Unlock()
		})
		if queued > 1 {
			t.Errorf("1000 entries of the circle shard: it is followed %d times", queued)
		}
	})
}

func TestLoop_AbandonedReplicaReleasesWaiters(t *testing.T) {
	withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
		g := n.createLeaderShard(7)
		n.createLeaderShard(8) // this shard is not abandoned
		s := n.spaces.Space(7)
		ended := make(chan string, 3)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		go func() { // waits for the local replica to apply a write that another box committed
			if s.waitForLocalApply(ctx, 1000) && s.seenLogIndex == 1000 {
				ended <- "write"
			}
		}()
		go func() { // a caller that waits for the leader
			g.localReplica.publishedRaftStatus.Store(&publishedStatus{})
			if _, err := n.proposer.waitForLeader(ctx, g.localReplica); err != nil {
				ended <- "leader"
			}
		}()
		go func() { // the fetcher of missing chunks
			g.localReplica.missingChunks.run(g.localReplica.replicaCtx)
			ended <- "debt"
		}()
		synctest.Wait()
		n.runOnLoopAndWait(func() { n.replicaLifecycle.removeFormerMember(g) })
		time.Sleep(time.Second)
		if len(ended) != 3 {
			t.Errorf("%d of 3 heard that the replica was given up", len(ended))
		}
		cancel()
	})
}

func TestWrite_StuckWritesDoNotBlockOthers(t *testing.T) {
	withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
		n.createLeaderShard(7)
		s := n.spaces.Space(7)
		for i := range initialSendWindow + 1 {
			p, err := s.acceptWrite("", "", putOpWithMissingChunk(fmt.Sprint(i)), false)
			if err != nil {
				t.Fatal(err)
			}
			n.core.spawn(func(nodeCtx context.Context) { s.sendUntilResolved(nodeCtx, p) })
		}
		time.Sleep(10 * time.Second)
		p, err := s.acceptWrite("", "", catalog.Op{Kind: catalog.Mkdir, Dir: catalog.RootNodeID, Name: "small"}, false)
		if err != nil {
			t.Fatal(err)
		}
		n.core.spawn(func(nodeCtx context.Context) { s.sendUntilResolved(nodeCtx, p) })
		select {
		case <-p.ResolvedChan():
		case <-time.After(20 * time.Second):
			t.Error("a small write waits for large ones that nobody can take")
		}
	})
}

func TestRead_UnknownShardCreatesNoSpace(t *testing.T) {
	other := keyFromName(t, "other").BoxID()
	withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
		net := n.mesh.Join(other)
		for i := range 10 {
			s, err := net.Dial(t.Context(), n.core.cfg.Box, serviceRead)
			if err != nil {
				t.Fatal(err)
			}
			var r readReply
			q := readRequest{Shard: ident.ShardID(1000 + i), Kind: readKindStat}
			if err := errors.Join(wire.Write(s, q), s.CloseWrite(), wire.Read(s, 0, &r)); err != nil || r.ErrorCode != codeNoReplica {
				t.Fatalf("got %q, %v", r.ErrorCode, err)
			}
		}
		if len(n.spaces.byID) > 0 {
			t.Errorf("%d spaces", len(n.spaces.byID))
		}
	})
}

// TestWrite_CommitsAfterDependencyIsLost checks that a write does not wait forever for an earlier
// write that was committed and then lost with the disks that stored it.
func TestWrite_CommitsAfterDependencyIsLost(t *testing.T) {
	withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
		n.createLeaderShard(7)
		s := n.spaces.Space(7)
		lost := catalog.WriteID{Box: keyFromName(t, "gone").BoxID(), Incarnation: 1, Seq: 1}
		w := catalog.Write{
			ID: catalog.WriteID{Box: n.core.cfg.Box, Incarnation: 2, Seq: 1}, DependsOn: []catalog.WriteID{lost},
			Op: catalog.Op{Kind: catalog.Put, Node: catalog.NodeIDFor(lost), BaseVersion: lost, Name: "f", Content: &manifest.Content{Size: 1, Inline: []byte("x")}},
		}
		if err := n.core.recoverer.JournalWrites(7, []catalog.Write{w}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * writeDependencyTimeout)
		if left := s.outbox.PendingIDs(); len(left) > 0 {
			t.Errorf("%d writes wait", len(left))
		}
		if e, err := s.Stat(t.Context(), "f"); err != nil || e.Size != 1 {
			t.Errorf("its file: %+v, %v", e, err)
		}
	})
}
