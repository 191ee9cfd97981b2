package raftnode_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/network/transport/transporttest"
	"redhen/raftnode/raftnodetest"
	"redhen/raftnode/storage/chunk"
)

// withThreeHouses runs fn in a circle of three houses that all hold one space.
func withThreeHouses(t *testing.T, cfg raftnodetest.Config, fn func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID)) {
	withCircleConfig(t, cfg, []string{"a", "b", "c"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitForVoterCount(t, ctx, c, ident.CircleShard, 3)
		c.Network.SetDefaultLink(transporttest.LinkConfig{Latency: 10 * time.Millisecond})
		fn(t, ctx, c, createSpace(t, ctx, c, 3))
	})
}

// waitUntilOK is like [waitUntil] for a condition that can fail. An error counts as false.
func waitUntilOK(t *testing.T, ctx context.Context, what string, ok func() (bool, error)) {
	t.Helper()
	waitUntil(t, ctx, what, func() bool {
		good, err := ok()
		return good && err == nil
	})
}

// shardStatusAt returns a box's status of a shard, or the zero value if the box does not report
// that shard.
func shardStatusAt(t *testing.T, ctx context.Context, b *raftnodetest.Box, shard ident.ShardID) raftnode.ShardStatus {
	t.Helper()
	st, err := b.Node.Status(ctx)
	if err != nil {
		t.Fatal(err)
	}
	for _, sh := range st.Shards {
		if sh.Shard == shard {
			return sh
		}
	}
	return raftnode.ShardStatus{}
}

func waitForLeader(t *testing.T, ctx context.Context, c *raftnodetest.Circle, shard ident.ShardID) *raftnodetest.Box {
	t.Helper()
	var found *raftnodetest.Box
	waitUntil(t, ctx, "a leader", func() bool {
		for _, b := range c.RunningBoxes() {
			if shardStatusAt(t, ctx, b, shard).IsLeader {
				found = b
			}
		}
		return found != nil
	})
	return found
}

// TestApply_UnknownEntryStopsOneShard checks that a replica never skips an entry of an unknown
// kind, and that the other shards keep working.
func TestApply_UnknownEntryStopsOneShard(t *testing.T) {
	withThreeHouses(t, raftnodetest.Config{}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		other, err := c.Box("a").CreateSpace(ctx, "other")
		if err != nil {
			t.Fatal(err)
		}
		waitForVoterCount(t, ctx, c, other, 3)
		mustPut(t, ctx, c.Box("a"), space, "before", []byte("1"))
		if err := waitForLeader(t, ctx, c, space).Node.ProposeRaw(space, 77, []byte("from the future")); err != nil {
			t.Fatal(err)
		}
		for _, b := range c.AllBoxes() {
			waitUntil(t, ctx, "the shard stopped at "+b.Name, func() bool {
				return strings.Contains(shardStatusAt(t, ctx, b, space).FailureReason, "does not know")
			})
			mustPut(t, ctx, b, other, "at "+b.Name, []byte("goes on"))
		}
		for _, level := range []uint64{3, 4} { // only a box that can read the code of the failure gets it
			if err := c.RaiseFormatLevel(ctx, level); err != nil {
				t.Fatal(err)
			}
			statuses, err := c.Box("a").Node.CircleStatus(ctx)
			if err != nil || len(statuses) != 3 {
				t.Fatalf("%d statuses, %v", len(statuses), err)
			}
			for _, st := range statuses {
				sh := st.Shards[slices.IndexFunc(st.Shards, func(sh raftnode.ShardStatus) bool { return sh.Shard == space })]
				if hasCode := level == 4 || st.Box == statuses[0].Box; sh.Failure() != raftnode.FailureNewerFormat || (sh.FailureCode != 0) != hasCode {
					t.Errorf("at level %d: code %d, %q", level, sh.FailureCode, sh.FailureReason)
				}
			}
		}
		for _, b := range c.AllBoxes() { // a restart does not skip the entry either
			b.Crash()
			if err := b.Start(); err != nil {
				t.Fatal(err)
			}
		}
		for _, b := range c.AllBoxes() {
			waitUntil(t, ctx, "the shard stopped again at "+b.Name, func() bool {
				return strings.Contains(shardStatusAt(t, ctx, b, space).FailureReason, "does not know")
			})
			mustPut(t, ctx, b, other, "again at "+b.Name, []byte("goes on"))
		}
	})
}

