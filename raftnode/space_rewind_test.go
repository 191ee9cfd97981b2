package raftnode_test

import (
	"errors"
	"testing"
	"time"

	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/replica/outbox"
	"redhen/raftnode/storage/manifest"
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

func TestRewind_SendsLevel5FieldsOnlyToBoxesThatKnowThem(t *testing.T) {
	withSpaceFixture(t, "a b c", 2, func(f spaceFixture) {
		f.must(f.circle.RaiseFormatLevel(f.ctx, 4))
		holders, other := f.holdersAndNonHolder()
		space := f.spaceAt(other)
		ctx := outbox.WithDevice(f.ctx, func() catalog.DeviceID { return "phone" })
		uploadAndRewind := func(q catalog.RewindRequest, name string) {
			q.Time = time.Now().UnixMilli()
			time.Sleep(time.Second)
			op := catalog.Op{Kind: catalog.Put, Name: name, Content: &manifest.Content{Size: 1, Inline: []byte(name)}}
			_, _, err := space.Write(ctx, "", op, 0)
			f.must(err)
			plan, err := space.PlanRewind(f.ctx, q, true)
			if f.must(err); len(plan.Steps) != 1 || f.writeOp(other, plan.Steps[0].Op()) != catalog.Done {
				f.T.Fatalf("plan: %+v", plan)
			}
		}
		isRewoundAt := func(box string) bool {
			trash, err := f.spaceAt(box).ListTrash(f.ctx, "", 1)
			f.must(err)
			return trash[0].IsRewound
		}
		uploadAndRewind(catalog.RewindRequest{}, "a")
		f.healAndSync()
		if isRewoundAt(other) || !isRewoundAt(holders[0]) {
			f.T.Error("the trash must show the rewind, but not in a reply to a box of level 4")
		}
		_, errPlan := space.PlanRewind(f.ctx, catalog.RewindRequest{Sharing: &catalog.Sharing{}}, false)
		_, errFiles := space.RewoundFiles(f.ctx)
		if !errors.Is(errPlan, raftnode.ErrOutdatedBox) || !errors.Is(errFiles, raftnode.ErrOutdatedBox) {
			f.T.Errorf("with holders of level 4: %v, %v", errPlan, errFiles)
		}

		f.must(f.circle.RaiseFormatLevel(f.ctx, 5))
		waitUntil(f.T, f.ctx, "level 5", func() bool { return f.levelAt(other) == 5 })
		uploadAndRewind(catalog.RewindRequest{Device: "phone", Sharing: &catalog.Sharing{}}, "b")
		files, err := space.RewoundFiles(f.ctx)
		if err != nil || len(files) != 2 || files[0].Device != "" || files[1].Device != "phone" || !isRewoundAt(other) {
			f.T.Errorf("rewound files: %+v, %v", files, err)
		}
	})
}
