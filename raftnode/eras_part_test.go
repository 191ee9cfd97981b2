package raftnode_test

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/provision/testtier"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/raftnodetest"
)

// cards is three houses at level 2. It is b whose card is put back, a that knows better, and c that was off.
type cards struct {
	*testing.T
	*raftnodetest.Circle
	ctx     context.Context
	a, b, c *raftnodetest.Box
	space   ident.ShardID
	files   map[string][]byte
}

func withCards(t *testing.T, name string, fn func(s *cards)) {
	t.Run(name, func(t *testing.T) {
		cfg := raftnodetest.Config{KeepEntries: 16, CutEntries: 48}
		inCircleOf(t, cfg, []string{"a", "b", "c"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
			waitVoters(t, ctx, c, ident.CircleShard, 3)
			s := &cards{t, c, ctx, c.Box("a"), c.Box("b"), c.Box("c"), newSpace(t, ctx, c, 3), map[string][]byte{}}
			allWell(t, c.Rise(ctx, 2))
			time.Sleep(5 * time.Second)
			fn(s)
		})
	})
}

func anyBranch(c *raftnodetest.Circle) bool {
	return slices.ContainsFunc(c.Up(), func(b *raftnodetest.Box) bool {
		found, _ := filepath.Glob(filepath.Join(b.Dir(), statedir.Shards, "*"+statedir.DotBranch)) // the pattern is good
		return len(found) > 0
	})
}

func (s *cards) on(boxes ...*raftnodetest.Box) {
	for _, b := range boxes {
		allWell(s.T, b.Start())
	}
	time.Sleep(25 * time.Second)
}

// copyCard returns what puts the copy back, and leaves the box off.
func (s *cards) copyCard(b *raftnodetest.Box) (putBack func()) {
	b.Stop()
	back, err := b.CopyCard()
	allWell(s.T, err)
	s.on(b)
	return func() {
		b.Crash()
		allWell(s.T, back())
	}
}

// write saves files, which must be kept in so many houses.
func (s *cards) write(at *raftnodetest.Box, files, houses int) {
	s.Helper()
	for i := range files {
		name := fmt.Sprint("file ", len(s.files))
		s.files[name] = []byte(textOf(len(s.files), i%10 == 0))
		if kept := mustPut(s.T, s.ctx, at, s.space, name, s.files[name]); kept != houses {
			s.Fatalf("%s is kept in %d houses, want %d", name, kept, houses)
		}
	}
}

// whole waits until all states are alike and have every file, once. Nobody may say "complete" of states that differ.
func (s *cards) whole() {
	s.Helper()
	for _, shard := range []ident.ShardID{s.space, ident.CircleShard} {
		wait(s.T, s.ctx, "complete", func() (bool, error) { return s.Complete(s.ctx, shard) })
		if _, err := s.Same(shard); err != nil {
			s.Fatalf("said to be complete: %v", err)
		}
	}
	wait(s.T, s.ctx, "at home", func() (bool, error) { return !anyBranch(s.Circle), nil })
	wait(s.T, s.ctx, "settled", func() (bool, error) { return s.Settled(s.ctx, s.space) })
	wait(s.T, s.ctx, "alike", func() (bool, error) { return s.Same(s.space) })
	for _, b := range s.Up() {
		if stats, err := b.Node.Space(s.space).Stats(s.ctx); err != nil || int(stats.Files) != len(s.files) {
			s.Fatalf("%s has %d files, want %d: %v", b.Name, stats.Files, len(s.files), err)
		}
		for name, want := range s.files {
			mustGet(s.T, s.ctx, b, s.space, name, want)
		}
	}
}

func (s *cards) neverParted() {
	s.Helper()
	if said := s.Said.Of("", "states have parted"); len(said) > 0 {
		s.Errorf("states have parted: %v", said)
	}
}

// Both sides have led one term, so no log reaches the count any more once the longer one is a branch.
func TestWhatABranchHasIsNotToldAsLost(t *testing.T) {
	withCards(t, "one term", func(s *cards) {
		s.c.Crash()
		s.b.Crash()
		putBack, err := s.b.CopyCard()
		allWell(s.T, err)
		s.a.Crash()
		s.on(s.a, s.b)
		s.write(s.Box(s.Named(shardAt(s.T, s.ctx, s.a, s.space).Leader)), 30, 2)
		time.Sleep(5 * time.Second)
		s.b.Crash()
		s.a.Stop()
		allWell(s.T, putBack())
		s.on(s.b, s.c)
		s.write(s.c, 2, 2)
		s.on(s.a)
		s.whole()
		if got := shardAt(s.T, s.ctx, s.b, s.space).Card; !got.Forgot || got.Nowhere {
			s.Errorf("%+v", got)
		}
	})
}

// part leaves a off with files that only it has, and the others on with some of their own.
func (s *cards) part(atA, atOthers int) {
	s.c.Stop()
	putBack := s.copyCard(s.b)
	s.write(s.a, atA, 2)
	s.a.Stop()
	putBack()
	s.on(s.b, s.c)
	s.write(s.c, atOthers, 2)
	time.Sleep(5 * time.Second)
}

