package raftnode_test

import (
	"context"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/raftnodetest"
)

// Two houses take over from each other while only one of them has the state of a space. That house
// then merges into the other, so its branch is the only copy. The space must continue from it.
func TestMerge_RestoresSpaceThatOnlyTheBranchHas(t *testing.T) {
	for _, tc := range []struct {
		name        string
		heardLeader bool          // the empty replica at b knows a as its leader
		apart       time.Duration // from b's takeover to the merge
	}{
		{"leader heard, immediate merge", true, 0},
		{"leader heard, late merge", true, time.Minute},
		{"leader not heard, immediate merge", false, 0},
		{"leader not heard, late merge", false, time.Minute},
	} {
		t.Run(tc.name, func(t *testing.T) {
			inCircle(t, []string{"a"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
				a := c.Box("a")
				space := newSpace(t, ctx, c, 1)
				wantCopies(t, ctx, a, space, 1)
				mustPut(t, ctx, a, space, "photo", pattern(100_000))
				b, err := c.Add(ctx, "b", "b house")
				allWell(t, err)
				waitVoters(t, ctx, c, ident.CircleShard, 2)
				allWell(t, c.Rise(ctx, 2)) // level 1 has no record of lost spaces

				c.Mesh.SetFilter(func(_, _ ident.BoxID, frame []byte) bool {
					return !raftnode.HasRaftOf(frame, space, tc.heardLeader)
				})
				wantCopies(t, ctx, a, space, 2)
				until(t, ctx, "b has an empty replica", func() bool {
					sh := shardAt(t, ctx, b, space)
					return sh.Replica != 0 && sh.Applied == 0 && (sh.Leader != "") == tc.heardLeader
				})
				c.Mesh.Partition([]ident.BoxID{a.Key.BoxID()})
				c.Mesh.SetFilter(nil)
				time.Sleep(10 * time.Second)
				allWell(t, a.TakeOver(ctx, b.Key.BoxID()))
				time.Sleep(10 * time.Second)
				allWell(t, b.TakeOver(ctx, a.Key.BoxID()))
				time.Sleep(tc.apart)
				c.Mesh.Heal()
				allWell(t, c.MergeInto(ctx, "a"))

				until(t, ctx, "the branches are merged", func() bool { return len(branchesAt(t, a)) == 0 })
				waitVoters(t, ctx, c, space, 2)
				wait(t, ctx, "both replicas are complete", func() (bool, error) { return c.Complete(ctx, space) })
				mustGet(t, ctx, a, space, "photo", pattern(100_000))
				mustGet(t, ctx, b, space, "photo", pattern(100_000))
			})
		})
	}
}

// A house merges before the other house's space has begun a new era without it. Its old replica is
// then a branch, and will never vote again, although its box is back in the circle.
func TestMerge_RightAfterTakeoverBeginsAnEra(t *testing.T) {
	withFiles(t, "a b", 2, func(f files) {
		a, b := f.c.Box("a"), f.c.Box("b")
		f.put("a", "before", "1")
		f.cutOff("a")
		f.check(a.TakeOver(f.ctx, b.Key.BoxID()))
		until(f.T, f.ctx, "a leads", func() bool { return shardAt(f.T, f.ctx, a, f.space).Leads })
		f.put("a", "alone", "2")

		b.Stop() // after a start, the space waits some seconds for a leader
		f.check(b.Start())
		f.check(b.TakeOver(f.ctx, a.Key.BoxID()))
		until(f.T, f.ctx, "the planner removes a's replica", func() (removed bool) {
			f.check(b.Node.Directory(func(v circlestate.View) error {
				p, _ := v.Placement(f.space)
				removed = p.NumberAt(a.Key.BoxID()) == 0
				return nil
			}))
			return removed
		})
		f.c.Mesh.Heal()
		f.check(f.c.MergeInto(f.ctx, "a"))

		until(f.T, f.ctx, "the branches are merged", func() bool { return len(branchesAt(f.T, a)) == 0 })
		f.together()
		f.wantTexts("b", "1", "2")
	})
}
