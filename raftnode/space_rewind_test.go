package raftnode_test

import (
	"errors"
	"testing"
	"time"

	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
)

func TestPlanRewind_AtBoxWithoutReplica(t *testing.T) {
	withSpaceFixture(t, "a b c", 2, func(f spaceFixture) {
		f.must(f.circle.RaiseFormatLevel(f.ctx, 3))
		holders, other := f.holdersAndNonHolder()
		f.put(other, "/f", "old")
		time.Sleep(time.Second)
		q, space := catalog.RewindRequest{Time: time.Now().UnixMilli()}, f.spaceAt(other)
		time.Sleep(time.Second)
		f.put(other, "/f", "bad")
		if _, err := space.PlanRewind(f.ctx, q, true); !errors.Is(err, raftnode.ErrOutdatedBox) {
			f.T.Fatalf("with outdated holders: %v", err)
		}

		f.must(f.circle.Box(holders[1]).AnnounceSupportedFormatLevel(f.ctx, 4))
		time.Sleep(2 * time.Second)
		if bursts, err := space.Bursts(f.ctx, q); err != nil || len(bursts) != 1 {
			f.T.Errorf("bursts: %v, %v", bursts, err)
		}
		if _, err := space.PlanRewind(f.ctx, catalog.RewindRequest{Path: "missing"}, false); !errors.Is(err, catalog.ErrNotFound) {
			f.T.Errorf("a missing folder: %v", err)
		}
		plan, err := space.PlanRewind(f.ctx, q, true)
		if f.must(err); plan.HasHistory || len(plan.Steps) != 1 || f.writeOp(other, plan.Steps[0].Op()) != catalog.Done {
			f.T.Fatalf("plan: %+v", plan)
		}
		f.healAndSync()
		f.checkContents(holders[0], "old")
	})
}
