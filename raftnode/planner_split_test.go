package raftnode_test

import (
	"slices"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/raftnodetest"
)

func TestSplit_LeaderThatLeavesHandsOverFirst(t *testing.T) {
	withSpaceFixture(t, "a b c", 3, func(f spaceFixture) {
		f.upgradeToLevel2()
		leaves := waitForLeader(f.T, f.ctx, f.circle, ident.CircleShard)
		stays := slices.DeleteFunc(f.circle.RunningBoxes(), func(b *raftnodetest.Box) bool { return b == leaves })[0]
		f.must(leaves.SubmitCircleSplit(f.ctx, []*raftnodetest.Box{leaves}, []*raftnodetest.Box{leaves}))
		waitUntil(f.T, f.ctx, "the split", func() bool { return stays.RosterEntry(leaves).Status == roster.StatusSplitOff })
		time.Sleep(5 * time.Second)
		if found := f.circle.Logs.Find(leaves.Name, "proposed circle split"); len(found) > 0 {
			f.Errorf("the box still led the circle when it left: %v", found)
		}
	})
}
