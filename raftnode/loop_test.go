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

func TestAReplicaThatWasGivenUpWritesNothingMore(t *testing.T) {
	alone(t, func(t *testing.T, n *lone) {
		g := n.shard(7)
		n.do(func() {
			if err := g.rn.Propose(entry.Entry{Kind: entry.Write, Body: []byte("x")}.Encode()); err != nil {
				t.Error(err)
			}
			g.touch()
			n.lifecycle.giveUp(g)
		})
		time.Sleep(time.Second)
		n.synced()
		if hs, _, _ := n.log.Shard(7).InitialState(); hs != nil {
			t.Errorf("the shard's log has %v after it was forgotten", hs)
		}
		if last, _ := n.log.Shard(7).LastIndex(); last != 0 {
			t.Errorf("the shard's log has entries up to %d", last)
		}
	})
}

func TestMessagesThatNoBoxMaySendAreRefused(t *testing.T) {
	other, third := boxNamed(t, "other").BoxID(), boxNamed(t, "third").BoxID()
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
			alone(t, func(t *testing.T, n *lone) {
				g := n.shard(7, other)
				var before, after raft.BasicStatus
				n.do(func() { before = g.rn.BasicStatus() })
				n.do(func() {
					if b.m.To == nil {
						b.m.To = proto.Uint64(1)
					}
					g.step(b.from, b.m)
				})
				time.Sleep(time.Second)
				n.do(func() { after = g.rn.BasicStatus() })
				if err := g.rep.failure(); err != nil {
					t.Errorf("the shard stopped: %v", err)
				}
				if after.GetTerm() != before.GetTerm() || after.GetCommit() != before.GetCommit() || after.RaftState != before.RaftState {
					t.Errorf("it had an effect: %v, then %v", before, after)
				}
			})
		})
	}
}

func TestWhatRaftCannotTakeStopsOneShardOnly(t *testing.T) {
	other := boxNamed(t, "other").BoxID()
	alone(t, func(t *testing.T, n *lone) {
		g, whole := n.shard(7, other), n.shard(8, other)
		n.do(func() {
			g.step(other, &pb.Message{ // raft reads eight bytes of it
				Type: pb.MsgHeartbeatResp.Enum(), From: proto.Uint64(2), To: proto.Uint64(1), Context: []byte{1, 2, 3},
				Term: proto.Uint64(g.rn.BasicStatus().GetTerm()),
			})
		})
		if err := g.rep.failure(); err == nil || !strings.Contains(err.Error(), other.Short()) {
			t.Errorf("the shard: got %v, want that it could not take a message of %s", err, other.Short())
		}
		if err := whole.rep.failure(); err != nil {
			t.Errorf("the other shard: %v", err)
		}
	})
}

func TestAnEntryThatWouldStopTheShardIsNotProposed(t *testing.T) {
	alone(t, func(t *testing.T, n *lone) {
		g := n.shard(7)
		for name, e := range map[string]entry.Entry{
			"too many holders": {Kind: entry.Write, Holders: make([]ident.ReplicaID, confstate.Max+1)},
			"too large":        {Kind: entry.Write, Body: make([]byte, entry.Max)},
		} {
			n.do(func() {
				if err := n.loop.propose(7, n.cfg.Box, e); err == nil {
					t.Errorf("%s: proposed", name)
				}
			})
		}
		time.Sleep(time.Second)
		if err := g.rep.failure(); err != nil {
			t.Error(err)
		}
	})
}

func TestAStoppedReplicaIsNoLeader(t *testing.T) {
	other := boxNamed(t, "other").BoxID()
	alone(t, func(t *testing.T, n *lone) {
		g := n.shard(7, other)
		if got := n.settler.hintLeader(7); got != n.cfg.Box {
			t.Fatalf("it leads, and points to %q", got)
		}
		g.rep.fail(errors.New("for the test"))
		if got := n.settler.hintLeader(7); got != "" {
			t.Errorf("it stopped, and points to %q: who asks would ask again for ever", got)
		}
	})
}