// TestStoppedReplica_ForwardsToPeers checks that a box whose own replica has stopped can still read
// and write the space.
func TestStoppedReplica_ForwardsToPeers(t *testing.T) {
	withThreeHouses(t, raftnodetest.Config{}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		b := waitForLeader(t, ctx, c, space)
		mustPut(t, ctx, b, space, "before", []byte("1"))
		b.Node.StopReplica(space, errors.New("stopped by the test"))
		mustPut(t, ctx, b, space, "while a leader is found", []byte("2"))
		waitUntilOK(t, ctx, "settled", func() (bool, error) { return c.AllWritesResolved(ctx, space) })
		if copies := mustPut(t, ctx, b, space, "after", []byte("2")); copies < 2 {
			t.Errorf("kept in %d houses, want 2: the others work", copies)
		}
		mustGet(t, ctx, b, space, "after", []byte("2"))
		mustGet(t, ctx, b, space, "before", []byte("1"))
	})
}

func TestWrite_RetryIsAppliedOnce(t *testing.T) {
	withThreeHouses(t, raftnodetest.Config{}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a := c.Box("a")
		w := catalog.Write{ID: catalog.WriteID{Box: a.BoxKey.BoxID(), Incarnation: 5, Seq: 1}, Op: mkdirOp("once"), Author: a.KeeperAccountID}
		first, err := a.Node.CommitWriteDirectly(ctx, space, w)
		if err != nil || first.Status != catalog.Done {
			t.Fatal(first, err)
		}
		if _, _, err := a.Remove(ctx, space, "once"); err != nil {
			t.Fatal(err)
		}
		again, err := a.Node.CommitWriteDirectly(ctx, space, w)
		if err != nil || again != first {
			t.Errorf("the second time: got %+v, %v; want %+v", again, err, first)
		}
		if _, err := a.Stat(ctx, space, "once"); !errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("it took effect again: %v", err)
		}
	})
}

// TestWrite_RetryReportsOnlyChunkHolders checks that a retry of a committed write is not reported
// as durable in more houses than hold its chunks, however many voters the shard has by then.
func TestWrite_RetryReportsOnlyChunkHolders(t *testing.T) {
	withThreeHouses(t, raftnodetest.Config{}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a := c.Box("a")
		waitUntilOK(t, ctx, "settled", func() (bool, error) { return c.AllWritesResolved(ctx, space) })
		op, err := a.PreparePutFile(ctx, space, "film", bytes.Repeat([]byte("cluck "), 50_000))
		if err != nil {
			t.Fatal(err)
		}
		w := catalog.Write{ID: catalog.WriteID{Box: a.BoxKey.BoxID(), Incarnation: 5, Seq: 1}, Op: op, Author: a.KeeperAccountID}
		for _, tt := range []struct{ at, want int }{{3, 2}, {1, 1}, {0, 1}, {2, 2}} {
			if copies, err := a.Node.CommitWriteWithHolders(ctx, space, w, tt.at); err != nil || copies != tt.want {
				t.Errorf("bytes at %d boxes: kept in %d houses, %v; want %d", tt.at, copies, err, tt.want)
			}
		}
	})
}

func areAllShardsAsleep(t *testing.T, ctx context.Context, c *raftnodetest.Circle, shards int) bool {
	t.Helper()
	for _, b := range c.RunningBoxes() {
		st, err := b.Node.Status(ctx)
		if err != nil || len(st.Shards) != shards {
			return false
		}
		for _, sh := range st.Shards {
			if !sh.IsRaftGroupAsleep {
				return false
			}
		}
	}
	return true
}

