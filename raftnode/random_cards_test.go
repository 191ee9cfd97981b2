package raftnode_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/raftnodetest"
)

// TestRandomCards puts old copies of cards back while people write, and while those who
// know better are away. Nothing that was kept in two houses is lost, and all states end alike.
func TestRandomCards(t *testing.T) {
	eachSeed(t, 13, func(t *testing.T, seed uint64) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		w := newWorld(t, ctx, seed, rand.NewPCG(seed, 11))
		defer w.end()
		w.cards = true
		w.setUp()
		w.eventually("every replica at level 2", w.allSwitch)
		w.comeIn(seed, 3, 40, time.Second)
		for range 1 + w.rng.IntN(2) {
			w.oldCard()
		}
		w.goHome()
		w.check()
		t.Logf("%d times states had parted", len(w.c.Said.Of("", "states have parted")))
	})
}

// oldCard is one episode, which ends in peace.
func (w *world) oldCard() {
	boxes := w.standing()
	w.rng.Shuffle(len(boxes), func(i, j int) { boxes[i], boxes[j] = boxes[j], boxes[i] })
	old, late, knowing := boxes[0], boxes[1:1+len(boxes)/2], boxes[1+len(boxes)/2:]
	counted := w.rng.IntN(3) == 0 // those who are late have heard of more than the copy has
	if !counted {
		w.away(late)
	}
	w.down(old)
	putBack, err := old.CopyCard()
	if err != nil {
		w.Fatal(err)
	}
	w.start(old)
	if counted {
		time.Sleep(w.upTo(15 * time.Second))
		w.away(late)
	}
	time.Sleep(5*time.Second + w.upTo(20*time.Second))
	if w.rng.IntN(5) > 0 {
		w.away(knowing)
	}
	w.diskLoses(old)
	w.down(old)
	if err := putBack(); err != nil {
		w.Fatal(err)
	}
	w.together(append(slices.Clone(late), old))
	time.Sleep(w.upTo(30 * time.Second))
	w.healAll()
	for range w.rng.IntN(3) {
		time.Sleep(w.upTo(5 * time.Second))
		w.oneOf2(faultsTogether, w.anyOne(), w.anyOne())
	}
	w.healAll()
	for _, shard := range []ident.ShardID{ident.CircleShard, w.space} {
		w.eventually("complete after an old card", func() (bool, error) { return w.c.Complete(w.ctx, shard) })
		if _, err := w.c.Same(shard); err != nil {
			w.Errorf("shard %s is said to be complete: %v", shard, err)
		}
	}
	w.eventually("every branch at home", func() (bool, error) { return !anyBranch(w.c), nil })
	w.peace("the old card")
}

// away has boxes go off, or lose their lines.
func (w *world) away(boxes []*raftnodetest.Box) {
	for _, b := range boxes {
		if w.rng.IntN(3) > 0 {
			w.down(b)
			continue
		}
		for _, o := range w.standing() {
			cutBothWays(w, b, o)
		}
	}
}

// together has boxes run and reach each other.
func (w *world) together(boxes []*raftnodetest.Box) {
	for _, b := range boxes {
		w.start(b)
		for _, o := range boxes {
			w.c.Mesh.Mend(b.Key.BoxID(), o.Key.BoxID())
		}
	}
}
