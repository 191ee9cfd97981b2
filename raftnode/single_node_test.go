package raftnode

import (
	"context"
	"crypto/sha256"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/network/transport/transporttest"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
	"redhen/raftnode/storage/raftlog"
	"redhen/raftnode/storage/vfs"
)

// singleNodeFixture runs one [Node] on a simulated network. Its peers send only the messages that
// the test sends on their behalf.
type singleNodeFixture struct {
	*Node
	t           *testing.T
	dir         string
	mesh        *transporttest.MemNetwork
	testRaftLog *raftlog.Log
	chunkFS     vfs.FS       // holds the chunks; nil means the OS file system
	stopNode    func() error // stops the node and returns the error of Run
}

func keyFromName(t *testing.T, name string) ident.Key {
	seed := sha256.Sum256([]byte(name))
	k, err := ident.KeyFromSeed(seed[:])
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// withSingleNode runs fn with a started node in simulated time.
func withSingleNode(t *testing.T, fn func(t *testing.T, n *singleNodeFixture)) {
	synctest.Test(t, func(t *testing.T) {
		n := &singleNodeFixture{t: t, dir: t.TempDir(), mesh: transporttest.NewMemNetwork(1)}
		n.startNode()
		fn(t, n)
		if err := n.stopNode(); err != nil {
			t.Errorf("the box ended: %v", err)
		}
		n.mesh.Close()
	})
}

func (n *singleNodeFixture) startNode() {
	n.t.Helper()
	logger := slog.New(slog.DiscardHandler)
	if os.Getenv("REDHEN_TEST_LOG") != "" {
		logger = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
	}
	var err error
	if n.testRaftLog, err = raftlog.Open(raftlog.Config{Dir: filepath.Join(n.dir, "raftlog"), SegmentBytes: 64 << 10}); err != nil {
		n.t.Fatal(err)
	}
	chunks, err := chunk.Open(chunk.Config{Dir: filepath.Join(n.dir, "chunks"), FS: n.chunkFS})
	if err != nil {
		n.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	logCtx, endLog := context.WithCancel(context.Background())
	logEnded := make(chan error, 1)
	go func() { logEnded <- n.testRaftLog.Run(logCtx) }()
	key := keyFromName(n.t, "here")
	n.Node, err = Open(Config{
		Box: key.BoxID(), Dir: n.dir, RaftLog: n.testRaftLog, ChunkStore: chunks, Net: n.mesh.Join(key.BoxID()), Logger: logger,
	})
	if err != nil {
		n.t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- n.Node.Run(ctx) }()
	n.stopNode = func() error {
		cancel()
		err := <-ended
		endLog()
		<-logEnded
		n.mesh.Leave(key.BoxID())
		return errors.Join(err, chunks.Close())
	}
}

// runOnLoopAndWait runs fn on the node's Raft loop and waits for it to return.
func (n *singleNodeFixture) runOnLoopAndWait(fn func()) {
	n.t.Helper()
	done := make(chan struct{})
	n.core.loopQueue.put(func() {
		defer close(done)
		fn()
	})
	select {
	case <-done:
	case <-time.After(time.Minute):
		n.t.Fatal("the loop stands still")
	}
}

// createLeaderShard creates a shard whose only voter is the local replica 1. The other boxes become
// learners with the replica IDs 2, 3 and so on.
func (n *singleNodeFixture) createLeaderShard(id ident.ShardID, others ...ident.BoxID) *raftGroup {
	n.t.Helper()
	m := confstate.Membership{RaftConf: &pb.ConfState{Voters: []uint64{1}}, BoxByReplica: map[ident.ReplicaID]ident.BoxID{1: n.core.cfg.Box}}
	for i, box := range others {
		m.RaftConf.Learners = append(m.RaftConf.Learners, uint64(i+2))
		m.BoxByReplica[ident.ReplicaID(i+2)] = box
	}
	if err := n.replicaLifecycle.createAndWait(n.t.Context(), id, 1, &m); err != nil {
		n.t.Fatal(err)
	}
	time.Sleep(time.Second) // simulated time
	// The node's timers fire at the same instant. Their work must end before a test changes the node.
	synctest.Wait()
	var g *raftGroup
	n.runOnLoopAndWait(func() { g = n.loop.groups[id] })
	return g
}

// waitForLogSync waits until all writes submitted to the Raft log have completed.
func (n *singleNodeFixture) waitForLogSync() {
	done := make(chan error, 1)
	n.testRaftLog.Submit(raftlog.Write{Shard: 99, OnDone: func(err error) { done <- err }})
	<-done
}

// createCompactedShard creates a shard, applies some entries and compacts the first of them out of
// the log.
func (n *singleNodeFixture) createCompactedShard(id ident.ShardID) {
	n.t.Helper()
	g := n.createLeaderShard(id)
	for range 20 {
		n.runOnLoopAndWait(func() { _ = g.rawNode.Propose(nil); g.wake() })
		time.Sleep(time.Second)
	}
	done := make(chan error, 1)
	g.localReplica.applyQueue.put(func() {
		g.localReplica.flushNow()
		done <- n.testRaftLog.Compact(id, g.localReplica.AppliedIndex()-2)
	})
	if err := <-done; err != nil {
		n.t.Fatal(err)
	}
}

// createLearnerShard creates a shard in which the local replica is a learner and the given box is
// the only voter.
func (n *singleNodeFixture) createLearnerShard(id ident.ShardID, voter ident.BoxID) {
	n.t.Helper()
	m := confstate.Membership{
		RaftConf:     &pb.ConfState{Voters: []uint64{2}, Learners: []uint64{1}},
		BoxByReplica: map[ident.ReplicaID]ident.BoxID{1: n.core.cfg.Box, 2: voter},
	}
	if err := n.replicaLifecycle.createAndWait(n.t.Context(), id, 1, &m); err != nil {
		n.t.Fatal(err)
	}
}

// putOpWithMissingChunk returns an operation that writes a file whose only chunk is stored nowhere.
func putOpWithMissingChunk(name string) catalog.Op {
	return catalog.Op{
		Kind: catalog.Put, Dir: catalog.RootNodeID, Name: name,
		Content: &manifest.Content{Size: 1 << 20, Chunks: []chunk.Hash{chunk.Sum([]byte(name))}},
	}
}
