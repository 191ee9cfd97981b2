package raftnode_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/raftnodetest"
	"redhen/raftnode/storage/chunk"
)

// files is one space of a circle under test.
type files struct {
	*testing.T
	ctx   context.Context
	c     *raftnodetest.Circle
	space ident.ShardID
}

// withFiles runs fn with a space that the first boxes hold, so many of them.
func withFiles(t *testing.T, boxes string, copies int, fn func(files)) {
	inCircle(t, strings.Fields(boxes), func(t *testing.T, _ context.Context, c *raftnodetest.Circle) {
		ctx, end := context.WithTimeout(t.Context(), time.Hour)
		defer end()
		waitVoters(t, ctx, c, ident.CircleShard, len(c.All()))
		space, err := c.All()[0].NewSpaceOf(ctx, "files", copies)
		if err != nil {
			t.Fatal(err)
		}
		waitVoters(t, ctx, c, space, copies)
		fn(files{t, ctx, c, space})
	})
}

func (f files) at(box string) *raftnode.Space { return f.c.Box(box).Node.Space(f.space) }

func (f files) check(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

// rise updates all boxes and waits for the switch.
func (f files) rise() {
	f.Helper()
	f.check(f.c.Rise(f.ctx, 2))
	for _, b := range f.c.Up() {
		until(f.T, f.ctx, "the switch", func() bool { return f.level(b.Name) == 2 })
	}
}

func (f files) level(box string) uint64 {
	f.Helper()
	rules, err := f.at(box).Rules(f.ctx)
	f.check(err)
	return rules.Level
}

func (f files) put(box, path, text string) {
	f.Helper()
	mustPut(f.T, f.ctx, f.c.Box(box), f.space, path, []byte(text))
}

func (f files) write(box string, op catalog.Op) catalog.Status {
	f.Helper()
	out, _, err := f.at(box).Write(f.ctx, f.c.Box(box).Account, op, 0)
	f.check(err)
	return out.Status
}

// ifMatch is an edit of what a box sees now, under that condition.
func (f files) ifMatch(box, path, text string) catalog.Op {
	f.Helper()
	op, err := f.c.Box(box).PutOp(f.ctx, f.space, path, []byte(text))
	f.check(err)
	op.If.Match = &op.Base
	return op
}

func (f files) cutOff(box string) {
	f.c.Mesh.Partition([]ident.BoxID{f.c.Box(box).Key.BoxID()})
	time.Sleep(20 * time.Second)
}

func (f files) together() {
	f.Helper()
	f.c.Mesh.Heal()
	wait(f.T, f.ctx, "settled", func() (bool, error) { return f.c.Settled(f.ctx, f.space) })
	wait(f.T, f.ctx, "the same", func() (bool, error) { return f.c.Same(f.space) })
}

// wantTexts compares what the files at the top say, whatever they are called.
func (f files) wantTexts(box string, want ...string) {
	f.Helper()
	list, err := f.at(box).List(f.ctx, "", "", 100)
	f.check(err)
	var got []string
	for _, e := range list {
		b, err := f.c.Box(box).Get(f.ctx, f.space, e.Name)
		f.check(err)
		got = append(got, string(b))
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		f.Errorf("at %s: got %q, want %q", box, got, want)
	}
}

func (f files) removed(box string) []catalog.Removed {
	f.Helper()
	rows, err := f.at(box).Removed(f.ctx, "", 100)
	f.check(err)
	return rows
}

func TestASpaceSwitchesByItselfWhenTheLastBoxIsUpdated(t *testing.T) {
	withFiles(t, "a b c", 3, func(f files) {
		f.put("a", "Masse", "1")
		f.put("a", "Maße", "2")
		f.check(errors.Join(f.c.Box("a").Reads(f.ctx, 2), f.c.Box("b").Reads(f.ctx, 2)))
		f.put("a", "more", "3")
		time.Sleep(time.Minute)
		_, _, err := f.at("a").Write(f.ctx, "", catalog.Op{Kind: catalog.Tidy}, 0)
		if f.level("a") != 1 || !errors.Is(err, raftnode.ErrOldBox) {
			f.Errorf("with an old box: level %d, %v", f.level("a"), err)
		}
		f.rise()
		f.together()
		mustGet(f.T, f.ctx, f.c.Box("c"), f.space, "Maße (2)", []byte("2"))
		wait(f.T, f.ctx, "nothing is left to do", func() (bool, error) { return f.c.Asleep(f.ctx, f.space) })
		f.check(f.c.Box("b").Node.Directory(func(v circlestate.View) error {
			row, _ := v.Diary(2)[0].Numbered()
			if _, twice := v.Diary(2)[1].Numbered(); twice || row.Whose != f.c.Box("a").Account || !slices.Equal(row.Paths, []string{"Maße (2)"}) {
				return fmt.Errorf("the diary has %+v", v.Diary(2))
			}
			return nil
		}))
	})
}

func TestWhatABoxApartSaidYesToStaysInSight(t *testing.T) {
	for _, restart := range []bool{false, true} {
		withFiles(t, "a b c", 3, func(f files) {
			f.rise()
			f.put("c", "f", "first")
			f.cutOff("c")
			yes, no := f.ifMatch("c", "f", "yes"), f.ifMatch("c", "f", "no")
			if a, b := f.write("c", yes), f.write("c", no); a != catalog.Done || b != catalog.Precondition {
				f.Fatalf("got %v and %v", a, b)
			}
			f.put("a", "f", "rival")
			if restart {
				f.c.Box("c").CutPower()
				f.check(f.c.Box("c").Start())
			}
			f.together()
			f.wantTexts("a", "rival", "yes")
		})
	}
}

// The write reaches the leader and is refused there; its box hears nothing any more, and says yes.
func TestAPromiseMendsARefusalThatNobodyHeard(t *testing.T) {
	withFiles(t, "a b c", 3, func(f files) {
		f.rise()
		leader, deaf := leaderOf(f.T, f.ctx, f.c, f.space).Name, "c"
		if leader == deaf {
			deaf = "b"
		}
		f.put(deaf, "f", "first")
		f.check(f.at(leader).Barrier(f.ctx)) // the rival must replace "first", which may not be applied there yet
		op := f.ifMatch(deaf, "f", "yes")
		from, to := f.c.Box(leader).Key.BoxID(), f.c.Box(deaf).Key.BoxID()
		f.c.Mesh.SetLink(from, to, transport.Link{Latency: 20 * time.Second})
		f.put(leader, "f", "rival")
		if got := f.write(deaf, op); got != catalog.Done || len(f.removed(leader)) != 1 {
			f.Fatalf("got %v, and the leader has refused %d", got, len(f.removed(leader)))
		}
		f.c.Mesh.SetLink(from, to, transport.Link{})
		f.together()
		f.wantTexts(leader, "rival", "yes")
		if rows := f.removed(leader); len(rows) != 0 {
			f.Errorf("among the removed, too: %+v", rows)
		}
	})
}

func TestAJournalOfLevel1ComesAfterTheSwitch(t *testing.T) {
	withFiles(t, "a b c", 3, func(f files) {
		f.put("c", "f", "first")
		f.check(f.c.Box("c").Reads(f.ctx, 2))
		f.cutOff("c")
		f.write("c", f.ifMatch("c", "f", "yes"))
		f.c.Box("c").Stop()
		f.rise()
		f.put("a", "f", "rival")
		f.check(f.c.Box("c").Start())
		f.together()
		f.wantTexts("a", "rival", "yes")
	})
}

// Each of two houses goes on alone, and one rises. When it gives way, the other's space stays as an old box reads it.
func TestABranchOfLevel2ComesHomeToLevel1(t *testing.T) {
	withFiles(t, "a b", 2, func(f files) {
		a, b := f.c.Box("a"), f.c.Box("b")
		waitAllVote(f.T, f.ctx, f.c.All(), f.space)
		f.cutOff("a")
		f.check(errors.Join(a.TakeOver(f.ctx, b.Key.BoxID()), b.TakeOver(f.ctx, a.Key.BoxID())))
		f.check(a.Reads(f.ctx, 2))
		until(f.T, f.ctx, "the switch", func() bool { return f.level("a") == 2 })
		f.put("a", "ılık", "1")
		f.put("a", "ilik", "2")
		f.c.Mesh.Heal()
		until(f.T, f.ctx, "a gives way", func() bool { return f.c.MergeInto(f.ctx, "a") == nil })
		until(f.T, f.ctx, "the branch is home", func() bool { return len(branchesAt(f.T, a)) == 0 })
		f.put("a", "more", "3")
		f.together()
		f.wantTexts("b", "1", "2", "3")
		if got := f.level("b"); got != 1 {
			f.Errorf("the old box has a state of level %d", got)
		}
	})
}

func TestLocksAndTheRemovedOutliveWrongClocks(t *testing.T) {
	const year = 365 * 86400
	for _, wrong := range []int64{60 * year, -29 * year, 12 * 3600, -12 * 3600} {
		withFiles(t, "a b", 2, func(f files) {
			f.rise()
			f.put("a", "gone", "x")
			f.write("a", catalog.Op{Kind: catalog.Remove, Name: "gone"})
			lock := func(name string, off int64) {
				f.put("a", name, "x")
				end := time.Now().Add(2*time.Minute).UnixMilli() + 1000*off
				f.write("a", catalog.Op{Kind: catalog.SetLock, Name: name, Lock: &catalog.Lock{Token: name, Expires: end}})
			}
			want := func(locks int, status catalog.Status) {
				f.Helper()
				f.together()
				list, err := f.at("b").Locks(f.ctx)
				for _, name := range []string{"before", "meanwhile"} {
					if got := f.write("b", catalog.Op{Kind: catalog.SetProps, Name: name}); got != status || len(list) != locks || err != nil {
						f.Errorf("%d s wrong, %s: got %v and %d locks, want %v and %d; %v", wrong, name, got, len(list), status, locks, err)
					}
				}
			}
			lock("before", 0)
			f.c.Box("a").SetClock(wrong)
			lock("meanwhile", wrong)
			for i := range 40 { // a comes to lead, too
				f.put("a", "busy", fmt.Sprint(i))
			}
			want(2, catalog.Locked)
			f.c.Box("a").SetClock(0)
			time.Sleep(time.Minute)
			want(2, catalog.Locked)
			time.Sleep(61 * time.Second)
			want(0, catalog.Done)
			if len(f.removed("b")) != 1 {
				f.Errorf("%d s wrong: what was removed minutes ago is gone", wrong)
			}
		})
	}
}

// A box that is on for a moment every day, and at which nobody writes.
func TestThirtyDaysPassWithoutWrites(t *testing.T) {
	withFiles(t, "a", 1, func(f files) {
		f.rise()
		f.put("a", "gone", "x")
		f.write("a", catalog.Op{Kind: catalog.Remove, Name: "gone"})
		for day := int64(1); day <= 30; day++ {
			f.c.Box("a").Stop()
			f.c.Box("a").SetClock(day * 86400)
			f.check(f.c.Box("a").Start())
			time.Sleep(15 * time.Second)
			if kept := len(f.removed("a")) == 1; kept != (day < 30) {
				f.Fatalf("after %d days it is kept: %v", day, kept)
			}
		}
	})
}

// Box b holds no copy, and asks a.
func TestQuestionsAtBothLevels(t *testing.T) {
	withFiles(t, "a b", 1, func(f files) {
		f.write("a", mkdir("d"))
		f.write("a", mkdir("other"))
		for _, name := range []string{"1.jpg", "2.txt", "Straße.JPG"} {
			f.put("a", "d/"+name, "four")
		}
		if _, err := f.at("b").ListBack(f.ctx, "d", "", 1); !errors.Is(err, raftnode.ErrOldBox) {
			f.Errorf("an old box was asked what it does not know: %v", err)
		}
		f.check(f.c.Box("a").Reads(f.ctx, 2))
		time.Sleep(time.Second)
		for level := 1; level <= 2; level++ {
			for _, box := range []string{"a", "b"} {
				f.questions(box, level)
			}
			f.rise()
		}
	})
}

func (f files) questions(box string, level int) {
	s := f.at(box)
	last, err := s.ListBack(f.ctx, "d", "", 2)
	if err != nil || len(last) != 2 || last[1].Name != "2.txt" {
		f.Errorf("%s at level %d, from the end: %v, %v", box, level, last, err)
	}
	if found, more, err := s.Find(f.ctx, "", catalog.Query{Endings: []string{".jpg"}}, 5); len(found) != 2 || more || err != nil {
		f.Errorf("%s at level %d, photos: %v, %v, %v", box, level, found, more, err)
	}
	for name, taken := range map[string]bool{"Straße.JPG": true, "straße.jpg": true, "STRASSE.jpg": level == 2, "3": false} {
		if e, err := s.Named(f.ctx, "d", name); e != nil != taken || err != nil {
			f.Errorf("%s at level %d, %s: %v, %v", box, level, name, e, err)
		}
	}
	for _, text := range []string{"a longer one", "four"} {
		before, err := s.List(f.ctx, "", "", 2)
		f.put(box, "d/2.txt", text)
		after, err2 := s.List(f.ctx, "", "", 2)
		size, err3 := s.Size(f.ctx, "")
		f.check(errors.Join(err, err2, err3))
		if before[0].Digest == after[0].Digest || level == 2 && before[1].Digest != after[1].Digest || size != int64(8+len(text)) {
			f.Errorf("%s at level %d: %d bytes, %v became %v", box, level, size, before, after)
		}
	}
}

func TestAFolderOfLevel1ChangesWithWhatWaitsHere(t *testing.T) {
	withFiles(t, "a b", 2, func(f files) {
		digest := func(box string) catalog.Digest {
			e, err := f.at(box).Stat(f.ctx, "")
			f.check(err)
			return e.Digest
		}
		f.together()
		both := digest("a")
		if both != digest("b") || both == (catalog.Digest{}) {
			f.Errorf("one state: %v at a, %v at b", both, digest("b"))
		}
		f.cutOff("a")
		f.put("a", "f", "1")
		f.put("b", "f", "2")
		if a, b := digest("a"), digest("b"); a == both || b == both || a == b {
			f.Errorf("%v became %v and %v", both, a, b)
		}
	})
}

// c was off for days, has caught up, and is cut off.
func TestTheLaterRecordCountsAfterAPause(t *testing.T) {
	withFiles(t, "a b c", 3, func(f files) {
		record := func(box, text string) {
			op, err := f.c.Box(box).PutOp(f.ctx, f.space, "r", []byte(text))
			f.check(err)
			op.Record = true
			f.write(box, op)
		}
		f.rise()
		f.together()
		for _, b := range f.c.All() {
			b.Stop()
		}
		for _, day := range []int64{1, 2} {
			for _, n := range []string{"a", "b"} {
				f.c.Box(n).SetClock(day * 86400)
				f.check(f.c.Box(n).Start())
			}
			time.Sleep(30 * time.Second)
			record("a", "first")
			time.Sleep(30 * time.Second)
			if day == 1 {
				f.c.Box("a").Stop()
				f.c.Box("b").Stop()
			}
		}
		time.Sleep(3 * time.Minute)
		f.c.Box("c").SetClock(2 * 86400)
		f.check(f.c.Box("c").Start())
		f.together()
		f.cutOff("c")
		record("a", "earlier")
		time.Sleep(time.Minute)
		record("c", "later")
		f.together()
		f.wantTexts("a", "later")
	})
}

// Whether it hears of the switch before or after its write is refused.
func TestAPromiseOfABoxWithoutReplicaThatMissedTheSwitch(t *testing.T) {
	for i := range 12 {
		withFiles(t, "a b c", 1, func(f files) {
			f.put("c", "f", "first")
			f.check(f.c.Box("c").Reads(f.ctx, 2))
			op := f.ifMatch("c", "f", "yes")
			f.cutOff("c")
			if got := f.write("c", op); got != catalog.Done {
				f.Fatal(got)
			}
			f.check(errors.Join(f.c.Box("a").Reads(f.ctx, 2), f.c.Box("b").Reads(f.ctx, 2)))
			until(f.T, f.ctx, "the switch", func() bool { return f.level("a") == 2 })
			f.put("a", "f", "rival")
			time.Sleep(time.Duration(i) * 1700 * time.Millisecond)
			f.together()
			f.wantTexts("a", "rival", "yes")
		})
	}
}

// A journal forgets lazily. What it had must not come back after a power cut once its bytes have been cleared away.
func TestNoWriteComesBackWithoutItsBytes(t *testing.T) {
	withFiles(t, "a b", 2, func(f files) {
		a := f.c.Box("a")
		a.SetRoom(1 << 30)
		f.rise()
		for n := range 6 { // a cut leaves any part of what was not synced
			f.cutOff("a")
			f.put("a", "junk", textOf(n, true))
			f.together()
			f.write("a", catalog.Op{Kind: catalog.Remove, Name: "junk"})
			f.write("a", catalog.Op{Kind: catalog.Purge, Purge: []catalog.Mark{f.removed("a")[0].Mark()}})
			until(f.T, f.ctx, "it is cleared", func() bool { return a.Chunks.SizeOf(chunk.Sum([]byte(textOf(n, true)))) == 0 })
			a.CutPower()
			f.cutOff("a")
			f.check(a.Start())
			if got := shardAt(f.T, f.ctx, a, f.space).Pending; got > 0 {
				f.Fatalf("%d writes have come back", got)
			}
		}
	})
}

// A space counts a box that was given up for a while longer. An old one would stop at what is written meanwhile.
func TestABoxThatIsOutIsSentNothingMore(t *testing.T) {
	withFiles(t, "a b c", 3, func(f files) {
		for range 5 { // so that a leads
			f.put("a", "before", "x")
		}
		f.check(errors.Join(f.c.Box("a").Reads(f.ctx, 2), f.c.Box("b").Reads(f.ctx, 2)))
		f.together()
		before, _, err := f.c.Box("c").Node.StateHash(f.space)
		f.check(errors.Join(err, f.c.Gone(f.ctx, "c", "")))
		time.Sleep(time.Millisecond)
		f.put("a", "after", "x")
		time.Sleep(10 * time.Millisecond)
		if after, _, err := f.c.Box("c").Node.StateHash(f.space); after != before {
			f.Errorf("it went from entry %d to %d, %v", before, after, err)
		}
	})
}
