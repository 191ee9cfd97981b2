package raftnode_test

import (
	"bytes"
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/maintenance/quota"
	"redhen/raftnode/raftnodetest"
	"redhen/raftnode/storage/chunk"
)

// inKept is a circle whose disks keep a tenth for their keepers, with a space of a's at its first three boxes.
func inKept(t *testing.T, boxes string, level uint64, fn func(w tight)) {
	names := strings.Fields(boxes)
	first := names[:min(3, len(names))]
	inCircleOf(t, raftnodetest.Config{KeepersPart: 10}, first, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		w := tight{t, ctx, c, c.Box("a"), newSpace(t, ctx, c, len(first))}
		for _, name := range names[len(first):] {
			_, err := c.Add(ctx, name, name+" house")
			w.must(err)
		}
		if time.Sleep(3 * time.Second); level > 1 {
			w.must(c.Rise(ctx, level))
		}
		fn(w)
	})
}

func (w tight) set(box string, change func(*circlestate.BoxSettings)) {
	w.Helper()
	w.must(w.c.Box(box).Set(w.ctx, change))
	time.Sleep(3 * time.Second)
}

func (w tight) gives(box string, bytes int64, confirmed bool) {
	w.Helper()
	w.set(box, func(s *circlestate.BoxSettings) { s.Given, s.GivenHolds = bytes, confirmed })
}

// adds has a's keeper save files of one unit at a box.
func (w tight) adds(box string, from, to int) {
	w.Helper()
	for i := from; i < to; i++ {
		mustPut(w.T, w.ctx, w.c.Box(box), w.files, strconv.Itoa(i), noise(byte(i), unit))
	}
	time.Sleep(2 * time.Second)
}

func (w tight) has(box string, units int) {
	w.Helper()
	if n, _ := w.c.Box(box).Chunks.Usage(); n != units {
		w.Errorf("%s has %d chunks, want %d", box, n, units)
	}
}

func (w tight) heldBy(boxes string) {
	w.Helper()
	time.Sleep(30 * time.Second)
	if ok, err := w.c.Holders(w.ctx, w.files, strings.Fields(boxes)...); !ok {
		w.Errorf("the space is not at %s alone: %v", boxes, err)
	}
}

func TestWhatIsGivenHoldsOnEveryWayIn(t *testing.T) {
	for _, level := range []uint64{1, 2} {
		inKept(t, "a b c", level, func(w tight) {
			c := w.c.Box("c")
			w.gives("c", 2*unit, level > 1)
			w.adds("a", 0, 4) // pushed, then fetched
			w.adds("c", 4, 6) // passed on
			mustGet(w.T, w.ctx, c, w.files, "3", noise(3, unit))
			c.Stop()
			w.must(c.Start())
			time.Sleep(20 * time.Second)
			w.has("c", 2)
			w.has("b", 6)
			own, err := c.NewSpace(w.ctx, "own")
			w.must(err)
			waitVoters(w.T, w.ctx, w.c, own, 3)
			mustPut(w.T, w.ctx, c, own, "here", noise(20, unit))
			mustPut(w.T, w.ctx, w.a, own, "there", noise(21, unit))
			time.Sleep(10 * time.Second)
			w.has("c", 4)
			w.gives("c", 0, false)
			time.Sleep(10 * time.Second)
			w.has("c", 8)
		})
	}
}

// Of two houses each is needed: the keeper's own bytes must get in before they have a name.
func TestTheKeeperEatsFirst(t *testing.T) {
	inKept(t, "a b", 2, func(w tight) {
		b := w.c.Box("b")
		own, err := b.NewSpace(w.ctx, "own")
		w.must(err)
		waitVoters(w.T, w.ctx, w.c, own, 2)
		const large = chunk.Size / 2
		b.SetRoom(21 * large)
		for i := range 19 {
			if kept, err := w.writes(strconv.Itoa(i), noise(byte(i), large), 0); err != nil || (kept == 2) != (i < 18) {
				w.Fatalf("file %d of a friend: kept in %d houses, %v", i, kept, err)
			}
		}
		if _, err := b.PutOp(w.ctx, w.files, "more", noise(50, large)); !errors.Is(err, quota.ErrKeepersPart) {
			w.Errorf("the friend, at the full house: %v", err)
		}
		for i, at := range w.c.All() {
			if kept := mustPut(w.T, w.ctx, at, own, at.Name, noise(byte(60+i), large)); kept != 2 {
				w.Errorf("the keeper, at %s: kept in %d houses", at.Name, kept)
			}
		}
	})
}

