//go:build night

package encryption_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
)

var (
	firstLockSeed = flag.Uint64("lock-seed", 1, "first seed of the random encryption stories")
	lockSeedCount = flag.Uint64("lock-seeds", 12, "number of random encryption stories")
)

// TestEncryption_RandomFailuresLockNobodyOut subjects two or three houses to power cuts, internet
// outages, new routers and fires, either during or after the migration. It checks that:
//
//   - a box that has run for an hour without another house starts alone;
//   - once power and internet are back, a box needs a person only if its router has changed or all
//     other houses have burnt down, and the recovery code then opens it;
//   - every surviving box still serves the file from before the migration.
func TestEncryption_RandomFailuresLockNobodyOut(t *testing.T) {
	for seed := *firstLockSeed; seed < *firstLockSeed+*lockSeedCount; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			withLockStory(t, appliancetest.Config{}, func(base lockStory) {
				s := startRandomLockStory(base, seed)
				for range 16 {
					s.step()
				}
				s.healAndCheck()
			})
		})
	}
}

// lockHouse is a box together with what the story has done to it.
type lockHouse struct {
	*appliancetest.Box
	isOff, isOffline, hasNewRouter bool
}

type randomLockStory struct {
	lockStory
	rand    *rand.Rand
	houses  []*lockHouse // without those that have burnt down
	mayBurn bool         // every box has had the chance to store every key
}

func startRandomLockStory(base lockStory, seed uint64) *randomLockStory {
	s := &randomLockStory{lockStory: base, rand: rand.New(rand.NewPCG(seed, 0)), mayBurn: seed%3 != 0}
	s.houses = []*lockHouse{{Box: s.oak}, {Box: s.mill}}
	if seed%2 == 0 {
		elm := s.StartBox("elm", "Elm Lane", s.Net.AddMachine()) // any two survivors can connect
		elm.Join(s.oak, "cleo")
		s.WaitForReplication(3, 5*time.Minute)
		s.houses = append(s.houses, &lockHouse{Box: elm})
	}
	if s.mayBurn {
		s.code = s.EnableLocking(s.oak)
	} else {
		s.code = s.oak.TurnLockingOn()
	}
	return s
}

// step waits for up to two minutes, usually much less, and then causes one event.
func (s *randomLockStory) step() {
	time.Sleep(time.Duration(s.rand.Int64N(int64(2*time.Minute) >> s.rand.IntN(9))))
	h := s.houses[s.rand.IntN(len(s.houses))]
	switch n := s.rand.IntN(24); {
	case n == 0 && s.mayBurn && len(s.houses) > 1:
		s.log(h, "burns down")
		h.Destroy()
		s.houses = slices.DeleteFunc(s.houses, func(other *lockHouse) bool { return other == h })
	case n == 1:
		s.log(h, "gets a new router")
		h.ReplaceRouter()
		h.hasNewRouter = true
	case n < 4 && h.IsOpen():
		s.checkStartsAloneAfterAnHour(h)
	case n < 8:
		s.restart(s.houses...)
	case n < 11 || h.isOffline:
		s.setOffline(h, !h.isOffline)
	case n < 16 && !h.isOff:
		s.powerOff(h)
	default:
		s.restart(h)
	}
}

func (s *randomLockStory) log(h *lockHouse, event string) {
	s.t.Logf("%s %s %s (locked: %t)", time.Now().Format("15:04:05.000"), h.Name, event, h.IsLocked())
}

func (s *randomLockStory) setOffline(h *lockHouse, offline bool) {
	s.log(h, fmt.Sprint("is offline: ", offline))
	h.isOffline = offline
	h.Machine.SetUnplugged(offline)
}

func (s *randomLockStory) powerOff(h *lockHouse) {
	switch {
	case h.isOff:
	case s.rand.IntN(3) == 0:
		s.log(h, "shuts down")
		h.Stop()
	default:
		s.log(h, "loses power")
		h.Crash()
	}
	h.isOff = true
}

func (s *randomLockStory) restart(houses ...*lockHouse) {
	for _, h := range houses {
		s.powerOff(h)
	}
	for _, h := range houses {
		h.Start()
		h.Machine.SetUnplugged(h.isOffline)
		h.isOff = false
		s.log(h, "starts")
	}
}

func (s *randomLockStory) checkStartsAloneAfterAnHour(h *lockHouse) {
	for _, other := range s.houses {
		if other != h {
			s.powerOff(other)
		}
	}
	s.log(h, "runs alone for an hour")
	time.Sleep(time.Hour + time.Minute)
	s.restart(h)
	h.WaitOpen()
}

func (s *randomLockStory) healAndCheck() {
	for _, h := range s.houses {
		if s.setOffline(h, false); h.isOff {
			s.restart(h)
		}
	}
	for _, h := range s.houses {
		if !h.hasNewRouter && len(s.houses) > 1 {
			h.WaitOpen() // before anybody types the code into another box
		}
	}
	time.Sleep(time.Minute)
	for _, h := range s.houses {
		if h.IsLocked() {
			s.log(h, "needs the recovery code")
			h.NewBrowser().PostForm("/unlock", "password", s.code)
		}
	}
	time.Sleep(2 * time.Minute) // a migration that can now begin restarts its box
	for _, h := range s.houses {
		s.mustOpen(h.Box)
	}
}
