//go:build long

package appliancetest_test

import (
	"slices"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/provision/p2p"
)

// outage is a disruption that happens to a circle every few weeks.
type outage struct {
	name            string
	simulate        func(c appliancetest.ThreeHouses)
	recoveryTimeout time.Duration // after the outage, all houses must reconnect within this time
}

func commonOutages() []outage {
	return []outage{
		{"a box crashes and restarts", func(c appliancetest.ThreeHouses) {
			c.Hill.Crash()
			time.Sleep(20 * time.Second)
			c.Hill.Start()
		}, 30 * time.Second},
		{"a router gets another address", func(c appliancetest.ThreeHouses) {
			c.HillRouter.ChangeWANAddr()
			moved := time.Now()
			c.WaitUntil("hill has new links", time.Minute, func() bool {
				return !slices.ContainsFunc(c.Hill.Host().LinkStatuses(), func(l p2p.LinkStatus) bool {
					return l.State != p2p.LinkDirect || l.StateChangedAt.Before(moved)
				})
			})
			c.T.Logf("hill has direct links again after %v", time.Since(moved))
		}, 30 * time.Second},
		{"the public house is off for two minutes", func(c appliancetest.ThreeHouses) {
			c.Oak.Crash()
			time.Sleep(2 * time.Minute)
			c.Oak.Start()
		}, 30 * time.Second},
		{"the public house restarts as planned", func(c appliancetest.ThreeHouses) {
			c.Oak.Stop()
			time.Sleep(10 * time.Second)
			c.Oak.Start()
		}, 30 * time.Second},
		{"the internet of a house is cut for a minute", func(c appliancetest.ThreeHouses) {
			c.HillRouter.SetUnplugged(true)
			time.Sleep(time.Minute)
			c.HillRouter.SetUnplugged(false)
		}, 45 * time.Second},
	}
}

// TestCircle_RecoversFromCommonOutages runs through common outages: a box restarts, a router gets a
// new address, and the only house with a public address is off for a while. The circle must recover
// automatically, writes must continue in the other houses, and no acknowledged write may be lost.
func TestCircle_RecoversFromCommonOutages(t *testing.T) {
	appliancetest.WithThreeHouses(t, testFeatures, func(t *testing.T, c appliancetest.ThreeHouses) {
		for _, e := range commonOutages() {
			writer := startBackgroundWriter(t, c.Mill)
			time.Sleep(5 * time.Second)
			e.simulate(c)
			start := time.Now()
			for _, b := range c.Boxes() {
				c.WaitUntil(e.name+": "+b.Name+" reaches all", e.recoveryTimeout, func() bool { return reachesAllPeers(b) })
			}
			reached := time.Since(start)
			writer.stopAndVerify(t, c)
			c.WaitForReplication(3, e.recoveryTimeout)
			t.Logf("%s: all links are back after %v, all is complete after %v", e.name, reached, time.Since(start))
		}
	})
}

func reachesAllPeers(b *appliancetest.Box) bool {
	st := b.NodeStatus()
	for _, other := range st.OtherBoxes {
		if !other.Online {
			return false
		}
	}
	return len(st.OtherBoxes) > 0
}
