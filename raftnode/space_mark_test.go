package raftnode_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/raftnodetest"
)

// shown lists the top folder at a box, and returns the mark of that answer.
func (f files) shown(box string) raftnode.Mark {
	f.Helper()
	_, err := f.at(box).List(f.ctx, "", "", 1000)
	f.check(err)
	m, err := f.at(box).Shown(f.ctx)
	f.check(err)
	return m
}

func (f files) wantHas(box string, m raftnode.Mark, want error) {
	f.Helper()
	began := time.Now()
	if err := f.at(box).Has(f.ctx, m); !errors.Is(err, want) || time.Since(began) > 5*time.Second {
		f.Errorf("Has at %s: got %v after %v, want %v", box, err, time.Since(began), want)
	}
}

func (f files) barrier(box string) error {
	ctx, end := context.WithTimeout(f.ctx, 4*time.Second)
	defer end()
	return f.at(box).Barrier(ctx)
}

func (f files) powerCut(box string) {
	f.Helper()
	f.c.Box(box).CutPower()
	f.check(f.c.Box(box).Start())
}

func (f files) takeOver(left, lost string) {
	f.Helper()
	f.check(f.c.Box(left).TakeOver(f.ctx, f.c.Box(lost).Key.BoxID()))
	until(f.T, f.ctx, left+" decides", func() bool { return shardAt(f.T, f.ctx, f.c.Box(left), f.space).Leads })
}

// byRole returns the names of the boxes that hold the space, and of one that does not.
func (f files) byRole() (holders []string, other string) {
	for _, b := range f.c.All() {
		if _, _, err := b.Node.StateHash(f.space); err == nil {
			holders = append(holders, b.Name)
		} else {
			other = b.Name
		}
	}
	return holders, other
}

func atBothLevels(t *testing.T, boxes string, copies int, fn func(files)) {
	for _, level := range []int{1, 2} {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			withFiles(t, boxes, copies, func(f files) {
				if level == 2 {
					f.rise()
				}
				fn(f)
			})
		})
	}
}

func TestTwoHousesApartServeTheirOwnLaptops(t *testing.T) {
	atBothLevels(t, "a b", 2, func(f files) {
		f.put("a", "before", "1")
		before := f.shown("a")
		f.wantHas("b", before, nil)
		f.cutOff("a")
		f.put("a", "at a", "2")
		f.put("b", "at b", "3")
		ofA, ofB := f.shown("a"), f.shown("b")
		if before.Open() || !ofA.Open() || !f.at("a").Apart() {
			f.Errorf("open before: %v, now: %v; apart: %v", before.Open(), ofA.Open(), f.at("a").Apart())
		}
		for range 3 { // as they are, just started, and when they know again that they are apart
			f.wantHas("a", before, nil)
			f.wantHas("b", before, nil)
			f.wantHas("a", ofA, nil)
			f.wantHas("b", ofB, nil)
			f.wantHas("a", ofB, raftnode.ErrBehind)
			f.wantHas("b", ofA, raftnode.ErrBehind)
			f.powerCut("a")
			f.powerCut("b")
		}
		f.together()
		f.wantHas("a", ofB, nil)
		f.wantHas("b", ofA, nil)
		if m := f.shown("a"); m.Open() || m != f.shown("b") || f.at("a").Apart() {
			f.Errorf("together: %v at a, %v at b", m, f.shown("b"))
		}
	})
}

// Of what a box applied last, only its log knows after a power cut.
func TestAMarkOutlivesAPowerCutAlone(t *testing.T) {
	atBothLevels(t, "a b", 2, func(f files) {
		f.put("b", "last", "1")
		m := f.shown("b")
		f.c.Box("a").Crash()
		f.powerCut("b")
		for range 10 {
			f.wantHas("b", m, nil)
			f.wantHas("b", f.shown("b"), nil)
			f.wantTexts("b", "1")
			time.Sleep(time.Second)
		}
	})
}

func TestAMarkOutlivesElectionsAndTheLog(t *testing.T) {
	inThree(t, raftnodetest.Config{KeepEntries: 4, CutEntries: 8}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		f := files{t, ctx, c, space}
		f.put("a", "first", "1")
		m := f.shown("a")
		if time.Sleep(time.Minute); f.shown("a") != m {
			t.Error("an idle space has changed its mark")
		}
		for i := range 3 {
			f.cutOff(leaderOf(t, ctx, c, space).Name)
			f.together()
			for j := range 10 {
				f.put("b", fmt.Sprint(i, j), "2")
			}
			for _, b := range c.All() {
				f.wantHas(b.Name, m, nil)
			}
		}
		f.cutOff("c")
		f.put("a", "unknown to c", "3")
		f.wantHas("c", f.shown("a"), raftnode.ErrBehind)
		other, err := c.Box("a").NewSpace(ctx, "other")
		f.check(err)
		files{t, ctx, c, other}.wantHas("a", m, raftnode.ErrMarkLost)
		f.wantHas("a", raftnode.Mark{}, raftnode.ErrMarkLost)
	})
}

