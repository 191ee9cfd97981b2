package raftnode

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"redhen/provision/atomicfile"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/raftlog"
)

func TestMembersChangedBeforeASnapshotAreNotAppliedAfterIt(t *testing.T) {
	alone(t, func(t *testing.T, n *lone) {
		g := n.shard(7)
		n.do(func() { // raft has taken a snapshot's membership; an older change comes from the applier
			move(&g.intake, installing)
			g.applied([]*pb.ConfChangeV2{{}}, 2, nil) // leaves a joint membership, which there is none
			move(&g.intake, noSnapshot)
		})
	})
}

func TestAnEmptyStateDoesNotGoOnWithALogThatBeginsLater(t *testing.T) {
	alone(t, func(t *testing.T, n *lone) {
		n.worn(7)
		path := n.folder.Replica(7, 1).Path
		if err := n.end(); err != nil {
			t.Fatal(err)
		}
		// What a power cut leaves after a damaged state was set aside and before another came.
		if err := n.folder.Replica(7, 1).Remove(); err != nil {
			t.Fatal(err)
		}
		s, err := kv.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			n.start()
			if err := n.replicas.get(7).failure(); !errors.Is(err, ErrStateDamaged) {
				t.Errorf("the replica: got %v, want ErrStateDamaged", err)
			}
			n.do(func() {
				if n.loop.groups[7] != nil {
					t.Error("raft runs on a state that lacks what the log forgot")
				}
			})
			if err := n.end(); err != nil {
				t.Fatal(err)
			}
		}
		n.start()
	})
}

func TestAReplicaWithoutItsLogAndStateNeverVotesAgain(t *testing.T) {
	for name, lose := range map[string]func(n *lone) error{
		"both, by hand": func(n *lone) error {
			return errors.Join(os.RemoveAll(filepath.Join(n.dir, "raftlog")), n.folder.Replica(7, 1).Remove())
		},
		"state, then log": func(n *lone) error {
			return errors.Join(os.RemoveAll(filepath.Join(n.dir, "raftlog")), n.folder.Replica(7, 1).Remove(), os.WriteFile(n.folder.Replica(7, 1).Path, []byte("not a state"), 0o600))
		},
	} {
		t.Run(name, func(t *testing.T) {
			alone(t, func(t *testing.T, n *lone) {
				n.worn(7)
				if err := n.end(); err != nil {
					t.Fatal(err)
				}
				if err := lose(n); err != nil {
					t.Fatal(err)
				}
				for range 2 {
					n.start()
					n.do(func() { // what the placement asks for at every start
						if n.replicas.get(7) == nil {
							if err := n.lifecycle.create(7, 1, confstate.First(nil, 1)); err != nil {
								t.Error(err)
							}
						}
						if n.loop.groups[7] != nil {
							t.Error("raft runs under a number whose votes are lost")
						}
					})
					if err := n.replicas.get(7).failure(); !errors.Is(err, ErrLogLost) {
						t.Errorf("the replica: got %v, want ErrLogLost", err)
					}
					if err := n.end(); err != nil {
						t.Fatal(err)
					}
				}
				n.start()
			})
		})
	}
}

func TestALostStateDoesNotCostTheVotes(t *testing.T) {
	alone(t, func(t *testing.T, n *lone) {
		n.worn(7)
		if err := n.end(); err != nil {
			t.Fatal(err)
		}
		if err := n.folder.Replica(7, 1).Remove(); err != nil {
			t.Fatal(err)
		}
		n.start()
		n.do(func() {
			if err := n.lifecycle.create(7, 1, nil); err != nil {
				t.Error(err)
			}
		})
		if err := n.replicas.get(7).failure(); !errors.Is(err, ErrStateDamaged) {
			t.Errorf("the replica: got %v, want ErrStateDamaged", err)
		}
		if last, _ := n.log.Shard(7).LastIndex(); last < 20 {
			t.Errorf("the log ends at %d: it was forgotten", last)
		}
	})
}

