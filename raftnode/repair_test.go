package raftnode_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/raftnode/raftnodetest"
)

// corruptMatchingFiles flips one bit in every fifth byte of each file that matches pattern. It
// leaves the first two pages intact.
func corruptMatchingFiles(t *testing.T, pattern string) {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) == 0 {
		t.Fatalf("%s: %d files, %v", pattern, len(files), err)
	}
	for _, f := range files {
		b, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		for i := 8192 + 100; i < len(b); i += 5 {
			b[i] ^= 0x40
		}
		if err := os.WriteFile(f, b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// withRepairScenario runs fn in a circle of three houses that hold 30 files. It then checks that
// box b works and is a complete voter again.
func withRepairScenario(t *testing.T, fn func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID)) {
	withCircle(t, []string{"a", "b", "c"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitForVoterCount(t, ctx, c, ident.CircleShard, 3)
		space := createSpace(t, ctx, c, 3)
		for i := range 30 {
			mustPut(t, ctx, c.Box("a"), space, fmt.Sprintf("f%d", i), patternBytes(i*3_000+1))
		}
		fn(t, ctx, c, space)
		mustPut(t, ctx, c.Box("b"), space, "after", []byte("whole again"))
		mustGet(t, ctx, c.Box("b"), space, "after", []byte("whole again"))
		mustGet(t, ctx, c.Box("b"), space, "f29", patternBytes(29*3_000+1))
		waitForVoterCount(t, ctx, c, space, 3)
		waitUntil(t, ctx, "b is complete", func() bool { return isCompleteVoter(t, ctx, c, space, c.Box("b")) })
	})
}

// replicaFailureAt returns the reason why a box's replica has stopped, or "" if the replica is
// healthy.
func replicaFailureAt(t *testing.T, ctx context.Context, b *raftnodetest.Box, shard ident.ShardID) string {
	t.Helper()
	st, err := b.Node.Status(ctx)
	if err != nil {
		t.Fatal(err)
	}
	for _, sh := range st.Shards {
		if sh.Shard == shard {
			return sh.FailureReason
		}
	}
	return "no such shard"
}

func TestRepair_FetchesCorruptStateFromPeer(t *testing.T) {
	testtier.LongOnly(t)
	for _, circle := range []bool{false, true} {
		t.Run(map[bool]string{false: "space", true: "circle"}[circle], func(t *testing.T) {
			withRepairScenario(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
				shard := space
				if circle {
					shard = ident.CircleShard
				}
				b := c.Box("b")
				time.Sleep(5 * time.Second)
				if err := b.RaftLog.Compact(shard, 3); err != nil {
					t.Fatal(err)
				}
				for range 80 { // fills a log segment; until then a restart undoes the compaction
					mustPut(t, ctx, b, space, "again", noteContent(0))
				}
				b.Stop()
				corruptMatchingFiles(t, filepath.Join(b.Dir(), "shards", shard.String()+"-*.db*"))
				c.Network.Partition([]ident.BoxID{b.BoxKey.BoxID()})
				if err := b.Start(); err != nil {
					t.Fatal(err)
				}
				if got := replicaFailureAt(t, ctx, b, shard); !strings.Contains(got, "damaged") {
					t.Errorf("status says %q, want that the state is damaged", got)
				}
				c.Network.Heal()
				waitUntil(t, ctx, "the state is healed", func() bool { return replicaFailureAt(t, ctx, b, shard) == "" })
			})
		})
	}
}

func TestRepair_LostLogGetsNewReplicaID(t *testing.T) {
	withRepairScenario(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		b := c.Box("b")
		before := replicaIDAt(t, ctx, b, space)
		b.Stop()
		if err := b.DeleteRaftLog(); err != nil {
			t.Fatal(err)
		}
		if err := b.Start(); err != nil {
			t.Fatal(err)
		}
		for _, shard := range []ident.ShardID{ident.CircleShard, space} {
			waitUntil(t, ctx, "the replica is healed", func() bool { return replicaFailureAt(t, ctx, b, shard) == "" })
		}
		if after := replicaIDAt(t, ctx, b, space); after == before {
			t.Errorf("the replica still has number %d: its votes are lost", after)
		}
	})
}