// TestIdleShard_DigestMismatchWakesPeers checks that a replica does not keep its Raft ticks running
// while the other replicas of an idle shard have stopped theirs, as could happen if it missed the
// leader's message to stop.
func TestIdleShard_DigestMismatchWakesPeers(t *testing.T) {
	withThreeHouses(t, raftnodetest.Config{}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		waitUntil(t, ctx, "all sleep", func() bool { return areAllShardsAsleep(t, ctx, c, 2) })
		term := shardStatusAt(t, ctx, c.Box("a"), space).Term
		for _, b := range c.AllBoxes() {
			b.Node.WakeReplicaSilently(space)
			time.Sleep(500 * time.Millisecond)
			waitUntil(t, ctx, "all sleep again", func() bool { return areAllShardsAsleep(t, ctx, c, 2) })
		}
		if now := shardStatusAt(t, ctx, c.Box("a"), space).Term; now != term {
			t.Errorf("term %d became %d: waking must not cost an election", term, now)
		}
	})
}

// TestPromotion_RequiresAllChunks checks that a learner that is missing chunks does not become a
// voter.
func TestPromotion_RequiresAllChunks(t *testing.T) {
	withCircle(t, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitForVoterCount(t, ctx, c, ident.CircleShard, 2)
		space := createSpace(t, ctx, c, 2)
		mustPut(t, ctx, c.Box("a"), space, "large", patternBytes(5<<20))
		c.Network.SetDefaultLink(transporttest.LinkConfig{Latency: 10 * time.Millisecond}) // ensures that no chunk arrives before the disk is full
		third, err := c.AddBox(ctx, "c", "c house")
		if err != nil {
			t.Fatal(err)
		}
		third.Disk.SetFull(true)
		waitUntil(t, ctx, "c holds a replica", func() bool { return shardStatusAt(t, ctx, third, space).AppliedIndex > 1 })
		time.Sleep(time.Minute)
		if !shardStatusAt(t, ctx, third, space).HasMissingChunks {
			t.Error("c has no room for the bytes, and does not say that it owes them")
		}
		if ok, _ := c.HasVotersExactlyOn(ctx, space, "a", "b"); !ok {
			t.Error("c votes, and owes")
		}
		third.Disk.SetFull(false)
		waitForVoterCount(t, ctx, c, space, 3)
		if sh := shardStatusAt(t, ctx, third, space); sh.HasMissingChunks {
			t.Error("c votes, and owes")
		}
	})
}

// TestVote_SurvivesPowerCut checks that a replica remembers its term and vote after a power cut.
func TestVote_SurvivesPowerCut(t *testing.T) {
	withThreeHouses(t, raftnodetest.Config{}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		vote := func(b *raftnodetest.Box) (term, vote uint64) {
			hs, _, err := b.RaftLog.ShardStorage(space).InitialState()
			if err != nil {
				t.Fatal(err)
			}
			return hs.GetTerm(), hs.GetVote()
		}
		voted := 0
		for _, b := range c.AllBoxes() {
			term, before := vote(b)
			b.CutPower()
			if err := b.Start(); err != nil {
				t.Fatal(err)
			}
			if again, after := vote(b); again != term || after != before {
				t.Errorf("%s voted for %d in term %d, and for %d in term %d after a restart", b.Name, before, term, after, again)
			}
			if before != 0 {
				voted++
			}
		}
		if voted < 2 {
			t.Errorf("%d of three have voted, and there is a leader", voted)
		}
	})
}

