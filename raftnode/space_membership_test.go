package raftnode_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/network/transport/transporttest"
	"redhen/raftnode/raftnodetest"
)

// TestWrite_WithoutReplicaCommitsWhileSpaceMoves writes at box e, which has no replica, while the
// space is stuck on its way from c to d. Only a, c and d have room, so the placement's voters that
// store the content are no majority of the real ones. After the move, e must stop relying on c.
func TestWrite_WithoutReplicaCommitsWhileSpaceMoves(t *testing.T) {
	withThreeHouses(t, raftnodetest.Config{}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a, b := c.Box("a"), c.Box("b")
		d, err := c.AddBox(ctx, "d", "d house")
		mustSucceed(t, err)
		setCopyCount(t, ctx, a, space, 4)
		waitUntil(t, ctx, "d holds a replica", func() bool { return shardStatusAt(t, ctx, d, space).AppliedIndex > 1 })
		e, err := c.AddBox(ctx, "e", "e house")
		mustSucceed(t, err)
		setRefusedAccounts(t, ctx, e, a.KeeperAccountID)
		b.SetFreeSpace(0)
		d.SetFreeSpace(50_000)
		mustPut(t, ctx, a, space, "too large for d", patternBytes(100_000))
		markLeaving(t, ctx, c.Box("c"))
		setCopyCount(t, ctx, a, space, 3)
		time.Sleep(time.Minute)

		if copies := mustPut(t, ctx, e, space, "during", randomBytes(1, 20_000)); copies < 2 {
			t.Errorf("during the move, the file is kept in %d house", copies)
		}
		if ok, err := c.HasVotersExactlyOn(ctx, space, "a", "b", "c"); !ok || err != nil {
			t.Fatalf("the move ended too early for this test (%v)", err)
		}

		b.SetFreeSpace(1 << 30)
		d.SetFreeSpace(1 << 30)
		waitUntilOK(t, ctx, "d votes instead of c", func() (bool, error) { return c.HasVotersExactlyOn(ctx, space, "a", "b", "d") })
		a.Crash()
		c.Box("c").Crash()
		time.Sleep(time.Minute)
		if copies := mustPut(t, ctx, e, space, "after", randomBytes(2, 20_000)); copies < 2 {
			t.Errorf("after the move, the file is kept in %d house", copies)
		}
	})
}

// withEmptyReplica calls fn when a fourth box, d, has started a replica of the space and still waits
// for its first snapshot. The links to d are slow, so that this lasts for more than a second.
func withEmptyReplica(t *testing.T, fn func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, d *raftnodetest.Box, space ident.ShardID)) {
	withThreeHouses(t, raftnodetest.Config{}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		d, err := c.AddBox(ctx, "d", "d house")
		mustSucceed(t, err)
		mustPut(t, ctx, d, space, "before", randomBytes(1, 20_000))
		for _, name := range []string{"a", "b", "c"} {
			c.Network.SetLink(d.BoxKey.BoxID(), c.Box(name).BoxKey.BoxID(), transporttest.LinkConfig{Latency: 400 * time.Millisecond})
			c.Network.SetLink(c.Box(name).BoxKey.BoxID(), d.BoxKey.BoxID(), transporttest.LinkConfig{Latency: 400 * time.Millisecond})
		}
		setCopyCount(t, ctx, c.Box("a"), space, 4)
		waitUntil(t, ctx, "d starts a replica", func() bool { return shardStatusAt(t, ctx, d, space).LocalReplicaID != 0 })
		if index := shardStatusAt(t, ctx, d, space).AppliedIndex; index != 0 {
			t.Fatalf("the snapshot at index %d arrived too early for this test", index)
		}
		fn(t, ctx, c, d, space)
	})
}

// TestWrite_CommitsWhileReplicaIsEmpty checks that a box that is being given a space does not take
// itself for cut off, whether or not the write requires a second house.
func TestWrite_CommitsWhileReplicaIsEmpty(t *testing.T) {
	for _, minCopies := range []int{0, 2} {
		t.Run(fmt.Sprint("minCopies=", minCopies), func(t *testing.T) {
			withEmptyReplica(t, func(t *testing.T, ctx context.Context, _ *raftnodetest.Circle, d *raftnodetest.Box, space ident.ShardID) {
				if _, copies, err := d.Node.Space(space).Write(ctx, d.KeeperAccountID, mkdirOp("during"), minCopies); copies < 2 || err != nil {
					t.Errorf("the write is kept in %d houses (%v), want at least two", copies, err)
				}
			})
		})
	}
}

// TestWrite_DoesNotWaitAtEmptyReplicaThatIsCutOff checks that a box that loses its connection before
// its first snapshot answers writes at once.
func TestWrite_DoesNotWaitAtEmptyReplicaThatIsCutOff(t *testing.T) {
	withEmptyReplica(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, d *raftnodetest.Box, space ident.ShardID) {
		c.Network.Partition([]ident.BoxID{d.BoxKey.BoxID()})
		time.Sleep(time.Minute)
		start := time.Now()
		if _, copies, err := d.Node.Space(space).Write(ctx, d.KeeperAccountID, mkdirOp("insists"), 2); copies != 0 || !errors.Is(err, raftnode.ErrNotEnoughHouses) {
			t.Errorf("a write that requires two houses is kept in %d (%v)", copies, err)
		}
		if _, copies, err := d.Node.Space(space).Write(ctx, d.KeeperAccountID, mkdirOp("alone"), 0); copies != 1 || err != nil {
			t.Errorf("a write is kept in %d houses (%v), want one", copies, err)
		}
		if took := time.Since(start); took > time.Second {
			t.Errorf("the answers took %v", took)
		}
	})
}
