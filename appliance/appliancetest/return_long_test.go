//go:build long

package appliancetest_test

import (
	"slices"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/provision/p2p"
)

// event is something that happens to a circle every few weeks.
type event struct {
	name   string
	what   func(c houses)
	within time.Duration // all houses reach each other after it is over
}

func events() []event {
	return []event{
		{"a box crashes and restarts", func(c houses) {
			c.hill.Crash()
			time.Sleep(20 * time.Second)
			c.hill.Start()
		}, 30 * time.Second},
		{"a router gets another address", func(c houses) {
			c.hillR.Move()
			moved := time.Now()
			c.Until("hill has new links", time.Minute, func() bool {
				return !slices.ContainsFunc(c.hill.Host().Links(), func(l p2p.Link) bool {
					return l.State != p2p.Direct || l.Since.Before(moved)
				})
			})
			c.T.Logf("hill has direct links again after %v", time.Since(moved))
		}, 30 * time.Second},
		{"the public house is off for two minutes", func(c houses) {
			c.oak.Crash()
			time.Sleep(2 * time.Minute)
			c.oak.Start()
		}, 30 * time.Second},
		{"the public house restarts as planned", func(c houses) {
			c.oak.Stop()
			time.Sleep(10 * time.Second)
			c.oak.Start()
		}, 30 * time.Second},
		{"the internet of a house is cut for a minute", func(c houses) {
			c.hillR.Cut(true)
			time.Sleep(time.Minute)
			c.hillR.Cut(false)
		}, 45 * time.Second},
	}
}

// A box restarts, a router gets another address, the one house with a public
// address is off for a while. The circle comes back by itself, writing goes on at the
// other houses, and nothing that was answered is lost.
func TestTheCircleComesBack(t *testing.T) {
	inCircle(t, func(t *testing.T, c houses) {
		for _, e := range events() {
			d := keepWriting(t, c.mill)
			time.Sleep(5 * time.Second)
			e.what(c)
			begun := time.Now()
			for _, b := range c.Boxes() {
				c.Until(e.name+": "+b.Name+" reaches all", e.within, func() bool { return reachesAll(b) })
			}
			reached := time.Since(begun)
			d.check(t, c)
			c.AwaitComplete(3, e.within)
			t.Logf("%s: all links are back after %v, all is complete after %v", e.name, reached, time.Since(begun))
		}
	})
}

func reachesAll(b *appliancetest.Box) bool {
	st := b.Status()
	for _, other := range st.Boxes {
		if !other.Alive {
			return false
		}
	}
	return len(st.Boxes) > 0
}
