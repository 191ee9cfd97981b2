package raftnode_test

import (
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/raftnodetest"
)

// TestRandomRot lets somebody write at the only box of a circle, while one of its files after the other goes
// bad: when it runs, or is off in any way. After each the states are the very ones of before, and every file is read.
func TestRandomRot(t *testing.T) { eachSeed(t, 50, runRot) }

// rotStory is one random run.
type rotStory struct {
	*rotting
	rng *rand.Rand
	old map[string][]byte // what each state file had earlier
}

func runRot(t *testing.T, seed uint64) {
	cfg, rng := cutSoon, rand.New(rand.NewPCG(seed, 2))
	cfg.Seed, cfg.Logger, cfg.CutEntries = seed, logger(), 4+rng.Uint64N(8)
	c := raftnodetest.New(t, cfg)
	defer c.Close()
	s := &rotStory{&rotting{T: t, ctx: t.Context(), c: c, files: map[string][]byte{}}, rng, map[string][]byte{}}
	var err error
	s.a, err = c.Add(s.ctx, "a", "a house")
	s.must(err)
	s.space = newSpace(t, s.ctx, c, 1)
	s.work(1)
	for _, path := range []string{s.state(ident.CircleShard), s.state(s.space)} {
		s.old[path] = s.read(path)
	}
	rises := rng.IntN(12)
	for round := range 8 {
		if round == rises {
			s.must(c.Rise(s.ctx, 2))
		}
		s.act()
		want := s.hashes()
		s.rot()
		s.wantWhole(want)
	}
}

func (s *rotStory) pick(names []string) string { return names[s.rng.IntN(len(names))] }

// act leaves changes in the second copy, in the state file alone, and in the log alone.
func (s *rotStory) act() {
	s.work(s.rng.IntN(8))
	s.work(1 + s.rng.IntN(4))
	switch name := s.pick(slices.Sorted(maps.Keys(s.files))); s.rng.IntN(3) {
	case 0:
		s.put(name, pattern(s.rng.IntN(40_000)))
	case 1:
		_, _, err := s.a.Remove(s.ctx, s.space, name)
		s.must(err)
		delete(s.files, name)
	}
}

func (s *rotStory) rot() {
	state := s.pick(slices.Sorted(maps.Keys(s.old)))
	path := state + s.pick([]string{"", "", statedir.DotSecond})
	harms := s.harms(path, s.old[state])
	harms["a byte"] = func() { s.flipByte(path) }
	harm, when := s.pick(append(s.harmNames(), "a byte", "a byte", "a byte")), s.pick([]string{"runs", "runs", "stop", "crash", "cut", "log"})
	s.c.Said.Forget()
	defer func() {
		if s.Failed() {
			s.Log(when, harm, path)
		}
	}()
	switch when {
	case "runs":
		harms[harm]()
		s.scrub()
		if path != state { // the second copy must be good again at once
			s.harms(state, nil)["emptied"]()
			s.scrub()
		}
		return
	case "log":
		s.a.Stop()
		s.must(errors.Join(s.a.LoseLog(), s.a.Start()))
	default:
		map[string]func(){"stop": s.a.Stop, "crash": s.a.Crash, "cut": s.a.CutPower}[when]()
		harms[harm]()
		s.must(s.a.Start())
	}
	time.Sleep(2 * time.Second)
}

// flipByte changes one byte; most of a file is zeros, which it passes over.
func (s *rotStory) flipByte(path string) {
	s.change(path, func(b []byte) []byte {
		at := s.rng.IntN(len(b))
		for b[at] == 0 {
			at = s.rng.IntN(len(b))
		}
		b[at] ^= byte(1 + s.rng.IntN(255))
		return b
	})
}
