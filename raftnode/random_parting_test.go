package raftnode_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/raftnodetest"
)

// TestRandomPartings has one or two of two to five houses part while people write and plugs are pulled, and go on as a
// circle of their own. Both sides decide again, each has what was there before and what its boxes took after, and what
// was written in between is on one side at least.
func TestRandomPartings(t *testing.T) {
	eachSeed(t, 4, func(t *testing.T, seed uint64) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		q := newQuarrel(t, ctx, seed)
		defer q.c.Close()
		defer q.tellHowItStands()
		stop := q.write(seed)
		defer stop()
		q.part()
		q.refound()
		for _, b := range q.going[1:] {
			q.follow(b)
		}
		q.shake()
		stop()
		q.check(q.staying)
		q.check(q.going)
		q.checkBetween()
	})
}

// quarrel is one run.
type quarrel struct {
	*testing.T
	ctx            context.Context
	c              *raftnodetest.Circle
	rng            *rand.Rand
	going, staying []*raftnodetest.Box
	spaces         []ident.ShardID // each has a copy on either side

	mu    sync.Mutex // guards what follows
	cut   bool       // the sides do not hear each other
	files []partedFile
}

// partedFile was answered with yes.
type partedFile struct {
	space ident.ShardID
	name  string
	at    *raftnodetest.Box // nil: all houses had it before anybody signed
	after bool              // it was begun when the sides had parted
}

func (f partedFile) data() []byte { return bytes.Repeat([]byte(f.name), 2_000) }

func newQuarrel(t *testing.T, ctx context.Context, seed uint64) *quarrel {
	q := &quarrel{T: t, ctx: ctx, rng: rand.New(rand.NewPCG(seed, 23))}
	q.c = raftnodetest.New(t, raftnodetest.Config{Seed: seed, KeepEntries: 16, CutEntries: 48, Logger: logger()})
	houses := 2 + int(seed%4)
	for _, name := range []string{"a", "b", "c", "d", "e"}[:houses] {
		_, err := q.c.Add(ctx, name, name+" house")
		allWell(t, err)
	}
	boxes := q.c.All()
	q.rng.Shuffle(houses, func(i, j int) { boxes[i], boxes[j] = boxes[j], boxes[i] })
	n := min(1+q.rng.IntN(2), houses-1)
	q.going, q.staying = boxes[:n], boxes[n:]
	waitVoters(t, ctx, q.c, ident.CircleShard, []int{2, 3, 3, 5}[houses-2])
	allWell(t, q.c.Rise(ctx, 2))
	for i, b := range []*raftnodetest.Box{q.going[n-1], q.staying[0]} {
		space, err := b.NewSpaceOf(ctx, fmt.Sprint("files", i), max(n, houses-n)+1)
		allWell(t, err)
		f := partedFile{space: space, name: "before"}
		mustPut(t, ctx, b, space, f.name, f.data())
		until(t, ctx, "complete", func() bool { ok, err := q.c.Complete(ctx, space); return ok && err == nil })
		q.spaces, q.files = append(q.spaces, space), append(q.files, f)
	}
	return q
}

// write has somebody put new files at each box, until stop is called.
func (q *quarrel) write(seed uint64) (stop func()) {
	ctx, end := context.WithCancel(q.ctx)
	var people sync.WaitGroup
	for i, b := range q.c.All() {
		rng := rand.New(rand.NewPCG(seed, uint64(i)))
		people.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				time.Sleep(time.Duration(rng.IntN(6_000)) * time.Millisecond)
				q.mu.Lock()
				f := partedFile{q.spaces[rng.IntN(len(q.spaces))], fmt.Sprint(b.Name, n), b, q.cut}
				q.mu.Unlock()
				life := b.Life()
				if out, _, err := b.Put(ctx, f.space, f.name, f.data()); err == nil && !out.Status.Refused() && life == b.Life() {
					q.mu.Lock()
					q.files = append(q.files, f)
					q.mu.Unlock()
				}
			}
		})
	}
	return func() { end(); people.Wait() }
}

// shake pulls a plug, perhaps, after a while.
func (q *quarrel) shake() {
	time.Sleep(time.Duration(q.rng.IntN(3_000)) * time.Millisecond)
	if all := q.c.All(); q.rng.IntN(3) > 0 {
		q.replug(all[q.rng.IntN(len(all))])
	}
}

func (q *quarrel) replug(b *raftnodetest.Box) {
	b.CutPower()
	time.Sleep(time.Duration(q.rng.IntN(2_000)) * time.Millisecond)
	allWell(q.T, b.Start())
}