// startDroppingSyncs makes the disk of box b acknowledge syncs without performing them. It returns
// the box and the ID of its replica.
func startDroppingSyncs(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) (*raftnodetest.Box, ident.ReplicaID) {
	t.Helper()
	b := c.Box("b")
	waitUntil(t, ctx, "all is quiet", func() bool { return isCompleteVoter(t, ctx, c, space, b) })
	time.Sleep(10 * time.Second) // lets the states be flushed to disk
	if err := b.Disk.StartDroppingSyncs(); err != nil {
		t.Fatal(err)
	}
	return b, replicaIDAt(t, ctx, b, space)
}

// TestRepair_TruncatedLogGetsNewReplicaID covers a disk that acknowledged the last log entries and
// then lost them, which leaves a log that looks intact. The leader knows that the replica had more,
// so the replica must continue under a new replica ID.
func TestRepair_TruncatedLogGetsNewReplicaID(t *testing.T) {
	withRepairScenario(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		b, before := startDroppingSyncs(t, ctx, c, space)
		for i := range 3 {
			mustPut(t, ctx, c.Box("a"), space, fmt.Sprintf("l%d", i), []byte("acknowledged"))
			mustPut(t, ctx, b, space, fmt.Sprintf("m%d", i), []byte("its own"))
		}
		b.CutPower() // before the entries reach a state file
		if err := b.Start(); err != nil {
			t.Fatal(err)
		}
		waitUntil(t, ctx, "the replica is healed", func() bool {
			return replicaFailureAt(t, ctx, b, space) == "" && replicaIDAt(t, ctx, b, space) != before
		})
		waitForVoterCount(t, ctx, c, space, 3)
		mustGet(t, ctx, b, space, "m2", []byte("its own"))
	})
}

// TestRepair_NewReplicaIDWaitsForFreeSpace fills the disk just when a replica needs a new replica
// ID and a write is in progress. The repair must wait for free space, and nothing that the box
// acknowledged may be lost.
func TestRepair_NewReplicaIDWaitsForFreeSpace(t *testing.T) {
	withRepairScenario(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		b, before := startDroppingSyncs(t, ctx, c, space)
		for i := range 3 {
			mustPut(t, ctx, c.Box("a"), space, fmt.Sprintf("l%d", i), []byte("acknowledged"))
		}
		waitUntil(t, ctx, "b has acknowledged them", func() bool { return isCompleteVoter(t, ctx, c, space, b) })
		b.CutPower() // before the entries reach a state file
		c.Network.Partition([]ident.BoxID{b.BoxKey.BoxID()})
		if err := b.Start(); err != nil {
			t.Fatal(err)
		}
		b.Disk.SetFull(true)
		putErr := make(chan error, 1)
		go func() {
			_, _, err := b.PutFile(ctx, space, "meanwhile", []byte("under way"))
			putErr <- err
		}()
		time.Sleep(time.Second) // b does not consider itself partitioned yet
		c.Network.Heal()
		for _, o := range []string{"a", "c"} { // b can receive but not send, so the write waits
			c.Network.CutLink(b.BoxKey.BoxID(), c.Box(o).BoxKey.BoxID())
		}
		waitUntil(t, ctx, "the new number waits for room", func() bool {
			return slices.ContainsFunc(c.Logs.Find("b", "cannot restart replica after log loss yet"), func(l raftnodetest.LogLine) bool {
				return strings.Contains(l.Attrs, space.String()) && strings.Contains(l.Attrs, "no space left")
			})
		})
		if now := replicaIDAt(t, ctx, b, space); now != before {
			t.Errorf("replica %d begins, after %d", now, before)
		}
		c.Network.Heal()
		b.Disk.SetFull(false)
		waitUntil(t, ctx, "the replica is healed", func() bool {
			return replicaFailureAt(t, ctx, b, space) == "" && replicaIDAt(t, ctx, b, space) != before
		})
		if err := <-putErr; err != nil {
			t.Errorf("put at b: %v", err)
		}
		for _, at := range c.AllBoxes() {
			waitUntil(t, ctx, "what was accepted is at "+at.Name, func() bool {
				got, err := at.ReadFile(ctx, space, "meanwhile")
				return err == nil && string(got) == "under way"
			})
		}
	})
}

func replicaIDAt(t *testing.T, ctx context.Context, b *raftnodetest.Box, shard ident.ShardID) ident.ReplicaID {
	t.Helper()
	st, err := b.Node.Status(ctx)
	if err != nil {
		t.Fatal(err)
	}
	for _, sh := range st.Shards {
		if sh.Shard == shard {
			return sh.LocalReplicaID
		}
	}
	return 0
}