// TestVoterSwap_IsOneJointChange checks that replacing a voter never lowers the number of voters.
func TestVoterSwap_IsOneJointChange(t *testing.T) {
	withThreeHouses(t, raftnodetest.Config{}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		mustPut(t, ctx, c.Box("b"), space, "x", patternBytes(100_000))
		if err := c.Box("a").Destroy(); err != nil {
			t.Fatal(err)
		}
		d, err := c.AddBox(ctx, "d", "d house")
		if err != nil {
			t.Fatal(err)
		}
		if err := c.DeclareLost(ctx, "a", d.BoxKey.BoxID()); err != nil {
			t.Fatal(err)
		}
		waitUntilOK(t, ctx, "d votes", func() (bool, error) { return c.HasVotersExactlyOn(ctx, space, "b", "c", "d") })
		joint := 0
		for _, l := range c.Logs.Find("", "conf change proposed") {
			if !strings.Contains(l.Attrs, space.String()) {
				continue
			}
			_, change, _ := strings.Cut(l.Attrs, "change=")
			if strings.Contains(change, "r") && !strings.Contains(change, "v") {
				t.Errorf("a voter was removed alone: %s", change)
			}
			if strings.Contains(change, "r") && strings.Contains(change, "v") {
				joint++
			}
		}
		if joint == 0 {
			t.Error("no change put one voter in the place of another")
		}
	})
}

// TestSnapshot_ResumesInterruptedTransfer checks that an interrupted transfer of a large state does
// not restart from the beginning.
func TestSnapshot_ResumesInterruptedTransfer(t *testing.T) {
	testtier.LongOnly(t)
	withThreeHouses(t, raftnodetest.Config{RetainedLogEntries: 4, CompactionThreshold: 8}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		late := c.Box("c")
		late.Crash()
		for i := range 200 {
			mustPut(t, ctx, c.Box("a"), space, fmt.Sprintf("f%d", i), append(patternBytes(15_000), byte(i), byte(i>>8)))
		}
		from := waitForLeader(t, ctx, c, space)
		for _, b := range []*raftnodetest.Box{c.Box("a"), c.Box("b")} {
			c.Network.SetUploadRate(b.BoxKey.BoxID(), 120_000)
		}
		time.Sleep(10 * time.Second) // lets the log be compacted
		if err := late.Start(); err != nil {
			t.Fatal(err)
		}
		have := int64(0)
		for i := range 2 { // data in flight at a cut occupies the slow link for seconds
			time.Sleep(12 * time.Second)
			c.Network.CutLink(from.BoxKey.BoxID(), late.BoxKey.BoxID())
			time.Sleep(300 * time.Millisecond)
			now := snapshotBytesReceived(t, late, space)
			if now <= have {
				t.Errorf("at cut %d there are %d bytes of the state, before it were %d", i+1, now, have)
			}
			have = now
			c.Network.RestoreLink(from.BoxKey.BoxID(), late.BoxKey.BoxID())
		}
		waitUntilOK(t, ctx, "complete", func() (bool, error) { return c.AllReplicasComplete(ctx, space) })
		waitUntilOK(t, ctx, "the same", func() (bool, error) { return c.ReplicaStatesEqual(space) })
	})
}

// snapshotBytesReceived returns the number of bytes of a space's snapshot that a box has received
// so far.
func snapshotBytesReceived(t *testing.T, b *raftnodetest.Box, space ident.ShardID) (size int64) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(b.Dir(), "shards", space.String()+"-*.db.received-*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		info, err := os.Stat(f)
		if err != nil {
			t.Fatal(err)
		}
		size += info.Size()
	}
	return size
}

// TestSnapshot_RecoversFromLostResponse checks that a leader does not wait forever when the
// response to a snapshot is lost.
func TestSnapshot_RecoversFromLostResponse(t *testing.T) {
	withThreeHouses(t, raftnodetest.Config{RetainedLogEntries: 4, CompactionThreshold: 8}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		late := c.Box("c")
		late.Crash()
		for i := range 60 {
			mustPut(t, ctx, c.Box("a"), space, fmt.Sprintf("f%d", i), []byte("x"))
		}
		time.Sleep(10 * time.Second) // lets the log be compacted
		var cut atomic.Bool
		c.Network.SetFrameFilter(func(from, _ ident.BoxID, _ []byte) bool { return !cut.Load() || from != late.BoxKey.BoxID() })
		if err := late.Start(); err != nil {
			t.Fatal(err)
		}
		for shardStatusAt(t, ctx, late, space).AppliedIndex < 60 {
			if ctx.Err() != nil {
				t.Fatal("the snapshot never came")
			}
			cut.Store(len(snapshotSendLogLines(c, space)) > 0)
			time.Sleep(5 * time.Millisecond)
		}
		time.Sleep(time.Second)
		cut.Store(false)
		mustPut(t, ctx, c.Box("a"), space, "more", []byte("y"))
		waitUntilOK(t, ctx, "complete", func() (bool, error) { return c.AllReplicasComplete(ctx, space) })
	})
}

