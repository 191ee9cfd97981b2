package raftnode_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/raftnodetest"
)

// farOff draws by how many seconds a clock is wrong that shows 1970, or a year that is long past or far ahead.
func farOff(rng *rand.Rand) int64 {
	const year = 365 * 86400
	return []int64{1 - time.Now().Unix(), -3 * year, year, 40 * year}[rng.IntN(4)]
}

// TestRandomClocks has the clocks of one to three boxes go far wrong, from the first write on or for a while, also over
// restarts. Locks last their time and then end; what was removed or replaced stays its 30 days and then goes.
func TestRandomClocks(t *testing.T) {
	eachSeed(t, 13, func(t *testing.T, seed uint64) {
		s := newClockStory(t, seed)
		defer s.c.Close()
		for i := range 14 {
			s.fault()
			s.use(fmt.Sprint("f", i))
			time.Sleep(time.Duration(s.rng.IntN(40)) * time.Second)
			s.checkLocks()
			s.checkKept(len(s.locks))
		}
		s.restartOn(0)
		time.Sleep(lockFor)
		s.checkLocks()
		for day := int64(1); day <= 31; day++ {
			if s.restartOn(day); day == 29 {
				s.checkKept(len(s.locks))
			}
		}
		s.checkKept(0)
	})
}

const lockFor = 2 * time.Minute

type clockStory struct {
	files
	rng   *rand.Rand
	off   map[string]int64 // by box
	locks map[string]*lockSpan
}

// lockSpan is between which true times a lock has to end.
type lockSpan struct{ from, to time.Time }

func newClockStory(t *testing.T, seed uint64) *clockStory {
	c := raftnodetest.New(t, raftnodetest.Config{Seed: seed, Logger: logger()})
	s := &clockStory{files{T: t, ctx: t.Context(), c: c}, rand.New(rand.NewPCG(seed, 5)), map[string]int64{}, map[string]*lockSpan{}}
	for _, name := range []string{"a", "b", "c"}[:1+seed%3] {
		b, err := c.Add(s.ctx, name, name+" house")
		s.check(err)
		s.wind(b)
	}
	var err error
	s.space, err = c.All()[0].NewSpace(s.ctx, "files")
	s.check(err)
	waitVoters(t, s.ctx, c, s.space, len(c.All()))
	if s.rng.IntN(2) == 0 {
		s.put("a", "of level 1", "x")
	}
	s.rise()
	return s
}

func (s *clockStory) oneOf() *raftnodetest.Box { return s.c.All()[s.rng.IntN(len(s.c.All()))] }

// wind sets a clock right, or far off.
func (s *clockStory) wind(b *raftnodetest.Box) {
	s.off[b.Name] = farOff(s.rng) * int64(min(s.rng.IntN(3), 1))
	b.SetClock(s.off[b.Name])
}

func (s *clockStory) fault() {
	b := s.oneOf()
	if s.rng.IntN(2) == 0 {
		b = leaderOf(s.T, s.ctx, s.c, s.space)
	}
	if s.rng.IntN(3) > 0 {
		s.wind(b)
		return
	}
	b.Crash()
	s.wind(b)
	s.start(b)
}

// start starts a box. With a wrong clock it cannot know how long ago the last write was: locks may last so much longer.
func (s *clockStory) start(b *raftnodetest.Box) {
	s.check(b.Start())
	for _, l := range s.locks {
		if time.Now().Before(l.to) {
			l.to = l.to.Add(5 * time.Second)
		}
	}
}

// use has a file replaced and locked, and another one removed.
func (s *clockStory) use(name string) {
	s.together()
	b := s.oneOf().Name
	s.put(b, name, "older")
	s.put(b, name, "newer")
	s.put(b, "gone", name)
	s.write(b, catalog.Op{Kind: catalog.Remove, Name: "gone"})
	end := time.Now().Add(lockFor)
	s.write(b, catalog.Op{Kind: catalog.SetLock, Name: name, Lock: &catalog.Lock{Token: name, Expires: end.UnixMilli() + 1000*s.off[b]}})
	s.locks[name] = &lockSpan{end.Add(-5 * time.Second), time.Now().Add(lockFor + 5*time.Second)}
}

// checkLocks has a stranger write to each file, and asks each replica.
func (s *clockStory) checkLocks() {
	for _, name := range slices.Sorted(maps.Keys(s.locks)) {
		b, l := s.oneOf().Name, s.locks[name]
		out, _, err := s.at(b).Write(s.ctx, "stranger", catalog.Op{Kind: catalog.SetProps, Name: name}, 0)
		s.check(err)
		list, err := s.at(b).Locks(s.ctx)
		s.check(err)
		listed := slices.ContainsFunc(list, func(l catalog.Lock) bool { return l.Token == name })
		for _, holds := range []bool{listed, out.Status == catalog.Locked} {
			if holds && time.Now().After(l.to) || !holds && time.Now().Before(l.from) {
				s.Fatalf("at %s the lock on %s holds: %v, %v after its time; clocks %v", b, name, holds, time.Since(l.from), s.off)
			}
		}
	}
}

func (s *clockStory) checkKept(want int) {
	s.together()
	for _, b := range s.c.All() {
		older := 0
		for name := range s.locks {
			versions, err := s.at(b.Name).Versions(s.ctx, name)
			s.check(err)
			older += len(slices.DeleteFunc(versions, func(v catalog.Version) bool { return v.Until == 0 }))
		}
		if removed := len(s.removed(b.Name)); removed != want || older != want {
			s.Fatalf("%s keeps %d removed files and %d older versions, want %d", b.Name, removed, older, want)
		}
	}
}

// restartOn has all boxes be off until a day, and somebody write then.
func (s *clockStory) restartOn(day int64) {
	for _, b := range s.c.All() {
		b.Stop()
		b.SetClock(day * 86400)
	}
	for _, b := range s.c.All() {
		s.start(b)
	}
	time.Sleep(5 * time.Second)
	s.together()
	s.write("a", catalog.Op{Kind: catalog.SetProps})
	s.together()
}