// part has either side sign, and cuts the links as soon as one of those who stay knows.
func (q *quarrel) part() {
	signers := q.going
	if len(q.staying) > 1 && q.rng.IntN(2) == 0 {
		signers = q.staying[:2]
	}
	q.shake()
	until(q.T, q.ctx, "signed", func() bool { return q.parted() || signers[0].SignParting(q.ctx, q.going, signers) == nil })
	for end := time.Now().Add(3 * time.Minute); !q.parted(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			q.Fatal("they do not part")
		}
		if all := q.c.All(); q.rng.IntN(2_000) == 0 {
			q.replug(all[q.rng.IntN(len(all))])
		}
	}
	var ids []ident.BoxID
	for _, b := range q.going {
		ids = append(ids, b.Key.BoxID())
	}
	q.c.Mesh.Partition(ids)
	q.mu.Lock()
	q.cut = true
	q.mu.Unlock()
	q.shake()
}

func (q *quarrel) parted() bool {
	return slices.ContainsFunc(q.staying, func(b *raftnodetest.Box) bool { return b.Standing(q.going[0]).Status == roster.StatusParted })
}

// refound has the first of those who go begin, perhaps with a power cut on the way.
func (q *quarrel) refound() {
	first := q.going[0]
	old := first.CircleID()
	first.MayFail()
	for try := 0; first.CircleID() == old; try++ {
		ctx, end := context.WithTimeout(q.ctx, 30*time.Second)
		done := make(chan error, 1)
		go func() { done <- first.Refound(ctx, q.going[1:]...) }()
		if try == 0 && q.rng.IntN(2) == 0 {
			time.Sleep(time.Duration(q.rng.IntN(3)) * time.Millisecond)
			q.replug(first)
		}
		err := <-done
		if end(); try > 3 {
			q.Fatalf("no circle of its own: %v", err)
		}
	}
	q.shake()
}

func (q *quarrel) follow(b *raftnodetest.Box) {
	until(q.T, q.ctx, b.Name+" follows", func() bool { return b.MoveTo(q.ctx, q.going[0]) == nil })
	q.replug(b)
	if q.rng.IntN(2) == 0 {
		q.replug(b)
	}
	if got, want := b.CircleID(), q.going[0].CircleID(); got != want {
		q.Fatalf("%s is in circle %s, want %s", b.Name, got, want)
	}
}

// check wants a side to decide again, with all its houses, and to have its files at each of them.
func (q *quarrel) check(side []*raftnodetest.Box) {
	if q.going[0].CircleID() == q.staying[0].CircleID() {
		q.Fatal("both sides are one circle")
	}
	for _, b := range side {
		until(q.T, q.ctx, b.Name+" decides", func() bool {
			return b.Set(q.ctx, func(*circlestate.BoxSettings) {}) == nil
		})
		for _, space := range q.spaces {
			n := 0
			until(q.T, q.ctx, "a write at "+b.Name+" is decided", func() bool {
				n++
				out, kept, err := b.Put(q.ctx, space, fmt.Sprint("last ", b.Name, n), []byte("goes on"))
				return err == nil && out.Status == catalog.Done && out.Index > 0 && kept >= min(2, len(side))
			})
		}
		until(q.T, q.ctx, "a willing house has all", func() bool { ok, err := allIsAtWillingHouses(q.ctx, b); return ok && err == nil })
		for _, f := range q.files {
			if f.at == nil || f.after && slices.Contains(side, f.at) {
				mustGet(q.T, q.ctx, b, f.space, f.name, f.data())
			}
		}
	}
}

func (q *quarrel) checkBetween() {
	for _, f := range q.files {
		until(q.T, q.ctx, f.name+" on one side at least", func() bool {
			return slices.ContainsFunc([]*raftnodetest.Box{q.staying[0], q.going[0]}, func(b *raftnodetest.Box) bool {
				if _, err := b.Stat(q.ctx, f.space, f.name); errors.Is(err, catalog.ErrNotFound) {
					return false
				}
				ctx, end := context.WithTimeout(q.ctx, 5*time.Second)
				defer end()
				got, err := b.Get(ctx, f.space, f.name)
				return err == nil && bytes.Equal(got, f.data())
			})
		})
	}
	q.Logf("%d of %d houses went, %d files", len(q.going), len(q.c.All()), len(q.files))
}

// tellHowItStands logs, after a failure, who went and what each box knows of its shards.
func (q *quarrel) tellHowItStands() {
	if !q.Failed() {
		return
	}
	for _, b := range q.c.Up() {
		st, _ := b.Node.Status(q.ctx) // an empty one says that, too
		q.Logf("%s is %s; place among those who go: %d", b.Name, b.Key.BoxID().Short(), slices.Index(q.going, b))
		_ = b.Node.Directory(func(v circlestate.View) error {
			for _, sh := range st.Shards {
				p, _ := v.Placement(sh.Shard)
				q.Logf("  %+v\n  placed: %+v", sh, p)
			}
			return nil
		})
	}
}