// TestSnapshot_RecoversFromLostMessage checks that a leader does not wait forever when the message
// that announces a snapshot is lost.
func TestSnapshot_RecoversFromLostMessage(t *testing.T) {
	withThreeHouses(t, raftnodetest.Config{RetainedLogEntries: 4, CompactionThreshold: 8}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		late := c.Box("c")
		late.Crash()
		for i := range 60 {
			mustPut(t, ctx, c.Box("a"), space, fmt.Sprintf("f%d", i), []byte("x"))
		}
		time.Sleep(10 * time.Second) // lets the log be compacted
		var lost atomic.Int64
		c.Network.SetFrameFilter(func(_, to ident.BoxID, _ []byte) bool {
			drop := to == late.BoxKey.BoxID() && len(snapshotSendLogLines(c, space)) == 1 && lost.Load() == 0
			if drop {
				lost.Add(1)
			}
			return !drop
		})
		if err := late.Start(); err != nil {
			t.Fatal(err)
		}
		waitUntilOK(t, ctx, "complete", func() (bool, error) { return c.AllReplicasComplete(ctx, space) })
		if lost.Load() != 1 {
			t.Error("no message was lost")
		}
	})
}

func snapshotSendLogLines(c *raftnodetest.Circle, space ident.ShardID) []raftnodetest.LogLine {
	return slices.DeleteFunc(c.Logs.Find("", "sending snapshot"), func(l raftnodetest.LogLine) bool {
		return !strings.Contains(l.Attrs, space.String())
	})
}

// TestRead_RepairsCorruptChunkFromPeer checks that reading a corrupt chunk fetches an intact copy
// from another house.
func TestRead_RepairsCorruptChunkFromPeer(t *testing.T) {
	withThreeHouses(t, raftnodetest.Config{}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		mustPut(t, ctx, c.Box("a"), space, "photo", patternBytes(2<<20))
		waitUntilOK(t, ctx, "complete", func() (bool, error) { return c.AllReplicasComplete(ctx, space) })
		b := c.Box("b")
		corruptAllChunks(t, b)
		mustGet(t, ctx, b, space, "photo", patternBytes(2<<20))
		if sh := shardStatusAt(t, ctx, b, space); sh.RepairCount == 0 || sh.FailureReason != "" {
			t.Errorf("status: mended %d, stopped %q; want mended chunks", sh.RepairCount, sh.FailureReason)
		}
		c.Network.Partition([]ident.BoxID{b.BoxKey.BoxID()})
		mustGet(t, ctx, b, space, "photo", patternBytes(2<<20)) // the local copy is intact again
	})
}

func corruptAllChunks(t *testing.T, b *raftnodetest.Box) {
	t.Helper()
	files := b.ChunkFiles()
	for _, f := range files {
		if err := b.Disk.CorruptFile(f, func(data []byte) { data[len(data)/2] ^= 1 }); err != nil {
			t.Fatal(err)
		}
	}
	if len(files) == 0 {
		t.Fatal("no chunks")
	}
}

