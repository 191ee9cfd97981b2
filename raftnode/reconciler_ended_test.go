package raftnode_test

import (
	"context"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/raftnodetest"
)

func spaceRecordAt(t *testing.T, b *raftnodetest.Box, space ident.ShardID) (s circlestate.Space) {
	t.Helper()
	mustSucceed(t, b.Node.ViewCircleState(func(v circlestate.View) error {
		s, _ = v.Space(space)
		return nil
	}))
	return s
}

func deleteSpacePermanently(t *testing.T, ctx context.Context, b *raftnodetest.Box, space ident.ShardID) {
	t.Helper()
	mustCommand(t, ctx, b, circlestate.Command{SoftDeleteSpace: &circlestate.SoftDeleteSpace{Space: space}})
	mustCommand(t, ctx, b, circlestate.Command{PurgeSpace: &circlestate.PurgeSpace{Space: space, IfVersion: spaceRecordAt(t, b, space).ModifiedAtIndex}})
}

func waitForSpaceCleanup(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
	t.Helper()
	for _, b := range c.RunningBoxes() {
		waitUntil(t, ctx, "nothing is left at "+b.Name, func() bool {
			st, err := b.Node.Status(ctx)
			mustSucceed(t, err)
			inStatus := slices.ContainsFunc(st.Shards, func(sh raftnode.ShardStatus) bool { return sh.Shard == space })
			return !inStatus && len(branchFilesAt(t, b)) == 0 && spaceRecordAt(t, b, space).ID == 0 &&
				slices.Equal(b.Node.ShardFileNames(space), []string{space.String() + ".used"})
		})
	}
}

func TestDeleteSpace_RemovesItFromEveryBox(t *testing.T) {
	testtier.LongOnly(t)
	for name, injectFault := range map[string]func(*testing.T, *raftnodetest.Box, ident.ShardID){
		"cut off":   func(*testing.T, *raftnodetest.Box, ident.ShardID) {},
		"power cut": func(_ *testing.T, b *raftnodetest.Box, _ ident.ShardID) { b.CutPower() },
		"log lost":  func(t *testing.T, b *raftnodetest.Box, _ ident.ShardID) { b.Stop(); mustSucceed(t, b.DeleteRaftLog()) },
		"state damaged": func(t *testing.T, b *raftnodetest.Box, space ident.ShardID) {
			b.Stop()
			corruptMatchingFiles(t, filepath.Join(b.Dir(), "shards", space.String()+"-*.db"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			withCircle(t, []string{"a", "b", "c"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
				waitUntilAllVote(t, ctx, c.AllBoxes(), ident.CircleShard)
				mustSucceed(t, c.RaiseFormatLevel(ctx, 2))
				a, b, space := c.Box("a"), c.Box("b"), createSpace(t, ctx, c, 3)
				mustPut(t, ctx, b, space, "photo", patternBytes(100_000))
				c.Network.Partition([]ident.BoxID{b.BoxKey.BoxID()})
				mustPut(t, ctx, b, space, "photo", patternBytes(100_001))
				mustPut(t, ctx, b, space, "photo", []byte("builds on it"))
				injectFault(t, b, space)
				deleteSpacePermanently(t, ctx, a, space)
				a.CutPower()
				mustSucceed(t, a.Start())
				waitForVoterCount(t, ctx, c, ident.CircleShard, 3)
				time.Sleep(5 * time.Second)
				if c.Network.Heal(); b.Node == nil {
					mustSucceed(t, b.Start())
				}
				waitForSpaceCleanup(t, ctx, c, space)
				if out, _, err := b.Node.Space(space).Write(ctx, b.KeeperAccountID, mkdirOp("late"), 0); err != nil || out.Status != catalog.NotFound {
					t.Errorf("a late write: %v, %v", out.Status, err)
				}
			})
		})
	}
}

func TestDeleteSpace_MergeDoesNotResurrectIt(t *testing.T) {
	upgrade := func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		mustSucceed(t, c.RaiseFormatLevel(ctx, 2))
	}
	withSplitBrainAfter(t, upgrade, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a, b := c.Box("a"), c.Box("b")
		album, err := a.CreateSpace(ctx, "album")
		mustSucceed(t, err)
		mustCommand(t, ctx, a, circlestate.Command{SetMember: &circlestate.SetMember{Space: album, Account: b.KeeperAccountID, Permission: circlestate.PermissionAdd}})
		deleteSpacePermanently(t, ctx, b, space)
		mustSucceed(t, c.MergeBoxAfterTakeover(ctx, "a"))
		waitUntil(t, ctx, "a has nothing of it", func() bool { return len(branchFilesAt(t, a))+len(a.Node.ShardFileNames(space)) == 0 })
		if s := spaceRecordAt(t, b, album); s.PermissionOf(b.KeeperAccountID) != circlestate.PermissionAdd || spaceRecordAt(t, b, space).ID != 0 {
			t.Errorf("the album: %+v; the removed space: %+v", s, spaceRecordAt(t, b, space))
		}
	})
}

func TestDeleteSpace_OnBranchIsReplicatedAgain(t *testing.T) {
	upgrade := func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		mustSucceed(t, c.RaiseFormatLevel(ctx, 2))
	}
	withSplitBrainAfter(t, upgrade, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a := c.Box("a")
		deleteSpacePermanently(t, ctx, a, space)
		time.Sleep(10 * time.Second)
		mustSucceed(t, c.MergeBoxAfterTakeover(ctx, "a"))
		waitForVoterCount(t, ctx, c, space, 2)
		waitUntil(t, ctx, "it is ended", func() bool { return spaceRecordAt(t, a, space).DeletedAt != 0 })
		mustGet(t, ctx, a, space, "both", []byte("of b"))
	})
}

func TestDeleteSpace_RetentionIgnoresWallClock(t *testing.T) {
	cfg := raftnodetest.Config{EndedSpaceRetention: 3 * time.Minute, GCGracePeriod: time.Minute, GCInterval: 20 * time.Second}
	withCircleConfig(t, cfg, []string{"a"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		mustSucceed(t, c.RaiseFormatLevel(ctx, 2))
		a, space := c.Box("a"), createSpace(t, ctx, c, 1)
		mustPut(t, ctx, a, space, "photo", patternBytes(100_000))
		mustCommand(t, ctx, a, circlestate.Command{Time: 1, SoftDeleteSpace: &circlestate.SoftDeleteSpace{Space: space}})
		time.Sleep(70 * time.Second)
		a.SetClockOffset(365 * 24 * 60 * 60)
		time.Sleep(100 * time.Second)
		mustGet(t, ctx, a, space, "photo", patternBytes(100_000))
		time.Sleep(3 * time.Minute)
		waitForSpaceCleanup(t, ctx, c, space)
		time.Sleep(2 * time.Minute)
		waitUntil(t, ctx, "its bytes are gone", func() bool {
			st, err := a.Node.Status(ctx)
			return err == nil && st.ChunkCount == 0
		})
	})
}
