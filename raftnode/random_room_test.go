package raftnode_test

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/raftnodetest"
)

// TestRandomRoom is the story of TestRandomCircles in which, between the other faults, keepers give less room and
// more, to all or to one person, and disks fill up. No box takes what it may not; all other promises hold.
func TestRandomRoom(t *testing.T) {
	eachSeed(t, 4, func(t *testing.T, seed uint64) {
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Minute)
		defer cancel()
		w := newWorld(t, ctx, seed, rand.NewPCG(seed, 23))
		defer w.end()
		w.setUp()
		w.comeIn(seed, 2, 2, 10*time.Second)
		w.people.Go(func() { w.savesLarge(rand.New(rand.NewPCG(seed, 24))) })
		for range 6 {
			w.oneOf2(faultsOfRoom, w.anyOne(), nil)
			w.holds()
			w.oneOf2(faultsOfMany, w.anyOne(), w.anyOne())
			time.Sleep(w.upTo(5 * time.Second))
			w.healAll()
		}
		w.goHome()
		w.roomForAll()
		w.check()
	})
}

var faultsOfRoom = []fault{(*world).givesLess, (*world).givesLess, (*world).boundsPerson, (*world).givesAll, (*world).diskFills}

// savesLarge is somebody whose files all have chunks.
func (w *world) savesLarge(rng *rand.Rand) {
	for n := 1_000_000; ; n++ {
		select {
		case <-w.stop:
			return
		case <-time.After(time.Duration(rng.IntN(3000)) * time.Millisecond):
		}
		ctx, end := context.WithTimeout(w.ctx, 40*time.Second)
		w.put(ctx, w.oneOf(rng), "k1", n, true, true)
		end()
	}
}

// decides has a keeper change the settings of a box, and reports whether the box knows of it.
func (w *world) decides(b *raftnodetest.Box, change func(*circlestate.BoxSettings)) bool {
	defer w.ownSettings()()
	ctx, end := context.WithTimeout(w.ctx, 15*time.Second)
	defer end()
	return b.Set(ctx, change) == nil
}

// near draws a bound somewhere about what a box has.
func (w *world) near(b *raftnodetest.Box) int64 {
	_, has := b.Chunks.Usage()
	return 1 + has/2 + w.rng.Int64N(has+100_000)
}

func (w *world) givesLess(b, _ *raftnodetest.Box) {
	given := w.near(b)
	if w.decides(b, func(s *circlestate.BoxSettings) { s.Given, s.GivenHolds = given, true }) && b != w.c.All()[0] {
		w.staysWithin(b, given)
	}
}

func (w *world) boundsPerson(b, _ *raftnodetest.Box) {
	room := map[ident.AccountID]int64{w.c.All()[0].Account: w.near(b)}
	w.decides(b, func(s *circlestate.BoxSettings) { s.Room = room })
	time.Sleep(w.upTo(20 * time.Second))
}

func (w *world) givesAll(b, _ *raftnodetest.Box) {
	b.SetRoom(1 << 30)
	w.decides(b, func(s *circlestate.BoxSettings) { s.Given, s.GivenHolds, s.Room = 0, false, nil })
}

func (w *world) diskFills(b, _ *raftnodetest.Box) {
	b.SetRoom(w.rng.Int64N(100_000))
	time.Sleep(w.upTo(20 * time.Second))
}

// staysWithin guards that a box whose keeper has nothing there grows no further than it may.
func (w *world) staysWithin(b *raftnodetest.Box, given int64) {
	time.Sleep(time.Second) // what was let in before
	_, had := b.Chunks.Usage()
	for range 15 {
		time.Sleep(time.Second)
		_, has := b.Chunks.Usage()
		if has > max(had, given) {
			w.Errorf("%s is given %d bytes, had %d and has %d", b.Name, given, had, has)
			return
		}
		had = has
	}
}

func (w *world) roomForAll() {
	for _, b := range w.standing() {
		b.SetRoom(1 << 30)
		w.eventually("room at "+b.Name, func() (bool, error) {
			return w.decides(b, func(s *circlestate.BoxSettings) { s.Given, s.GivenHolds, s.Room = 0, false, nil }), nil
		})
	}
}
