package raftnode_test

import (
	"testing"
	"time"

	"redhen/raftnode/fsm/catalog"
)

// rewindTo rewinds the whole space at a box.
func (f freeSpaceFixture) rewindTo(box string, date int64) {
	f.Helper()
	b, q := f.circle.Box(box), catalog.RewindRequest{Time: date}
	plan, err := b.Node.Space(f.space).PlanRewind(f.ctx, q, true)
	f.must(err)
	for _, step := range plan.Steps {
		f.done(b.Node.Space(f.space).Write(f.ctx, b.KeeperAccountID, step.Op(), 0))
	}
	if plan, err = b.Node.Space(f.space).PlanRewind(f.ctx, q, true); err != nil || plan.StepCount > 0 {
		f.Errorf("a second rewind has %d steps, %v", plan.StepCount, err)
	}
}

func TestRewind_RestoresFilesThatWereDeletedWhileParked(t *testing.T) {
	withFreeSpaceFixture(t, "a b", func(w freeSpaceFixture) {
		w.must(w.circle.RaiseFormatLevel(w.ctx, 4))
		version := func(n byte) []byte { return randomBytes(n, smallFileSize) }
		mark := func() int64 {
			defer time.Sleep(time.Second)
			return time.Now().UnixMilli()
		}
		a := w.ownerBox
		w.done(a.Mkdir(w.ctx, w.space, "dir"))
		mustPut(w.T, w.ctx, a, w.space, "old", version(0))
		before := mark()
		w.fillFriends()
		w.park("old", version(1))
		w.park("new", version(2))
		w.park("dir/inside", version(3))
		uploaded := mark()
		w.park("new", version(4))
		w.done(a.Move(w.ctx, w.space, "new", "dir/moved"))
		moved := mark()
		w.done(a.Remove(w.ctx, w.space, "old"))
		w.done(a.Remove(w.ctx, w.space, "dir"))
		deleted := mark()
		time.Sleep(15 * time.Second)
		w.checkWaiting(0)
		w.checkRoot("b", "")

		w.rewindTo("a", moved) // the content is still only at this box
		w.checkRoot("a", "dir old")
		mustGet(w.T, w.ctx, a, w.space, "dir/moved", version(4))
		time.Sleep(5 * time.Second)
		w.rewindTo("a", deleted)
		time.Sleep(15 * time.Second)
		w.checkWaiting(0)
		a.CutPower()
		w.must(a.Start())

		b := w.circle.Box("b")
		b.SetFreeSpace(1 << 30)
		time.Sleep(40 * time.Second)
		for _, tc := range []struct {
			date     int64
			root     string
			versions map[string]byte
		}{
			{uploaded, "dir new old", map[string]byte{"old": 1, "new": 2, "dir/inside": 3}},
			{deleted, "", nil},
			{moved, "dir old", map[string]byte{"old": 1, "dir/moved": 4, "dir/inside": 3}},
			{before, "dir old", map[string]byte{"old": 0}},
		} {
			w.rewindTo("b", tc.date)
			w.checkRoot("b", tc.root)
			for path, n := range tc.versions {
				mustGet(w.T, w.ctx, b, w.space, path, version(n))
			}
		}
	})
}
