package raftnode_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// So it is beside an old box, and at one that cannot learn of the switch.
func TestAPromiseIsKeptAtLevel1(t *testing.T) {
	withFiles(t, "a b c", 3, func(f files) {
		f.put("c", "f", "first")
		f.cutOff("c")
		f.write("c", f.ifMatch("c", "f", "yes"))
		f.write("c", f.ifMatch("c", "f", "yes again"))
		f.put("a", "f", "rival")
		f.together()
		f.wantTexts("a", "rival", "yes again")
	})
}

// A power cut would take such a yes back.
func TestNoYesThatTheJournalHasNotPromised(t *testing.T) {
	withFiles(t, "a b c", 3, func(f files) {
		f.put("c", "f", "first")
		stale, c := f.ifMatch("c", "f", "stale"), f.c.Box("c")
		f.put("c", "f", "second")
		f.c.Mesh.Partition([]ident.BoxID{c.Key.BoxID()})
		time.AfterFunc(time.Second, func() {
			gone, end := context.WithCancel(f.ctx)
			end()
			_, _, _ = c.Node.Space(f.space).Write(gone, c.Account, catalog.Op{Kind: catalog.Mkdir, Name: "d"}, 0) // both go to the journal
			c.Node.StopReplica(f.space, errors.New("between two replicas"))
		})
		if out, _, err := c.Node.Space(f.space).Write(f.ctx, c.Account, stale, 0); err != nil || out.Status != catalog.Precondition {
			f.Errorf("answered %v, %v", out.Status, err)
		}
	})
}

// removeBoth has a box remove two folders, while another that it does not hear saves a file in one.
func (f files) removeBoth(remover, saver string, part, meet func()) {
	f.rise()
	for _, name := range []string{"used", "unused"} {
		f.write(saver, catalog.Op{Kind: catalog.Mkdir, Name: name})
		f.put(saver, name+"/seen", "x")
	}
	f.together()
	part()
	f.put(saver, "used/unseen", "yes")
	for _, name := range []string{"used", "unused"} {
		f.put(remover, name+"/own", "x")
		_, _, err := f.c.Box(remover).Remove(f.ctx, f.space, name)
		f.check(err)
	}
	meet()
	f.together()
	if _, err := f.c.Box(saver).Stat(f.ctx, f.space, "used/unseen"); err != nil {
		f.Errorf("what the remover never saw: %v", err)
	}
	if _, err := f.c.Box(saver).Stat(f.ctx, f.space, "unused"); !errors.Is(err, catalog.ErrNotFound) {
		f.Errorf("the folder of which he saw all: %v", err)
	}
}

func TestAFolderTakesNothingUnseenAlong(t *testing.T) {
	withFiles(t, "a b c", 3, func(f files) { f.removeBoth("c", "a", func() { f.cutOff("c") }, func() {}) })
}

func TestAFolderOfABranchTakesNothingUnseenAlong(t *testing.T) {
	withFiles(t, "a b", 2, func(f files) {
		a, b := f.c.Box("a"), f.c.Box("b")
		waitAllVote(f.T, f.ctx, f.c.All(), f.space)
		f.removeBoth("a", "b", func() {
			f.cutOff("a")
			f.check(errors.Join(a.TakeOver(f.ctx, b.Key.BoxID()), b.TakeOver(f.ctx, a.Key.BoxID())))
			time.Sleep(time.Minute)
		}, func() {
			f.c.Mesh.Heal()
			until(f.T, f.ctx, "a gives way", func() bool { return f.c.MergeInto(f.ctx, "a") == nil })
			until(f.T, f.ctx, "the branch is home", func() bool { return len(branchesAt(f.T, a)) == 0 })
		})
	})
}

// Somebody takes his files out of a folder and removes it. One of them goes to a folder that is removed elsewhere.
func TestAFolderGoesAfterWhatWasMovedOut(t *testing.T) {
	withFiles(t, "a b c", 3, func(f files) {
		f.rise()
		c := f.c.Box("c")
		did := func(_ catalog.Outcome, _ int, err error) { f.check(err) }
		for _, dir := range []string{"old", "old/deep", "from", "to"} {
			did(c.Mkdir(f.ctx, f.space, dir))
		}
		f.put("c", "old/deep/f", "first")
		f.put("c", "from/g", "first")
		f.together()
		f.cutOff("c")
		for range 5 { // the move waits for these
			did(c.Put(f.ctx, f.space, "f", []byte("in the way")))
			did(c.Remove(f.ctx, f.space, "f"))
		}
		did(c.Move(f.ctx, f.space, "old/deep/f", "f"))
		did(c.Move(f.ctx, f.space, "from/g", "to/g"))
		did(c.Remove(f.ctx, f.space, "old"))
		did(c.Remove(f.ctx, f.space, "from"))
		did(f.c.Box("a").Remove(f.ctx, f.space, "to"))
		f.together()
		for path, want := range map[string]bool{"f": true, "from/g": true, "old": false} {
			if _, err := c.Stat(f.ctx, f.space, path); (err == nil) != want {
				f.Errorf("%s: %v", path, err)
			}
		}
	})
}