func TestASnapshotsResetOverALongerLogGoesOnAfterAPowerCut(t *testing.T) {
	alone(t, func(t *testing.T, n *lone) {
		n.worn(7)
		rep := n.replicas.get(7)
		index, _ := rep.State.Applied()
		if err := n.end(); err != nil {
			t.Fatal(err)
		}
		// The state of a snapshot is in place, the log still has entries of an
		// earlier term that nobody committed.
		s, err := kv.Open(rep.Path)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(atomicfile.Replace(rep.Path+statedir.DotReset, binary.BigEndian.AppendUint64(nil, index+1)), s.Apply(index+1, 500, func(kv.Writer) error { return nil }), s.Close()); err != nil {
			t.Fatal(err)
		}
		log, err := raftlog.Open(raftlog.Config{Dir: filepath.Join(n.dir, "raftlog"), SegmentBytes: 64 << 10})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		var tail []*pb.Entry
		for i := range uint64(5) {
			tail = append(tail, &pb.Entry{Index: proto.Uint64(index + 1 + i), Term: proto.Uint64(400), Type: pb.EntryNormal.Enum()})
		}
		log.Submit(raftlog.Write{Shard: 7, Entries: tail})
		if err := log.Run(ctx); err != nil {
			t.Fatal(err)
		}
		n.start()
		if err := n.replicas.get(7).failure(); err != nil {
			t.Fatal(err)
		}
		if term, err := n.log.Shard(7).Term(index + 1); err != nil || term != 500 {
			t.Errorf("term of the snapshot's entry in the log: got %d, %v; want 500", term, err)
		}
	})
}

func TestAChangeOfMembersIsDurableBeforeItIsInForce(t *testing.T) {
	other := boxNamed(t, "other").BoxID()
	alone(t, func(t *testing.T, n *lone) {
		g := n.shard(7, other)
		var before uint64
		n.do(func() {
			before = g.rep.Applied()
			g.change(nil, change(pb.ConfChangeRemoveNode, 2))
		})
		late := time.After(2 * time.Second) // sooner than a flush that comes anyway
		for {
			done, change := false, g.rep.changes()
			n.do(func() {
				if done = !g.mem.Has(2); done && g.rep.State.Durable() <= before {
					t.Errorf("raft has the new members, the state has synced entry %d, of %d", g.rep.State.Durable(), g.rep.Applied())
				}
			})
			if done {
				return
			}
			select {
			case <-change:
			case <-late:
				t.Fatal("the members were not changed")
			}
		}
	})
}

func TestAReplicaBegunAnewReadsTheLogToItsEnd(t *testing.T) {
	other := boxNamed(t, "other").BoxID()
	alone(t, func(t *testing.T, n *lone) {
		n.following(7, other)
		time.Sleep(time.Second)
		slow := make(chan struct{})
		n.log.Submit(raftlog.Write{Shard: 99, Done: func(error) { <-slow }}) // a slow disk
		n.do(func() {
			rep := n.replicas.get(7)
			n.log.Submit(raftlog.Write{Shard: 7, HardState: &pb.HardState{Term: proto.Uint64(9), Vote: proto.Uint64(2), Commit: proto.Uint64(1)}})
			n.lifecycle.reopen(rep)
		})
		synctest.Wait()
		close(slow)
		synctest.Wait()
		n.do(func() {
			if g := n.loop.groups[7]; g == nil || g.rn.BasicStatus().GetTerm() < 9 || g.rn.BasicStatus().GetVote() != 2 {
				t.Errorf("raft has forgotten a vote that the log has: %+v", g)
			}
		})
	})
}

func TestAWriteBeforeRunIsTakenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, err := raftlog.Open(raftlog.Config{Dir: filepath.Join(t.TempDir(), "raftlog"), SegmentBytes: 64 << 10})
		if err != nil {
			t.Fatal(err)
		}
		chunks, err := chunk.Open(chunk.Config{Dir: filepath.Join(t.TempDir(), "chunks")})
		if err != nil {
			t.Fatal(err)
		}
		mesh := transport.NewMesh(1)
		box := boxNamed(t, "here").BoxID()
		n, err := Open(Config{Box: box, Dir: t.TempDir(), Log: log, Chunks: chunks, Net: mesh.Join(box), Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		answered := make(chan int, 1)
		go func() { // a door that opens first
			_, kept, err := n.spaces.Space(7).Write(t.Context(), "", catalog.Op{Kind: catalog.Mkdir, Dir: catalog.Root, Name: "early"}, 0)
			if err != nil {
				t.Error(err)
			}
			answered <- kept
		}()
		synctest.Wait()
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 2)
		go func() { ended <- log.Run(ctx) }()
		go func() { ended <- n.Run(ctx) }()
		if kept := <-answered; kept != 1 {
			t.Errorf("kept in %d houses", kept)
		}
		cancel()
		if err := errors.Join(<-ended, <-ended, chunks.Close()); err != nil {
			t.Error(err)
		}
		mesh.Close()
	})
}
