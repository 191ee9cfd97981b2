package raftnode_test

import (
	"fmt"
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

// rewindAndGetUndo rewinds at box a like the appliance, and returns the request that undoes it.
func (f freeSpaceFixture) rewindAndGetUndo(q catalog.RewindRequest) (undo catalog.RewindRequest) {
	f.Helper()
	s := f.ownerBox.Node.Space(f.space)
	plan, err := s.PlanRewind(f.ctx, q, true)
	if f.must(err); plan.Effects.Skipped.Count > 0 {
		f.Errorf("the rewind skips %v", plan.Effects.Skipped.Paths)
	}
	undo.Time = time.Now().UnixMilli()
	time.Sleep(time.Millisecond)
	for _, step := range plan.Steps {
		f.done(s.Write(f.ctx, f.ownerBox.KeeperAccountID, step.Op(), 0))
	}
	undo.SkipChangedAfter = time.Now().UnixMilli()
	time.Sleep(15 * time.Second) // the writes of deleted files are canceled
	if plan, err = s.PlanRewind(f.ctx, catalog.RewindRequest{Time: q.Time}, true); err != nil || plan.StepCount > 0 {
		f.Errorf("a new preview has the effects %+v, %v", plan.Effects, err)
	}
	return undo
}

func TestRewind_AndUndoOfAFolderWithParkedFiles(t *testing.T) {
	withFreeSpaceFixture(t, "a b", func(w freeSpaceFixture) {
		w.must(w.circle.RaiseFormatLevel(w.ctx, 4))
		a, b := w.ownerBox, w.circle.Box("b")
		name := func(i byte) string { return fmt.Sprint("Photos/", i) }
		checkPhotos := func(box string) {
			for i := range byte(4) {
				mustGet(w.T, w.ctx, w.circle.Box(box), w.space, name(i), randomBytes(i, smallFileSize))
			}
		}
		before := catalog.RewindRequest{Time: time.Now().UnixMilli()}
		time.Sleep(time.Second)
		w.done(a.Mkdir(w.ctx, w.space, "Photos"))
		mustPut(w.T, w.ctx, a, w.space, name(0), randomBytes(0, smallFileSize))
		w.fillFriends()
		for i := byte(1); i < 4; i++ {
			w.park(name(i), randomBytes(i, smallFileSize))
		}
		time.Sleep(time.Second)
		for round := range 3 {
			undo := w.rewindAndGetUndo(before)
			w.checkRoot("a", "")
			w.checkRoot("b", "")
			w.checkWaiting(0)
			w.rewindAndGetUndo(undo)
			if round == 1 {
				a.CutPower()
				w.must(a.Start())
				time.Sleep(15 * time.Second)
			}
			checkPhotos("a")
			w.checkWaiting(3)
			st, err := a.Node.Status(w.ctx)
			if w.must(err); len(st.Backlogs) != 1 || st.Backlogs[0].Entries[0].UnsentBytes != 3*smallFileSize {
				w.Errorf("round %d: the backlog is %+v, want the size of three photos", round, st.Backlogs)
			}
		}
		b.SetFreeSpace(1 << 30)
		time.Sleep(40 * time.Second)
		w.checkWaiting(0)
		checkPhotos("b")
	})
}

func TestRewind_KeepsAFolderWithParkedFilesThatChangedAfterThePlan(t *testing.T) {
	withFreeSpaceFixture(t, "a b", func(w freeSpaceFixture) {
		w.must(w.circle.RaiseFormatLevel(w.ctx, 4))
		a, before := w.ownerBox, time.Now().UnixMilli()
		time.Sleep(time.Second)
		w.done(a.Mkdir(w.ctx, w.space, "Photos"))
		w.fillFriends()
		w.park("Photos/1", randomBytes(1, smallFileSize))
		plan, err := a.Node.Space(w.space).PlanRewind(w.ctx, catalog.RewindRequest{Time: before}, true)
		w.must(err)
		w.park("Photos/2", randomBytes(2, smallFileSize))
		if out, _, err := a.Node.Space(w.space).Write(w.ctx, a.KeeperAccountID, plan.Steps[0].Op(), 0); err != nil || !out.Status.IsRejected() {
			w.Errorf("the removal has the outcome %v, %v", out.Status, err)
		}
		time.Sleep(15 * time.Second)
		w.checkRoot("a", "Photos")
	})
}
