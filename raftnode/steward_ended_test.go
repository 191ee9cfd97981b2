package raftnode_test

import (
	"context"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/raftnodetest"
)

func recordOf(t *testing.T, b *raftnodetest.Box, space ident.ShardID) (s circlestate.Space) {
	t.Helper()
	allDone(t, b.Node.Directory(func(v circlestate.View) error {
		s, _ = v.Space(space)
		return nil
	}))
	return s
}

func endAndRemove(t *testing.T, ctx context.Context, b *raftnodetest.Box, space ident.ShardID) {
	t.Helper()
	mustCommand(t, ctx, b, circlestate.Command{EndSpace: &circlestate.EndSpace{Space: space}})
	mustCommand(t, ctx, b, circlestate.Command{RemoveSpace: &circlestate.RemoveSpace{Space: space, If: recordOf(t, b, space).Version}})
}

func waitNothingLeft(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
	t.Helper()
	for _, b := range c.Up() {
		until(t, ctx, "nothing is left at "+b.Name, func() bool {
			st, err := b.Node.Status(ctx)
			allDone(t, err)
			told := slices.ContainsFunc(st.Shards, func(sh raftnode.ShardStatus) bool { return sh.Shard == space })
			return !told && len(branchesAt(t, b)) == 0 && recordOf(t, b, space).ID == 0 &&
				slices.Equal(b.Node.FilesOf(space), []string{space.String() + ".used"})
		})
	}
}

func TestARemovedSpaceLeavesEveryBox(t *testing.T) {
	for name, away := range map[string]func(*testing.T, *raftnodetest.Box, ident.ShardID){
		"cut off":   func(*testing.T, *raftnodetest.Box, ident.ShardID) {},
		"power cut": func(_ *testing.T, b *raftnodetest.Box, _ ident.ShardID) { b.CutPower() },
		"log lost":  func(t *testing.T, b *raftnodetest.Box, _ ident.ShardID) { b.Stop(); allDone(t, b.LoseLog()) },
		"state damaged": func(t *testing.T, b *raftnodetest.Box, space ident.ShardID) {
			b.Stop()
			flip(t, filepath.Join(b.Dir(), "shards", space.String()+"-*.db"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			inCircle(t, []string{"a", "b", "c"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
				waitAllVote(t, ctx, c.All(), ident.CircleShard)
				allDone(t, c.Rise(ctx, 2))
				a, b, space := c.Box("a"), c.Box("b"), newSpace(t, ctx, c, 3)
				mustPut(t, ctx, b, space, "photo", pattern(100_000))
				c.Mesh.Partition([]ident.BoxID{b.Key.BoxID()})
				mustPut(t, ctx, b, space, "photo", pattern(100_001))
				mustPut(t, ctx, b, space, "photo", []byte("builds on it"))
				away(t, b, space)
				endAndRemove(t, ctx, a, space)
				a.CutPower()
				allDone(t, a.Start())
				waitVoters(t, ctx, c, ident.CircleShard, 3)
				time.Sleep(5 * time.Second)
				if c.Mesh.Heal(); b.Node == nil {
					allDone(t, b.Start())
				}
				waitNothingLeft(t, ctx, c, space)
				if out, _, err := b.Node.Space(space).Write(ctx, b.Account, mkdir("late"), 0); err != nil || out.Status != catalog.NotFound {
					t.Errorf("a late write: %v, %v", out.Status, err)
				}
			})
		})
	}
}

func TestNoBranchBringsARemovedSpaceBack(t *testing.T) {
	rise := func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) { allDone(t, c.Rise(ctx, 2)) }
	inTwoBranchesAfter(t, rise, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a, b := c.Box("a"), c.Box("b")
		album, err := a.NewSpace(ctx, "album")
		allDone(t, err)
		mustCommand(t, ctx, a, circlestate.Command{SetMember: &circlestate.SetMember{Space: album, Account: b.Account, May: circlestate.Add}})
		endAndRemove(t, ctx, b, space)
		allDone(t, c.MergeInto(ctx, "a"))
		until(t, ctx, "a has nothing of it", func() bool { return len(branchesAt(t, a))+len(a.Node.FilesOf(space)) == 0 })
		if s := recordOf(t, b, album); s.May(b.Account) != circlestate.Add || recordOf(t, b, space).ID != 0 {
			t.Errorf("the album: %+v; the removed space: %+v", s, recordOf(t, b, space))
		}
	})
}

func TestASpaceThatOnlyABranchRemovedIsHeldAgain(t *testing.T) {
	rise := func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) { allDone(t, c.Rise(ctx, 2)) }
	inTwoBranchesAfter(t, rise, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a := c.Box("a")
		endAndRemove(t, ctx, a, space)
		time.Sleep(10 * time.Second)
		allDone(t, c.MergeInto(ctx, "a"))
		waitVoters(t, ctx, c, space, 2)
		until(t, ctx, "it is ended", func() bool { return recordOf(t, a, space).Ended != 0 })
		mustGet(t, ctx, a, space, "both", []byte("of b"))
	})
}

func TestAnEndedSpaceHasItsDaysWhateverTheClockSays(t *testing.T) {
	cfg := raftnodetest.Config{EndedFor: 3 * time.Minute, GarbageAfter: time.Minute, SweepEvery: 20 * time.Second}
	inCircleOf(t, cfg, []string{"a"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		allDone(t, c.Rise(ctx, 2))
		a, space := c.Box("a"), newSpace(t, ctx, c, 1)
		mustPut(t, ctx, a, space, "photo", pattern(100_000))
		mustCommand(t, ctx, a, circlestate.Command{Time: 1, EndSpace: &circlestate.EndSpace{Space: space}})
		time.Sleep(70 * time.Second)
		a.SetClock(365 * 24 * 60 * 60)
		time.Sleep(100 * time.Second)
		mustGet(t, ctx, a, space, "photo", pattern(100_000))
		time.Sleep(3 * time.Minute)
		waitNothingLeft(t, ctx, c, space)
		time.Sleep(2 * time.Minute)
		until(t, ctx, "its bytes are gone", func() bool {
			st, err := a.Node.Status(ctx)
			return err == nil && st.Chunks == 0
		})
	})
}