func TestAMarkOutlivesATakeoverThatLostNothing(t *testing.T) {
	withFiles(t, "a b", 2, func(f files) {
		f.rise()
		f.put("a", "before", "1")
		before := f.shown("a")
		f.cutOff("a")
		f.put("a", "burns", "2")
		f.put("b", "stays", "3")
		ofA, ofB := f.shown("a"), f.shown("b")
		f.check(f.c.Box("a").Burn())
		f.wantHas("b", ofA, raftnode.ErrBehind)
		f.takeOver("b", "a")
		f.together()
		f.wantHas("b", before, nil)
		f.wantHas("b", ofB, nil)
		f.wantHas("b", ofA, raftnode.ErrMarkLost)
	})
}

// The house that decided alone ends with a write that changes nothing, so that only the place in the log tells.
func TestAMarkOfWhatATakeoverLost(t *testing.T) {
	inLearning(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		f := files{t, ctx, c, space}
		f.rise()
		f.together()
		before := f.shown("a")
		f.c.Mesh.Partition([]ident.BoxID{c.Box("a").Key.BoxID()})
		refused := f.ifMatch("a", "old", "its bytes are among the removed")
		refused.If.Match = &catalog.WriteID{Box: c.Box("a").Key.BoxID(), Inc: 1, Seq: 1}
		f.write("a", refused)
		slight := f.shown("a")
		f.put("a", "alone", "1")
		alone := f.shown("a")
		time.Sleep(10 * time.Second)
		f.takeOver("b", "a")
		for i := range 5 {
			f.put("b", fmt.Sprint("more", i), "2")
		}
		f.wantHas("b", before, nil)
		f.wantHas("b", slight, raftnode.ErrMarkLost)
		f.wantHas("b", alone, raftnode.ErrMarkLost)
		f.wantHas("a", alone, nil)
	})
}

func TestAMarkOfTheOtherBranch(t *testing.T) {
	inTwoBranches(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		f := files{t, ctx, c, space}
		f.wantHas("a", f.shown("b"), raftnode.ErrMarkLost)
		f.wantHas("b", f.shown("a"), raftnode.ErrMarkLost)
	})
}

// An old card gives the same term and index to other writes.
func TestAMarkOfWhatACardForgot(t *testing.T) {
	atBothLevels(t, "a", 1, func(f files) {
		a := f.c.Box("a")
		a.Stop()
		putBack, err := a.CopyCard()
		f.check(errors.Join(err, a.Start()))
		f.put("a", "forgotten", "1")
		m := f.shown("a")
		a.Stop()
		f.check(errors.Join(putBack(), a.Start()))
		f.check(f.barrier("a"))
		for i := range 3 {
			f.wantHas("a", m, raftnode.ErrMarkLost)
			f.put("a", fmt.Sprint("other", i), "2")
		}
	})
}

func TestAMarkOfWritesThatAreGoneIsLost(t *testing.T) {
	withFiles(t, "a b c", 3, func(f files) {
		f.rise()
		c := f.c.Box("c")
		f.cutOff("c")
		c.Stop()
		putBack, err := c.CopyCard()
		f.check(errors.Join(err, c.Start()))
		f.put("c", "forgotten", "1")
		m := f.shown("c")
		f.wantHas("a", m, raftnode.ErrBehind)
		c.Stop()
		f.check(errors.Join(putBack(), c.Start()))
		f.together()
		time.Sleep(20 * time.Second)
		f.wantHas("a", m, raftnode.ErrMarkLost)
		f.wantHas("c", m, raftnode.ErrMarkLost)
	})
}

// Every other write is refused, so that the rest cannot be named in a mark.
func TestAMarkOfTooManyWritesHoldsAtItsBox(t *testing.T) {
	withFiles(t, "a b", 2, func(f files) {
		f.put("a", "taken", "1")
		f.cutOff("a")
		refused := f.ifMatch("a", "taken", "2")
		refused.If = catalog.Condition{Absent: true}
		for i := range 150 {
			f.put("a", fmt.Sprint(i), "3")
			f.write("a", refused)
		}
		m := f.shown("a")
		f.wantHas("a", m, nil)
		f.together()
		f.wantHas("b", m, raftnode.ErrMarkLost)
		f.wantHas("a", m, nil)
		f.wantHas("b", f.shown("a"), nil)
	})
}