// keepRaftFrom lets no message of raft reach a box.
func (s *cards) keepRaftFrom(b *raftnodetest.Box) {
	s.Mesh.SetFilter(func(_, to ident.BoxID, frame []byte) bool { return to != b.Key.BoxID() || !raftnode.HasRaft(frame) })
}

func TestChangingSidesOutlivesTrouble(t *testing.T) {
	for done, steps := 1, 1; done <= steps && (done < 3 || testtier.Long); done++ {
		withCards(t, fmt.Sprint("a power cut after step ", done), func(s *cards) {
			s.part(3, 3)
			s.keepRaftFrom(s.a)
			allWell(s.T, s.a.Start())
			var err error
			steps, err = s.a.Node.InterruptSides(s.ctx, s.space, s.c.Key.BoxID(), done)
			allWell(s.T, err)
			s.a.CutPower()
			s.Mesh.SetFilter(nil)
			s.on(s.a)
			s.whole()
		})
	}
	withCards(t, "a full disk", func(s *cards) {
		s.part(3, 3)
		allWell(s.T, s.a.Start())
		s.a.Disk.SetFull(true)
		time.Sleep(30 * time.Second)
		s.a.Disk.SetFull(false)
		s.whole()
	})
	withCards(t, "a lost log", func(s *cards) {
		s.part(3, 3)
		allWell(s.T, s.a.LoseLog())
		s.on(s.a)
		s.whole()
	})
}

// Whoever takes an entry out of its log cannot know whether a leader that has forgotten it had answered.
func TestAWriteThatRaftTakesBackIsOfferedAgain(t *testing.T) {
	withCards(t, "of another box", func(s *cards) {
		until(s.T, s.ctx, "leadership follows the writer to a", func() bool {
			s.write(s.a, 5, 2)
			time.Sleep(time.Second)
			return shardAt(s.T, s.ctx, s.a, s.space).Leads
		})
		s.b.Stop()
		putBack, err := s.b.CopyCard()
		allWell(s.T, err)
		s.on(s.b)
		s.Mesh.SetFilter(func(from, _ ident.BoxID, frame []byte) bool {
			return from != s.a.Key.BoxID() || !raftnode.HasRaft(frame)
		})
		go s.b.Put(s.ctx, s.space, "taken back", pattern(10)) // ends with the box
		time.Sleep(100 * time.Millisecond)                    // too short for an election, which b's old card would miss
		s.files["taken back"] = pattern(10)
		s.b.Crash()
		s.a.Crash()
		allWell(s.T, putBack())
		s.Mesh.SetFilter(nil)
		s.on(s.b)
		wait(s.T, s.ctx, "the others have a leader", func() (bool, error) { return s.Led(s.ctx, s.space, "b", "c") })
		s.on(s.a)
		s.whole()
		s.neverParted()
	})
}

// behindItsCount leaves b with less than c knows it had, and c with less than that, too.
func (s *cards) behindItsCount() {
	putBack := s.copyCard(s.b)
	s.keepRaftFrom(s.c)
	time.Sleep(25 * time.Second)
	s.write(s.a, 10, 2)
	_, err := s.a.NewSpaceOf(s.ctx, "more", 1)
	allWell(s.T, err)
	time.Sleep(5 * time.Second)
	s.a.Stop()
	putBack()
	s.Mesh.SetFilter(nil)
	s.on(s.b)
	if got := shardAt(s.T, s.ctx, s.b, s.space); !got.Card.Behind || got.Leader != "" {
		s.Fatalf("behind its count: %+v", got)
	}
}

func TestNobodyIsElectedBelowTheCount(t *testing.T) {
	withCards(t, "the third comes back", func(s *cards) {
		s.behindItsCount()
		s.write(s.b, 2, 1)
		s.on(s.a)
		s.whole()
		s.neverParted()
		if got := shardAt(s.T, s.ctx, s.b, s.space).Card; got != (raftnode.CardStatus{Forgot: true}) {
			s.Errorf("caught up: %+v", got)
		}
	})
	withCards(t, "the third comes back without its log", func(s *cards) {
		s.behindItsCount()
		allWell(s.T, s.a.LoseLog())
		s.on(s.a)
		s.whole()
		if got := shardAt(s.T, s.ctx, s.b, s.space).Card; got.Nowhere {
			s.Errorf("told as lost: %+v", got)
		}
	})
	withCards(t, "the third has burnt", func(s *cards) {
		s.behindItsCount()
		clear(s.files)
		s.write(s.b, 2, 1)
		allWell(s.T, s.c.TakeOver(s.ctx, s.a.Key.BoxID()), s.Home(s.ctx, "b"))
		s.whole()
		if got := shardAt(s.T, s.ctx, s.b, s.space).Card; !got.Nowhere {
			s.Errorf("the loss is not told: %+v", got)
		}
	})
}

