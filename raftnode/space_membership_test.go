package raftnode_test

import (
	"context"
	"testing"
	"time"

	"redhen/provision/ident"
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