func TestMarksAtABoxWithoutAReplica(t *testing.T) {
	withFiles(t, "a b c", 2, func(f files) {
		f.rise()
		holders, far := f.byRole()
		f.put(holders[0], "of a holder", "1")
		f.wantHas(far, f.shown(holders[0]), nil)
		f.put(far, "of the other", "2")
		written, err := f.at(far).Shown(f.ctx)
		f.check(err)
		f.wantHas(holders[1], written, nil)
		if m := f.shown(far); m.Open() || m != f.shown(holders[1]) || f.at(far).Apart() {
			f.Errorf("%v without a replica, %v with one", m, f.shown(holders[1]))
		}

		f.cutOff(holders[0])
		f.put(holders[0], "out of reach", "3")
		f.put(holders[1], "in reach", "4")
		f.put(far, "waits here", "5")
		if !f.at(far).Apart() || f.barrier(far) == nil {
			f.Error("the holder in reach is apart, and the other box does not know")
		}
		m := f.shown(far)
		f.wantHas(far, m, nil)
		f.wantHas(far, f.shown(holders[1]), nil)
		f.wantHas(far, f.shown(holders[0]), raftnode.ErrBehind)
		f.wantHas(holders[1], m, raftnode.ErrBehind)
		f.powerCut(far)
		f.wantHas(far, m, nil)
		f.together()
		f.wantHas(holders[0], m, nil)
		time.Sleep(5 * time.Second)
		if f.at(far).Apart() {
			f.Error("still apart")
		}
		if f.cutOff(far); !f.at(far).Apart() {
			f.Error("it hears nobody, and is not apart")
		}
	})
}

func TestABarrierAtABoxWithoutAReplica(t *testing.T) {
	atBothLevels(t, "a b c d e", 3, func(f files) {
		holders, far := f.byRole()
		f.put(far, "first", "1") // from now on it asks for so much, and no holder passes a barrier by itself
		f.together()
		leader := leaderOf(f.T, f.ctx, f.c, f.space)
		late := f.c.Box(holders[0])
		if late == leader {
			late = f.c.Box(holders[1])
		}
		for _, name := range holders { // the one that lags is asked first
			if b := f.c.Box(name); b != late {
				f.c.Mesh.SetLink(f.c.Box(far).Key.BoxID(), b.Key.BoxID(), transport.Link{Latency: 50 * time.Millisecond})
			}
		}
		time.Sleep(3 * time.Second)
		defer late.Node.StallApply(f.space)()
		f.put(leader.Name, "second", "2")
		_, err := f.at(far).Stat(f.ctx, "second")
		if !errors.Is(err, catalog.ErrNotFound) {
			f.Fatalf("before the barrier: %v", err)
		}
		f.check(f.barrier(far))
		f.wantTexts(far, "1", "2")
	})
}

// A box that was given up hears nobody, and without its log shows what its state has. Its calls may be answered all the same.
func TestAMakeshiftPassesNoBarrier(t *testing.T) {
	withFiles(t, "a b", 2, func(f files) {
		b := f.c.Box("b")
		f.put("a", "before", "1")
		f.together()
		b.Stop()
		time.Sleep(10 * time.Second)
		f.takeOver("a", "b")
		f.put("a", "since", "2")
		f.check(errors.Join(b.LoseLog(), b.Start()))
		f.check(f.barrier("b")) // just started, it takes the others to be there
		f.wantTexts("b", "1", "2")
		time.Sleep(5 * time.Second)
		f.wantNoListFor("b", 5*time.Second)
		if f.barrier("b") == nil || !f.at("b").Apart() {
			f.Error("it does not know that it is apart")
		}
		time.Sleep(10 * time.Second)
		f.wantTexts("b", "1")
	})
}

// Holders of level 1 do not tell what they show, and are not asked.
func TestOldHoldersVouchForNothing(t *testing.T) {
	withFiles(t, "a b c", 2, func(f files) {
		holders, far := f.byRole()
		f.put(holders[0], "x", "1")
		f.wantHas(holders[0], f.shown(far), raftnode.ErrMarkLost)
		f.wantHas(far, f.shown(holders[0]), raftnode.ErrMarkLost)
		f.check(f.c.Box(holders[1]).Reads(f.ctx, 2))
		time.Sleep(time.Minute)
		f.wantHas(holders[0], f.shown(far), nil)
		f.wantHas(far, f.shown(holders[0]), nil)
	})
}