func TestTheThirdGoesOnWhenOneBurntAndOneLostItsLog(t *testing.T) {
	withCards(t, "takeover", func(s *cards) {
		s.write(s.a, 5, 2)
		time.Sleep(5 * time.Second)
		s.b.CutPower()
		allWell(s.T, s.a.Burn(), s.b.LoseLog())
		s.on(s.b)
		allWell(s.T, s.c.TakeOver(s.ctx, s.a.Key.BoxID()), s.Home(s.ctx, "b"))
		s.whole()
		s.write(s.b, 1, 2)
	})
}

func TestAStateThatDiffersByItselfGivesWayToTheOthers(t *testing.T) {
	for _, leads := range []bool{false, true} {
		withCards(t, fmt.Sprint("leads: ", leads), func(s *cards) {
			s.write(s.a, 5, 2)
			if leads { // by an entry that it alone has
				s.b.Crash()
				s.c.Crash()
				s.write(s.a, 1, 1)
			}
			id := shardAt(s.T, s.ctx, s.a, s.space).Replica
			s.a.Stop()
			allWell(s.T, raftnode.Miscount(s.a.Dir(), s.space, id), s.a.Start())
			if leads {
				time.Sleep(10 * time.Second)
				allWell(s.T, s.b.Start(), s.c.Start())
			}
			s.whole()
			if at, all := s.Said.Of("a", "states have parted"), s.Said.Of("", "states have parted"); len(at) != 1 || len(all) != 1 {
				s.Errorf("parted: %v, want a alone", all)
			}
		})
	}
}

func TestBoxesAndSpacesOfAPartedSideComeHome(t *testing.T) {
	withCards(t, "both", func(s *cards) {
		s.c.Stop()
		putBack := s.copyCard(s.b)
		var err error
		s.space, err = s.a.NewSpace(s.ctx, "new")
		allWell(s.T, err)
		time.Sleep(20 * time.Second)
		s.write(s.a, 5, 2)
		d, err := s.Add(s.ctx, "d", "d house")
		allWell(s.T, err)
		time.Sleep(20 * time.Second)
		s.a.Crash()
		d.Crash()
		putBack()
		s.on(s.b, s.c)
		for range 3 { // their terms grow, so that they go on leading
			s.c.Crash()
			time.Sleep(10 * time.Second)
			s.on(s.c)
		}
		s.on(s.a, d)
		s.whole()
		allWell(s.T, s.c.Node.Directory(func(v circlestate.View) error {
			if !v.Roster().Active(d.Key.BoxID()) {
				s.Error("d is not in the circle")
			}
			return nil
		}))
	})
}

// Each side gives the third replica of a space to another box, and the space has gone on with the side that gives way.
func TestANumberThatBothSidesGaveOut(t *testing.T) {
	withCards(t, "third", func(s *cards) {
		var err error
		s.space, err = s.a.NewSpaceOf(s.ctx, "pair", 2)
		allWell(s.T, err)
		waitVoters(s.T, s.ctx, s.Circle, s.space, 2)
		s.write(s.a, 5, 2)
		holders, other := files{s.T, s.ctx, s.Circle, s.space}.byRole()
		old, late := s.Box(holders[1]), s.Box(other)
		late.Stop()
		putBack := s.copyCard(old)
		wantCopies(s.T, s.ctx, s.a, s.space, 3)
		time.Sleep(20 * time.Second)
		s.a.Crash()
		putBack()
		s.on(old, late)
		for range 3 { // their terms grow, so that they go on leading
			late.Crash()
			time.Sleep(10 * time.Second)
			s.on(late)
		}
		d, err := s.Add(s.ctx, "d", "d house")
		allWell(s.T, err)
		refuse(s.T, s.ctx, late, s.a.Account)
		time.Sleep(5 * time.Second)
		wantCopies(s.T, s.ctx, old, s.space, 3)
		time.Sleep(20 * time.Second)
		s.on(s.a)
		wait(s.T, s.ctx, "three copies", func() (bool, error) { return s.Holders(s.ctx, s.space, s.a.Name, old.Name, d.Name) })
		s.whole()
	})
}

func TestACardFromBeforeANewNumberFindsItsPlace(t *testing.T) {
	withCards(t, "lost log", func(s *cards) {
		putBack := s.copyCard(s.b)
		s.b.CutPower()
		allWell(s.T, s.b.LoseLog())
		s.on(s.b)
		s.write(s.a, 5, 2)
		s.whole()
		time.Sleep(5 * time.Second)
		putBack()
		s.on(s.b)
		s.whole()
	})
}

func TestACardOfTheOnlyVoterGivesWay(t *testing.T) {
	cfg := raftnodetest.Config{PromoteAfter: time.Minute}
	inCircleOf(t, cfg, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		s := &cards{t, c, ctx, c.Box("b"), c.Box("a"), nil, 0, map[string][]byte{}}
		allWell(t, c.Rise(ctx, 2))
		putBack := s.copyCard(s.b)
		waitVoters(t, ctx, c, ident.CircleShard, 2)
		s.space = newSpace(t, ctx, c, 2)
		s.write(s.a, 5, 2)
		time.Sleep(5 * time.Second)
		putBack()
		s.on(s.b)
		s.whole()
		if said := c.Said.Of(s.a.Name, "states have parted"); len(said) > 0 {
			t.Errorf("the newer side gave way: %v", said)
		}
	})
}
