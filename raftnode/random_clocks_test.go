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

// randomLargeClockOffset returns a random clock error in seconds. The resulting clock shows 1970,
// or a year far in the past or future.
func randomLargeClockOffset(rng *rand.Rand) int64 {
	const year = 365 * 86400
	return []int64{1 - time.Now().Unix(), -3 * year, year, 40 * year}[rng.IntN(4)]
}

// TestRandomClocks gives one to three boxes badly wrong clocks, from the first write on or
// temporarily, and across restarts. Locks must last for their duration and then expire. Deleted
// files and old versions must be retained for 30 days and then be removed.
func TestRandomClocks(t *testing.T) {
	forEachSeed(t, 13, func(t *testing.T, seed uint64) {
		s := newClockScenario(t, seed)
		defer s.circle.Close()
		for i := range 14 {
			s.injectClockFault()
			s.replaceLockAndDelete(fmt.Sprint("f", i))
			time.Sleep(time.Duration(s.rng.IntN(40)) * time.Second)
			s.checkLocks()
			s.checkRetainedCounts(len(s.locks))
		}
		s.restartOnDay(0)
		time.Sleep(lockDuration)
		s.checkLocks()
		for day := int64(1); day <= 31; day++ {
			if s.restartOnDay(day); day == 29 {
				s.checkRetainedCounts(len(s.locks))
			}
		}
		s.checkRetainedCounts(0)
	})
}

const lockDuration = 2 * time.Minute

// clockScenario is the state of one run of [TestRandomClocks].
type clockScenario struct {
	spaceFixture
	rng          *rand.Rand
	clockOffsets map[string]int64 // in seconds, by box name
	locks        map[string]*lockExpiryWindow
}

// lockExpiryWindow is the interval of true time in which a lock must expire.
type lockExpiryWindow struct{ earliest, latest time.Time }

func newClockScenario(t *testing.T, seed uint64) *clockScenario {
	c := raftnodetest.New(t, raftnodetest.Config{Seed: seed, Logger: testLogger()})
	s := &clockScenario{spaceFixture{T: t, ctx: t.Context(), circle: c}, rand.New(rand.NewPCG(seed, 5)), map[string]int64{}, map[string]*lockExpiryWindow{}}
	for _, name := range []string{"a", "b", "c"}[:1+seed%3] {
		b, err := c.AddBox(s.ctx, name, name+" house")
		s.must(err)
		s.randomizeClock(b)
	}
	var err error
	s.space, err = c.AllBoxes()[0].CreateSpace(s.ctx, "files")
	s.must(err)
	waitForVoterCount(t, s.ctx, c, s.space, len(c.AllBoxes()))
	if s.rng.IntN(2) == 0 {
		s.put("a", "of level 1", "x")
	}
	s.upgradeToLevel2()
	return s
}

func (s *clockScenario) randomBox() *raftnodetest.Box {
	return s.circle.AllBoxes()[s.rng.IntN(len(s.circle.AllBoxes()))]
}

// randomizeClock sets a box's clock either to the correct time or to a badly wrong one.
func (s *clockScenario) randomizeClock(b *raftnodetest.Box) {
	s.clockOffsets[b.Name] = randomLargeClockOffset(s.rng) * int64(min(s.rng.IntN(3), 1))
	b.SetClockOffset(s.clockOffsets[b.Name])
}

func (s *clockScenario) injectClockFault() {
	b := s.randomBox()
	if s.rng.IntN(2) == 0 {
		b = waitForLeader(s.T, s.ctx, s.circle, s.space)
	}
	if s.rng.IntN(3) > 0 {
		s.randomizeClock(b)
		return
	}
	b.Crash()
	s.randomizeClock(b)
	s.startBox(b)
}

// startBox starts a box and extends the expiry windows of the active locks. A box with a wrong
// clock cannot know how long ago the last write was, so locks may last longer by that amount.
func (s *clockScenario) startBox(b *raftnodetest.Box) {
	s.must(b.Start())
	for _, l := range s.locks {
		if time.Now().Before(l.latest) {
			l.latest = l.latest.Add(5 * time.Second)
		}
	}
}

// replaceLockAndDelete overwrites and locks the named file, and deletes another file.
func (s *clockScenario) replaceLockAndDelete(name string) {
	s.healAndSync()
	b := s.randomBox().Name
	s.put(b, name, "older")
	s.put(b, name, "newer")
	s.put(b, "gone", name)
	s.writeOp(b, catalog.Op{Kind: catalog.Remove, Name: "gone"})
	end := time.Now().Add(lockDuration)
	s.writeOp(b, catalog.Op{Kind: catalog.SetLock, Name: name, Lock: &catalog.Lock{Token: name, ExpiresAt: end.UnixMilli() + 1000*s.clockOffsets[b]}})
	s.locks[name] = &lockExpiryWindow{end.Add(-5 * time.Second), time.Now().Add(lockDuration + 5*time.Second)}
}

// checkLocks checks each lock at a random box, both by writing to the file as another user and by
// listing the locks.
func (s *clockScenario) checkLocks() {
	for _, name := range slices.Sorted(maps.Keys(s.locks)) {
		b, l := s.randomBox().Name, s.locks[name]
		out, _, err := s.spaceAt(b).Write(s.ctx, "stranger", catalog.Op{Kind: catalog.SetProps, Name: name}, 0)
		s.must(err)
		list, err := s.spaceAt(b).Locks(s.ctx)
		s.must(err)
		listed := slices.ContainsFunc(list, func(l catalog.Lock) bool { return l.Token == name })
		for _, holds := range []bool{listed, out.Status == catalog.Locked} {
			if holds && time.Now().After(l.latest) || !holds && time.Now().Before(l.earliest) {
				s.Fatalf("at %s the lock on %s holds: %v, %v after its time; clocks %v", b, name, holds, time.Since(l.earliest), s.clockOffsets)
			}
		}
	}
}

// checkRetainedCounts checks that every box has want files in the trash and want old versions.
func (s *clockScenario) checkRetainedCounts(want int) {
	s.healAndSync()
	for _, b := range s.circle.AllBoxes() {
		older := 0
		for name := range s.locks {
			versions, err := s.spaceAt(b.Name).Versions(s.ctx, name)
			s.must(err)
			older += len(slices.DeleteFunc(versions, func(v catalog.FileVersion) bool { return v.ExpiresAt == 0 }))
		}
		if removed := len(s.trashAt(b.Name)); removed != want || older != want {
			s.Fatalf("%s keeps %d removed files and %d older versions, want %d", b.Name, removed, older, want)
		}
	}
}

// restartOnDay stops all boxes, restarts them with their clocks the given number of days ahead, and
// commits one write.
func (s *clockScenario) restartOnDay(day int64) {
	for _, b := range s.circle.AllBoxes() {
		b.Stop()
		b.SetClockOffset(day * 86400)
	}
	for _, b := range s.circle.AllBoxes() {
		s.startBox(b)
	}
	time.Sleep(5 * time.Second)
	s.healAndSync()
	s.writeOp("a", catalog.Op{Kind: catalog.SetProps})
	s.healAndSync()
}