func TestACopyMovesToAHouseWithRoom(t *testing.T) {
	inKept(t, "a b c d", 2, func(w tight) {
		w.adds("a", 0, 4)
		w.gives("c", 2*unit, false)
		w.adds("a", 4, 5)
		w.heldBy("a b c")
		w.has("c", 5)
		if st, err := w.c.Box("c").Node.Status(w.ctx); err != nil || !st.Room.Unconfirmed {
			w.Errorf("a figure from before: %+v, %v", st.Room, err)
		}
		w.gives("c", 2*unit, true)
		w.heldBy("a b d")
		w.has("c", 0)
		w.has("d", 5)
		w.gives("b", 2*unit, true)
		w.heldBy("a b d")
		w.has("b", 5)
		w.gives("c", 0, false)
		w.heldBy("a c d")
		w.c.Box("d").SetRoom(0)
		w.gives("b", 0, false)
		w.heldBy("a b c")
	})
}

func TestWhatWasGivenUpGoesOnlyOnTheWordOfTwo(t *testing.T) {
	inKept(t, "a b c", 2, func(w tight) {
		w.adds("a", 0, 2)
		copies := func(n int) {
			var put circlestate.PutSpace
			w.must(w.a.Node.Directory(func(v circlestate.View) error {
				put.Space, _ = v.Space(w.files)
				return nil
			}))
			put.If, put.Space.Copies = put.Space.Version, n
			_, err := w.a.Node.Command(w.ctx, circlestate.Command{PutSpace: &put})
			w.must(err)
		}
		copies(1)
		w.heldBy("a")
		var both sync.WaitGroup
		for _, box := range []string{"b", "c"} {
			both.Go(func() { w.gives(box, 1, true) })
		}
		both.Wait()
		time.Sleep(10 * time.Second)
		w.has("b", 2)
		w.has("c", 2)

		w.gives("b", 0, false)
		copies(2)
		w.heldBy("a b")
		w.gives("c", 3, true)
		w.has("c", 0)
	})
}

func TestAPersonPastTheirRoom(t *testing.T) {
	inKept(t, "a b c", 2, func(w tight) {
		album, err := w.a.NewSpace(w.ctx, "album")
		w.must(err)
		waitVoters(w.T, w.ctx, w.c, album, 3)
		for box, units := range map[string]int64{"b": 3, "c": 1} {
			w.set(box, func(s *circlestate.BoxSettings) { s.Room = map[ident.AccountID]int64{w.a.Account: units * unit} })
		}
		w.adds("b", 0, 2)
		mustPut(w.T, w.ctx, w.a, album, "again", noise(0, unit))
		time.Sleep(3 * time.Second)
		w.has("c", 1)
		if a := w.a.Node.Allowances()[w.a.Account]; a.Takes != 2*unit || a.May != 3*unit || len(a.Keepers) != 2 {
			w.Errorf("%+v", a)
		}
		s := w.c.Box("b").Node.Space(album)
		if free := s.Free(w.ctx); free != unit {
			w.Errorf("%d bytes are free", free)
		}
		past := func(what string, err error) {
			if e, ok := errors.AsType[*raftnode.PastRoomError](err); !ok || e.Own || e.May != 3*unit {
				w.Errorf("%s: %v", what, err)
			}
		}
		past("announced", s.Fits(w.ctx, "", unit+1))
		_, err = s.Upload(w.ctx, bytes.NewReader(noise(7, unit+1)))
		past("of unknown length", err)
		c, err := s.Upload(w.ctx, bytes.NewReader(noise(8, unit)))
		w.must(err)
		_, err = s.Upload(w.ctx, strings.NewReader("small"))
		past("beside one that fits", err)
		_, _, err = s.Write(w.ctx, "", catalog.Op{Kind: catalog.Put, Name: "guest", Content: &c}, 2)
		w.must(err)
		_, _, err = s.Write(w.ctx, w.c.Box("b").Account, catalog.Op{Kind: catalog.Put, Name: "member", Content: &c}, 2)
		past("without an upload", err)
		if kept, err := w.writes("at home", noise(9, unit), unit); kept != 1 || err != nil {
			w.Errorf("at their own box: kept in %d houses, %v", kept, err)
		}
	})
}

func TestNoRemovedFileGoesForAnotherPersonsRoom(t *testing.T) {
	inKept(t, "a b", 2, func(w tight) {
		b := w.c.Box("b")
		album, err := b.NewSpace(w.ctx, "album")
		w.must(err)
		waitVoters(w.T, w.ctx, w.c, album, 2)
		w.removes("old", noise(1, unit))
		w.gives("a", 1, true)
		if _, err := w.a.Node.Space(album).UploadFor(w.ctx, w.a.Account, bytes.NewReader(noise(2, unit)), unit); !errors.Is(err, quota.ErrGiven) {
			w.Errorf("the keeper adds to a friend's album: %v", err)
		}
		w.left("old")
	})
}