func TestALearnerWithoutALeaderWakesTheOthers(t *testing.T) {
	other := boxNamed(t, "other").BoxID()
	alone(t, func(t *testing.T, n *lone) {
		woken := make(chan ident.ShardID, 100)
		n.mesh.Join(other).Receive(func(_ ident.BoxID, b []byte) {
			f, err := decodeFrame(b)
			if err != nil {
				t.Error(err)
			}
			for _, w := range f.Wake {
				woken <- w.Shard
			}
		})
		n.following(7, other)
		for range 10 {
			time.Sleep(time.Second)
			n.do(func() { n.loop.beats.hear(other, beat{Boot: 1, Digest: n.loop.digest(other, n.cfg.Box)}) })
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

func TestAWriteFindsALeaderThatTheReplicaHereDoesNotKnow(t *testing.T) {
	other := boxNamed(t, "other").BoxID()
	alone(t, func(t *testing.T, n *lone) {
		n.following(7, other)
		time.Sleep(apartAfter + time.Second)
		n.settler.rememberLeader(7, other)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if got, err := n.settler.leaderOf(ctx, 7); got != other {
			t.Errorf("got %q, %v; want the box that was said to lead", got, err)
		}
	})
}

func TestABoxThatLeftTheCircleFallsSilentToo(t *testing.T) {
	other := boxNamed(t, "other").BoxID()
	alone(t, func(t *testing.T, n *lone) {
		n.following(7, other)
		n.do(func() {
			g := n.loop.groups[7]
			n.loop.beats.hear(other, beat{Boot: 1})
			g.lead, g.asleep = 2, true
		})
		time.Sleep(2 * beatMissing)
		n.do(func() {
			if n.loop.groups[7].asleep {
				t.Error("the shard sleeps on, behind a leader that is gone")
			}
		})
	})
}

func TestADamagedJournalIsKeptAsideAndSaid(t *testing.T) {
	alone(t, func(t *testing.T, n *lone) {
		n.shard(7)
		if err := n.end(); err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(n.dir, "journal", ident.ShardID(7).String()+".db")
		if err := os.WriteFile(path, bytes.Repeat([]byte("not a journal"), 1000), 0o600); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			n.start()
			st, err := n.reporter.Status(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if len(st.Shards) != 1 || !strings.HasPrefix(st.Shards[0].Damaged, filepath.Base(path)) {
				t.Errorf("status: got %+v, want that the journal was damaged", st.Shards)
			}
			if err := n.end(); err != nil {
				t.Fatal(err)
			}
		}
		n.start()
		if files, _ := filepath.Glob(path + ".damaged-*"); len(files) != 1 {
			t.Errorf("kept aside: %v", files)
		}
	})
}

func TestTheLoopDoesNotWaitForAJournal(t *testing.T) {
	alone(t, func(t *testing.T, n *lone) {
		n.shard(7)
		s := n.spaces.Space(7)
		s.out = outbox.New(n.spaces.journals, outbox.Space{ID: 7, Level: func() uint64 { // asked while the outbox is locked
			n.do(func() { n.loop.status(map[ident.ShardID]ShardStatus{}) })
			return 1
		}})
		s.out.Adopt([]catalog.Write{{}}, true)
		s.out.Visible()
	})
}

// slowDisk is one that opens no chunk for reading before it is released.
type slowDisk struct {
	vfs.OS
	released chan struct{}
}

func (d slowDisk) OpenFile(name string, flag int) (vfs.File, error) {
	if _, err := chunk.ParseHash(filepath.Base(name)); err == nil && flag == os.O_RDONLY {
		<-d.released
	}
	return d.OS.OpenFile(name, flag)
}

// Rule: after a start it takes minutes to look at every chunk of a large disk. Nothing waits for that: neither
// the loop, without which the box is dark for others, nor the status, by which others know that it lives.
func TestNobodyWaitsUntilTheChunksAreCounted(t *testing.T) {
	alone(t, func(t *testing.T, n *lone) {
		if _, err := n.cfg.Chunks.Put([]byte("egg")); err != nil {
			t.Fatal(err)
		}
		if err := n.end(); err != nil {
			t.Fatal(err)
		}
		disk := slowDisk{released: make(chan struct{})}
		n.disk = disk
		n.start()
		asked := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		got := make(chan error, 1)
		go func() {
			_, err := n.reporter.Status(ctx)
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
		n.do(func() {})
		close(disk.released)
		if st, err := n.reporter.Status(t.Context()); err != nil || st.Chunks != 1 || st.Bytes != 3 {
			t.Errorf("counted %d chunks, %d bytes, %v; want 1, 3", st.Chunks, st.Bytes, err)
		}
	})
}

func TestTheCircleIsFollowedOnceForManyEntries(t *testing.T) {
	alone(t, func(t *testing.T, n *lone) {
		var followed int
		n.do(func() {
			for range 1000 {
				n.on.circleNews()
			}
			n.mail.mu.Lock()
			followed = len(n.mail.work)
			n.mail.mu.Unlock()
		})
		if followed > 1 {
			t.Errorf("1000 entries of the circle shard: it is followed %d times", followed)
		}
	})
}

func TestNobodyWaitsForAReplicaThatWasGivenUp(t *testing.T) {
	alone(t, func(t *testing.T, n *lone) {
		g := n.shard(7)
		n.shard(8) // stays
		s := n.spaces.Space(7)
		ended := make(chan string, 3)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		go func() { // a write that was committed elsewhere
			if s.caughtUp(ctx, 1000) && s.seen == 1000 {
				ended <- "write"
			}
		}()
		go func() { // one that looks for the leader
			g.rep.seen.Store(&groupView{})
			if _, err := n.settler.ownLeader(ctx, g.rep); err != nil {
				ended <- "leader"
			}
		}()
		go func() { // and what is owed
			g.rep.missing.run(g.rep.life)
			ended <- "debt"
		}()
		synctest.Wait()
		n.do(func() { n.lifecycle.giveUp(g) })
		time.Sleep(time.Second)
		if len(ended) != 3 {
			t.Errorf("%d of 3 heard that the replica was given up", len(ended))
		}
		cancel()
	})
}

func TestWhatCannotBeSentHoldsNothingElseUp(t *testing.T) {
	alone(t, func(t *testing.T, n *lone) {
		n.shard(7)
		s := n.spaces.Space(7)
		for i := range settleTogether + 1 {
			p, err := s.accept("", fileOf(fmt.Sprint(i)), false)
			if err != nil {
				t.Fatal(err)
			}
			n.spawn(func(life context.Context) { s.send(life, p) })
		}
		time.Sleep(10 * time.Second)
		p, err := s.accept("", catalog.Op{Kind: catalog.Mkdir, Dir: catalog.Root, Name: "small"}, false)
		if err != nil {
			t.Fatal(err)
		}
		n.spawn(func(life context.Context) { s.send(life, p) })
		select {
		case <-p.Settled():
		case <-time.After(20 * time.Second):
			t.Error("a small write waits for large ones that nobody can take")
		}
	})
}

func TestAStrangeNumberMakesNoSpace(t *testing.T) {
	other := boxNamed(t, "other").BoxID()
	alone(t, func(t *testing.T, n *lone) {
		net := n.mesh.Join(other)
		for i := range 10 {
			s, err := net.Dial(t.Context(), n.cfg.Box, serviceRead)
			if err != nil {
				t.Fatal(err)
			}
			var r readReply
			q := readCall{Shard: ident.ShardID(1000 + i), Kind: readStat}
			if err := errors.Join(wire.Write(s, q), s.CloseWrite(), wire.Read(s, 0, &r)); err != nil || r.Code != codeNotHere {
				t.Fatalf("got %q, %v", r.Code, err)
			}
		}
		if len(n.spaces.byID) > 0 {
			t.Errorf("%d spaces", len(n.spaces.byID))
		}
	})
}

// What a write builds on was decided, and then lost with the disks that had it: it does not wait for ever.
func TestAWriteOutlivesWhatItBuildsOn(t *testing.T) {
	alone(t, func(t *testing.T, n *lone) {
		n.shard(7)
		s := n.spaces.Space(7)
		lost := catalog.WriteID{Box: boxNamed(t, "gone").BoxID(), Inc: 1, Seq: 1}
		w := catalog.Write{
			ID: catalog.WriteID{Box: n.cfg.Box, Inc: 2, Seq: 1}, After: []catalog.WriteID{lost},
			Op: catalog.Op{Kind: catalog.Put, Node: catalog.NodeOf(lost), Base: lost, Name: "f", Content: &manifest.Content{Size: 1, Inline: []byte("x")}},
		}
		if err := n.recovery.Keep(7, []catalog.Write{w}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * orphanAfter)
		if left := s.out.IDs(); len(left) > 0 {
			t.Errorf("%d writes wait", len(left))
		}
		if e, err := s.Stat(t.Context(), "f"); err != nil || e.Size != 1 {
			t.Errorf("its file: %+v, %v", e, err)
		}
	})
}
