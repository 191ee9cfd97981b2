package raftnode_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/raftnodetest"
)

// syncDir is the folder that laptops keep in step. Nobody removes or moves anything there.
const syncDir = "sync"

// laptop is a program that syncs both ways, with the door in front of it: it deletes its own copy of what a list lacks.
type laptop struct {
	name  string
	has   map[string]bool // files that it knows to be in the folder
	marks []raftnode.Mark
	syncs
}

// syncs counts what became of the lists that laptops asked for.
type syncs struct{ together, alone, refused, anew int }

func (s *syncs) add(o syncs) {
	*s = syncs{s.together + o.together, s.alone + o.alone, s.refused + o.refused, s.anew + o.anew}
}

// eachSeedWithLaptops is eachSeed for a story with laptops. A door that answers nobody deletes nothing: so it
// guards that lone houses did answer.
func eachSeedWithLaptops(t *testing.T, run func(*testing.T, uint64) *world) {
	var all syncs
	seeds := 0
	eachSeed(t, 50, func(t *testing.T, seed uint64) {
		all.add(run(t, seed).syncs())
		seeds++
	})
	t.Logf("lists of laptops, at boxes, %+v", all)
	if seeds >= 10 && (all.alone < seeds || all.anew > all.together/2) {
		t.Errorf("lists of laptops in %d stories: %+v; want more from lone houses, or fewer that begin anew", seeds, all)
	}
}

// openLaptops has two laptops sync until people go home. One mostly stays at its box, the other wanders.
func (w *world) openLaptops(seed uint64) {
	if _, _, err := w.standing()[0].Mkdir(w.ctx, w.space, syncDir); err != nil {
		w.Fatal(err)
	}
	for i, stays := range []int{12, 2} {
		l, rng := &laptop{name: fmt.Sprint("laptop", i), has: map[string]bool{}}, rand.New(rand.NewPCG(seed, 200+uint64(i)))
		w.laptops = append(w.laptops, l)
		w.people.Go(func() {
			for n, at := 0, w.oneOf(rng); ; n++ {
				select {
				case <-w.stop:
					return
				case <-time.After(time.Duration(rng.IntN(4000)) * time.Millisecond):
				}
				if rng.IntN(4) == 0 {
					w.syncUp(l, at, fmt.Sprintf("%s-%d", l.name, n))
				} else {
					w.syncDown(l, at)
				}
				if rng.IntN(stays) == 0 || !slices.Contains(w.standing(), at) {
					at = w.oneOf(rng)
				}
			}
		})
	}
}

// request is one request of a laptop at a box. Its answer counts if serve gives one, and the box has lived through it.
// serve also says whether the laptop's marks begin anew.
func (w *world) request(l *laptop, b *raftnodetest.Box, barrier bool, serve func(context.Context, verdicts) (answered, anew bool)) bool {
	ctx, end := context.WithTimeout(w.ctx, 40*time.Second)
	defer end()
	life := b.Life()
	n, err := b.Running()
	if err != nil {
		return false
	}
	s, v := n.Space(w.space), verdicts{}
	if v.Space = s; barrier && !s.Apart() {
		soon, end := context.WithTimeout(ctx, 4*time.Second)
		v.together = s.Barrier(soon) == nil
		end()
	}
	for _, m := range l.marks {
		if err := s.Has(ctx, m); err != nil {
			v.lacked, v.lost = append(v.lacked, m), v.lost || errors.Is(err, raftnode.ErrMarkLost)
		}
	}
	answered, anew := serve(ctx, v)
	shown, err := s.Shown(ctx)
	if !answered || err != nil || b.Life() != life || life%2 == 0 {
		return false
	}
	if shown, err = raftnode.ParseMark(shown.String()); err != nil {
		w.Errorf("a mark of %s: %v", b.Name, err)
	}
	if l.marks = v.lacked; anew {
		l.marks = nil
	}
	if !slices.Contains(l.marks, shown) {
		l.marks = append(l.marks, shown)
	}
	return true
}

// verdicts is what a door has found out before it serves a request.
type verdicts struct {
	*raftnode.Space
	together bool // it has passed a barrier
	lacked   []raftnode.Mark
	lost     bool // one of those is
}

func (w *world) syncUp(l *laptop, b *raftnodetest.Box, name string) {
	if w.request(l, b, false, func(ctx context.Context, _ verdicts) (bool, bool) {
		out, _, err := b.Put(ctx, w.space, syncDir+"/"+name, []byte(name))
		return err == nil && out.Status == catalog.Done, false
	}) {
		l.has[name] = true
	}
}

// syncDown asks for the list, and reports whether it came.
func (w *world) syncDown(l *laptop, b *raftnodetest.Box) bool {
	var door verdicts
	listed := map[string]bool{}
	answered := w.request(l, b, true, func(ctx context.Context, v verdicts) (bool, bool) {
		door = v
		anew := v.together && v.lost
		if !anew && (len(v.lacked) > 0 || !v.together && len(l.marks) == 0) {
			return false, false
		}
		list, err := v.List(ctx, syncDir, "", 1000)
		for _, e := range list {
			listed[e.Name] = true
		}
		return err == nil || errors.Is(err, catalog.ErrNotFound), anew
	})
	switch {
	case !answered:
		l.refused++
		return false
	case door.lost: // what is missing it would send again
		l.anew++
	case door.together:
		l.together++
	default:
		l.alone++
	}
	if maps.DeleteFunc(l.has, func(name string, _ bool) bool { return listed[name] }); len(l.has) > 0 && !door.lost {
		w.Errorf("%s deletes %v, which nobody removed, by a list of %s (behind a barrier: %v)", l.name, slices.Sorted(maps.Keys(l.has)), b.Name, door.together)
	}
	l.has = listed
	return true
}

// laptopsGoOn guards that no laptop is stuck when all has healed.
func (w *world) laptopsGoOn() {
	for _, l := range w.laptops {
		for _, b := range w.standing() {
			w.eventually(l.name+" gets a list at "+b.Name, func() (bool, error) { return w.syncDown(l, b), nil })
		}
	}
}

func (w *world) syncs() (all syncs) {
	for _, l := range w.laptops {
		all.add(l.syncs)
	}
	return all
}
