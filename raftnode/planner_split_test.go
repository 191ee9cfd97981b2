package raftnode_test

import (
	"slices"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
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

func TestSplit_WaitingProposalDoesNotReachNewCircle(t *testing.T) {
	withSpaceFixture(t, "a b c", 3, func(f spaceFixture) {
		f.upgradeToLevel2()
		leaves := f.circle.Box("c")
		f.must(leaves.SubmitCircleSplit(f.ctx, []*raftnodetest.Box{leaves}, []*raftnodetest.Box{leaves}))
		waitUntil(f.T, f.ctx, "the split", func() bool { return leaves.RosterEntry(leaves).Status == roster.StatusSplitOff })
		f.circle.Box("a").Stop()
		f.circle.Box("b").Stop()
		put := func() error {
			_, err := leaves.Node.ProposeCommand(f.ctx, circlestate.Command{PutSealedValue: &circlestate.PutSealedValue{Name: "ring", Value: []byte{1}}})
			return err
		}
		waiting := make(chan error)
		go func() { waiting <- put() }()
		time.Sleep(time.Second)
		f.must(leaves.StartOwnCircle(f.ctx))
		if <-waiting == nil {
			f.Error("the new circle has committed the proposal")
		}
		f.must(put())
	})
}
