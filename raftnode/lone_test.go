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

// lone is one Node on a network with boxes that say only what a test says for them.
type lone struct {
	*Node
	t    *testing.T
	dir  string
	mesh *transport.Mesh
	log  *raftlog.Log
	disk vfs.FS       // where the chunks are; nil: the operating system's
	end  func() error // what Run returned
}

func boxNamed(t *testing.T, name string) ident.Key {
	seed := sha256.Sum256([]byte(name))
	k, err := ident.KeyFromSeed(seed[:])
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// alone runs a test with a Node in simulated time.
func alone(t *testing.T, fn func(t *testing.T, n *lone)) {
	synctest.Test(t, func(t *testing.T) {
		n := &lone{t: t, dir: t.TempDir(), mesh: transport.NewMesh(1)}
		n.start()
		fn(t, n)
		if err := n.end(); err != nil {
			t.Errorf("the box ended: %v", err)
		}
		n.mesh.Close()
	})
}

func (n *lone) start() {
	n.t.Helper()
	logger := slog.New(slog.DiscardHandler)
	if os.Getenv("REDHEN_TEST_LOG") != "" {
		logger = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
	}
	var err error
	if n.log, err = raftlog.Open(raftlog.Config{Dir: filepath.Join(n.dir, "raftlog"), SegmentBytes: 64 << 10}); err != nil {
		n.t.Fatal(err)
	}
	chunks, err := chunk.Open(chunk.Config{Dir: filepath.Join(n.dir, "chunks"), FS: n.disk})
	if err != nil {
		n.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	logCtx, endLog := context.WithCancel(context.Background())
	logEnded := make(chan error, 1)
	go func() { logEnded <- n.log.Run(logCtx) }()
	key := boxNamed(n.t, "here")
	n.Node, err = Open(Config{
		Box: key.BoxID(), Dir: n.dir, Log: n.log, Chunks: chunks, Net: n.mesh.Join(key.BoxID()), Logger: logger,
	})
	if err != nil {
		n.t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- n.Node.Run(ctx) }()
	n.end = func() error {
		cancel()
		err := <-ended
		endLog()
		<-logEnded
		n.mesh.Leave(key.BoxID())
		return errors.Join(err, chunks.Close())
	}
}

// do runs fn on the loop, and waits for it.
func (n *lone) do(fn func()) {
	n.t.Helper()
	done := make(chan struct{})
	n.mail.put(func() {
		defer close(done)
		fn()
	})
	select {
	case <-done:
	case <-time.After(time.Minute):
		n.t.Fatal("the loop stands still")
	}
}

// shard begins a shard with replica 1 here as its voter, and others as learners 2, 3, ….
func (n *lone) shard(id ident.ShardID, others ...ident.BoxID) *group {
	n.t.Helper()
	m := confstate.Set{Conf: &pb.ConfState{Voters: []uint64{1}}, Boxes: map[ident.ReplicaID]ident.BoxID{1: n.cfg.Box}}
	for i, box := range others {
		m.Conf.Learners = append(m.Conf.Learners, uint64(i+2))
		m.Boxes[ident.ReplicaID(i+2)] = box
	}
	if err := n.lifecycle.begin(n.t.Context(), id, 1, &m); err != nil {
		n.t.Fatal(err)
	}
	time.Sleep(time.Second) // simulated
	var g *group
	n.do(func() { g = n.loop.groups[id] })
	return g
}

// synced waits for everything that was given to the raft log.
func (n *lone) synced() {
	done := make(chan error, 1)
	n.log.Submit(raftlog.Write{Shard: 99, Done: func(err error) { done <- err }})
	<-done
}

// worn begins a shard here, has entries applied, and makes the log forget the first of them.
func (n *lone) worn(id ident.ShardID) {
	n.t.Helper()
	g := n.shard(id)
	for range 20 {
		n.do(func() { _ = g.rn.Propose(nil); g.touch() })
		time.Sleep(time.Second)
	}
	done := make(chan error, 1)
	g.rep.work.put(func() {
		g.rep.flushNow()
		done <- n.log.Compact(id, g.rep.Applied()-2)
	})
	if err := <-done; err != nil {
		n.t.Fatal(err)
	}
}

// following begins a shard here as a learner, of which another box has the vote.
func (n *lone) following(id ident.ShardID, voter ident.BoxID) {
	n.t.Helper()
	m := confstate.Set{
		Conf:  &pb.ConfState{Voters: []uint64{2}, Learners: []uint64{1}},
		Boxes: map[ident.ReplicaID]ident.BoxID{1: n.cfg.Box, 2: voter},
	}
	if err := n.lifecycle.begin(n.t.Context(), id, 1, &m); err != nil {
		n.t.Fatal(err)
	}
}

// fileOf is an operation that puts a file whose one chunk is nowhere.
func fileOf(name string) catalog.Op {
	return catalog.Op{
		Kind: catalog.Put, Dir: catalog.Root, Name: name,
		Content: &manifest.Content{Size: 1 << 20, Chunks: []chunk.Hash{chunk.Sum([]byte(name))}},
	}
}
