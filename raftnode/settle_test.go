package raftnode_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/raftnode"
	"redhen/raftnode/network/transport/transporttest"
	"redhen/raftnode/raftnodetest"
)

// checkWaitSettled checks the result of waiting for at most a minute at a box that supports level.
func checkWaitSettled(t *testing.T, b *raftnodetest.Box, level uint64, want error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := b.Node.WaitSettled(ctx, level); !errors.Is(err, want) {
		t.Fatalf("WaitSettled at %s = %v, want %v", b.Name, err, want)
	}
}

func TestWaitSettled_CatchesUpAfterPartition(t *testing.T) {
	withThreeHouses(t, raftnodetest.Config{}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a, cutOff := c.Box("a"), c.Box("c")
		c.Network.Partition([]ident.BoxID{cutOff.BoxKey.BoxID()})
		checkWaitSettled(t, cutOff, 0, raftnode.ErrCatchingUp)
		mustPut(t, ctx, a, space, "large", patternBytes(3<<20))
		checkWaitSettled(t, a, 0, nil)
		committed := shardStatusAt(t, ctx, a, space).AppliedIndex
		c.Network.Heal()
		checkWaitSettled(t, cutOff, 0, nil)
		if sh := shardStatusAt(t, ctx, cutOff, space); sh.AppliedIndex < committed || sh.HasMissingChunks {
			t.Errorf("after the wait: %+v, want index %d and all chunks", sh, committed)
		}
	})
}

func TestWaitSettled_WaitsForChunksAndPromotion(t *testing.T) {
	testtier.LongOnly(t)
	withCircle(t, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		space := createSpace(t, ctx, c, 2)
		mustPut(t, ctx, c.Box("a"), space, "large", patternBytes(3<<20))
		c.Network.SetDefaultLink(transporttest.LinkConfig{Latency: 10 * time.Millisecond}) // no chunk arrives before the disk is full
		third, err := c.AddBox(ctx, "c", "c house")
		mustSucceed(t, err)
		third.Disk.SetFull(true)
		checkWaitSettled(t, c.Box("a"), 0, raftnode.ErrPlacementPending)
		checkWaitSettled(t, third, 0, raftnode.ErrChunksPending)
		third.Disk.SetFull(false)
		checkWaitSettled(t, third, 0, nil)
		checkWaitSettled(t, c.Box("a"), 0, nil)
		if ok, err := c.HasVotersExactlyOn(ctx, space, "a", "b", "c"); !ok {
			t.Errorf("not all three boxes vote after the wait: %v", err)
		}
	})
}

func TestWaitSettled_WaitsForFormatUpgrade(t *testing.T) {
	withCircle(t, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		a, space := c.Box("a"), createSpace(t, ctx, c, 2)
		checkWaitSettled(t, a, 2, raftnode.ErrUpgradePending)
		mustSucceed(t, a.AnnounceSupportedFormatLevel(ctx, 2))
		checkWaitSettled(t, a, 2, nil) // an outdated box is no reason to wait
		mustSucceed(t, c.Box("b").AnnounceSupportedFormatLevel(ctx, 2))
		checkWaitSettled(t, a, 2, nil)
		if state, err := a.Node.Space(space).FormatState(ctx); err != nil || !state.IsFullyUpgraded() {
			t.Errorf("the space after the wait: %+v, %v", state, err)
		}
	})
}