// The holder that showed a write of its own goes, and the one that answers now has never seen it.
func TestReadsDoNotGoBackWithTheHolder(t *testing.T) {
	withFiles(t, "a b c", 2, func(f files) {
		f.rise()
		holders, far := f.byRole()
		f.cutOff(holders[0])
		f.put(holders[1], "kept in one house", "1")
		m := f.shown(holders[1])
		f.wantHas(far, m, nil)
		f.c.Box(holders[1]).Crash()
		f.c.Mesh.Heal()
		f.wantNoListFor(far, 10*time.Second)
		covering, err := f.at(far).Shown(f.ctx)
		f.check(err)
		f.wantHas(holders[0], covering, raftnode.ErrBehind)
		time.Sleep(30 * time.Second)
		f.wantTexts(far)
	})
}

// A leader that was cut off shows an entry of another box, which the next leader takes out of its log.
func TestReadsDoNotGoBackWithTheLog(t *testing.T) {
	withFiles(t, "a b c", 3, func(f files) {
		f.rise()
		f.together()
		old := leaderOf(f.T, f.ctx, f.c, f.space)
		author := slices.DeleteFunc(f.c.All(), func(b *raftnodetest.Box) bool { return b == old })[0]
		f.c.Mesh.SetLinks(transport.Link{Latency: 50 * time.Millisecond})
		op, err := author.PutOp(f.ctx, f.space, "shown", []byte("1"))
		f.check(err)
		f.c.Mesh.SetFilter(func(from, _ ident.BoxID, frame []byte) bool {
			return from != old.Key.BoxID() || !raftnode.HasRaft(frame)
		})
		go f.at(author.Name).Write(f.ctx, author.Account, op, 0) // ends with its box
		time.Sleep(time.Second)
		author.Crash()
		f.check(author.Start())
		f.cutOff(old.Name)
		f.c.Mesh.SetFilter(nil)
		f.wantTexts(old.Name, "1")
		m := f.shown(old.Name)
		f.wantHas(old.Name, m, nil)
		f.c.Mesh.Heal()
		for range 1000 {
			if list, err := f.at(old.Name).List(f.ctx, "", "", 10); err == nil && len(list) == 0 {
				f.Fatal("the file is missing from a list")
			}
			time.Sleep(10 * time.Millisecond)
		}
		f.wantTexts(old.Name, "1")
	})
}

func (f files) wantNoListFor(box string, d time.Duration) {
	f.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Second) {
		if list, err := f.at(box).List(f.ctx, "", "", 10); err == nil {
			f.Fatalf("%s lists %d files", box, len(list))
		}
	}
}

func TestLocateAndFindDirectories(t *testing.T) {
	withFiles(t, "a b c", 2, func(f files) {
		f.rise()
		holders, far := f.byRole()
		f.write(far, mkdir("dir"))
		f.put(far, "dir/file", "1")
		f.together()
		for _, box := range []string{holders[0], far} {
			for _, path := range []string{"/", "/dir", "/dir/file"} {
				e, err := f.at(box).Stat(f.ctx, path)
				f.check(err)
				if got, err := f.at(box).Locate(f.ctx, e.Node[:7]); err != nil || got.Path != path || got.Entry.Node != e.Node {
					f.Errorf("%s at %s: %+v, %v", path, box, got, err)
				}
			}
			for dirs, want := range map[bool]int{false: 1, true: 2} {
				if found, _, err := f.at(box).Find(f.ctx, "", catalog.Query{Dirs: dirs}, 10); err != nil || len(found) != want {
					f.Errorf("with directories %v at %s: %+v, %v", dirs, box, found, err)
				}
			}
		}
		e, err := f.at(far).Stat(f.ctx, "dir/file")
		f.check(err)
		wantNone := func(prefix []byte) {
			if got, err := f.at(far).Locate(f.ctx, prefix); !errors.Is(err, catalog.ErrNotFound) {
				f.Errorf("%x: %+v, %v", prefix, got, err)
			}
		}
		wantNone(e.Node[:6])
		wantNone(append(e.Node[:], 0))
		_, _, err = f.c.Box(far).Remove(f.ctx, f.space, "dir")
		f.check(err)
		wantNone(e.Node[:])
	})
}