// TestFullDisk_RejectsWritesAndRecovers checks that a box with a full disk returns an error, loses
// nothing, and accepts writes again when there is free space.
func TestFullDisk_RejectsWritesAndRecovers(t *testing.T) {
	withThreeHouses(t, raftnodetest.Config{}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a := c.Box("a")
		mustPut(t, ctx, a, space, "before", patternBytes(1<<20))
		waitUntilOK(t, ctx, "complete", func() (bool, error) { return c.AllReplicasComplete(ctx, space) })
		for _, b := range c.AllBoxes() {
			b.Disk.SetFull(true)
		}
		if _, _, err := a.PutFile(ctx, space, "large", append(patternBytes(3<<20), 1)); !errors.Is(err, chunk.ErrDiskFull) {
			t.Errorf("a large file on a full disk: %v, want chunk.ErrFull", err)
		}
		mustGet(t, ctx, a, space, "before", patternBytes(1<<20))
		c.Box("b").Disk.SetFull(false)
		for _, b := range c.AllBoxes() {
			b.Disk.SetFull(false)
		}
		mustPut(t, ctx, a, space, "large", append(patternBytes(3<<20), 1))
		waitUntilOK(t, ctx, "complete", func() (bool, error) { return c.AllReplicasComplete(ctx, space) })
		for _, b := range c.AllBoxes() {
			mustGet(t, ctx, b, space, "large", append(patternBytes(3<<20), 1))
		}
	})
}

// TestFullDisk_DoesNotAffectOtherHouses checks that one full house, whether follower or leader,
// does not affect the other houses. The full box must reject writes immediately instead of
// blocking, and must recover without a restart.
func TestFullDisk_DoesNotAffectOtherHouses(t *testing.T) {
	testtier.LongOnly(t)
	for name, leads := range map[string]bool{"follower": false, "leader": true} {
		t.Run(name, func(t *testing.T) {
			withThreeHouses(t, raftnodetest.Config{RetainedLogEntries: 2000, CompactionThreshold: 16}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
				checkOneFullHouse(t, ctx, c, space, leads)
			})
		})
	}
}

func checkOneFullHouse(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID, leads bool) {
	full := waitForLeader(t, ctx, c, space)
	i := slices.Index(c.AllBoxes(), full)
	other := c.AllBoxes()[(i+1)%3]
	if !leads {
		full, other = other, full
	}
	full.Disk.SetFull(true)
	files := 0
	for ; !full.RaftLog.IsDiskFull() || files < 150; files++ {
		if files > 1000 {
			t.Fatal("the log never needed room: this test has lost its point")
		}
		copies := 1
		for try := 0; copies < 2 && try < 3; try++ { // while a full leader hands over, a write may be durable only locally
			copies = mustPut(t, ctx, other, space, fmt.Sprintf("f%d", files), append(patternBytes(14_000), byte(files)))
		}
		if copies < 2 && !full.RaftLog.IsDiskFull() {
			t.Fatalf("f%d: kept in %d houses", files, copies)
		}
	}
	waitUntilOK(t, ctx, "a leader with room", func() (bool, error) {
		if !leads {
			return true, nil
		}
		third := c.AllBoxes()[3-i-slices.Index(c.AllBoxes(), other)]
		return c.AgreeOnLeader(ctx, space, other.Name, third.Name)
	})
	if copies := mustPut(t, ctx, other, space, "meanwhile", []byte("meanwhile")); copies < 2 {
		t.Errorf("meanwhile: kept in %d houses", copies)
	}
	begun := time.Now()
	if _, _, err := full.PutFile(ctx, space, "small", []byte("small")); !errors.Is(err, chunk.ErrDiskFull) || time.Since(begun) > time.Second {
		t.Errorf("a small file at the full box: %v after %v, want chunk.ErrFull at once", err, time.Since(begun))
	}
	mustGet(t, ctx, full, space, "f0", append(patternBytes(14_000), 0))
	if err := full.ExitError(); err != nil {
		t.Fatalf("the full box ended: %v", err)
	}
	full.Disk.SetFull(false)
	waitUntilOK(t, ctx, "complete", func() (bool, error) { return c.AllReplicasComplete(ctx, space) })
	waitUntilOK(t, ctx, "the same", func() (bool, error) { return c.ReplicaStatesEqual(space) })
	mustPut(t, ctx, full, space, "small", []byte("small"))
	mustGet(t, ctx, full, space, "meanwhile", []byte("meanwhile"))
}
