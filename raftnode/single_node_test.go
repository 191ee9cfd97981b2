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
	"redhen/raftnode/network/transport"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
	"redhen/raftnode/storage/raftlog"
	"redhen/raftnode/storage/vfs"
)

// singleNodeFixture is one Node on a network with boxes that say only what a test says for them.
type singleNodeFixture struct {
	*Node
	t           *testing.T
	dir         string
	mesh        *transport.MemNetwork
	testRaftLog *raftlog.Log
	chunkFS     vfs.FS       // where the chunks are; nil: the operating system's
	stopNode    func() error // what Run returned
}

func keyFromName(t *testing.T, name string) ident.Key {
	seed := sha256.Sum256([]byte(name))
	k, err := ident.KeyFromSeed(seed[:])
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// withSingleNode runs a test with a Node in simulated time.
func withSingleNode(t *testing.T, fn func(t *testing.T, n *singleNodeFixture)) {
	synctest.Test(t, func(t *testing.T) {
		n := &singleNodeFixture{t: t, dir: t.TempDir(), mesh: transport.NewMemNetwork(1)}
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
		Box: key.BoxID(), Dir: n.dir, RaftLog: n.testRaftLog, Chunks: chunks, Net: n.mesh.Join(key.BoxID()), Logger: logger,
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

// runOnLoopAndWait runs fn on the loop, and waits for it.
func (n *singleNodeFixture) runOnLoopAndWait(fn func()) {
	n.t.Helper()
	done := make(chan struct{})
	n.loopQueue.put(func() {
		defer close(done)
		fn()
	})
	select {
	case <-done:
	case <-time.After(time.Minute):
		n.t.Fatal("the loop stands still")
	}
}

// createLeaderShard begins a shard with replica 1 here as its voter, and others as learners 2, 3, ….
func (n *singleNodeFixture) createLeaderShard(id ident.ShardID, others ...ident.BoxID) *raftGroup {
	n.t.Helper()
	m := confstate.Membership{RaftConf: &pb.ConfState{Voters: []uint64{1}}, BoxByReplica: map[ident.ReplicaID]ident.BoxID{1: n.cfg.Box}}
	for i, box := range others {
		m.RaftConf.Learners = append(m.RaftConf.Learners, uint64(i+2))
		m.BoxByReplica[ident.ReplicaID(i+2)] = box
	}
	if err := n.lifecycle.createAndWait(n.t.Context(), id, 1, &m); err != nil {
		n.t.Fatal(err)
	}
	time.Sleep(time.Second) // simulated
	var g *raftGroup
	n.runOnLoopAndWait(func() { g = n.loop.groups[id] })
	return g
}

// waitForLogSync waits for everything that was given to the raft log.
func (n *singleNodeFixture) waitForLogSync() {
	done := make(chan error, 1)
	n.testRaftLog.Submit(raftlog.Write{Shard: 99, Done: func(err error) { done <- err }})
	<-done
}

// createCompactedShard begins a shard here, has entries applied, and makes the log forget the first of them.
func (n *singleNodeFixture) createCompactedShard(id ident.ShardID) {
	n.t.Helper()
	g := n.createLeaderShard(id)
	for range 20 {
		n.runOnLoopAndWait(func() { _ = g.rawNode.Propose(nil); g.wake() })
		time.Sleep(time.Second)
	}
	done := make(chan error, 1)
	g.rep.applyQueue.put(func() {
		g.rep.flushNow()
		done <- n.testRaftLog.Compact(id, g.rep.AppliedIndex()-2)
	})
	if err := <-done; err != nil {
		n.t.Fatal(err)
	}
}

// createLearnerShard begins a shard here as a learner, of which another box has the vote.
func (n *singleNodeFixture) createLearnerShard(id ident.ShardID, voter ident.BoxID) {
	n.t.Helper()
	m := confstate.Membership{
		RaftConf:     &pb.ConfState{Voters: []uint64{2}, Learners: []uint64{1}},
		BoxByReplica: map[ident.ReplicaID]ident.BoxID{1: n.cfg.Box, 2: voter},
	}
	if err := n.lifecycle.createAndWait(n.t.Context(), id, 1, &m); err != nil {
		n.t.Fatal(err)
	}
}

// putOpWithMissingChunk is an operation that puts a file whose one chunk is nowhere.
func putOpWithMissingChunk(name string) catalog.Op {
	return catalog.Op{
		Kind: catalog.Put, Dir: catalog.Root, Name: name,
		Content: &manifest.Content{Size: 1 << 20, Chunks: []chunk.Hash{chunk.Sum([]byte(name))}},
	}
}
