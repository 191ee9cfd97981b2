package appliancetest_test

import (
	"context"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
)

// TestRejoin_RemovedHouseMergesItsWrites disconnects one of three houses, and two keepers declare
// its box lost. The other houses continue, and the removed box accepts writes alone. When it is
// reconnected, it asks to rejoin and is approved. It must then be a full member again, and the
// writes of both sides must be on all boxes.
func TestRejoin_RemovedHouseMergesItsWrites(t *testing.T) {
	appliancetest.WithThreeHouses(t, testFeatures, func(t *testing.T, c appliancetest.ThreeHouses) {
		hill := c.Hill.ID()
		c.Hill.Machine.SetUnplugged(true)
		time.Sleep(15 * time.Second) // simulated time
		if a := c.Hill.MustWrite("carl", "/alone.txt", []byte("alone")); a.DurableCopyCount != 1 {
			t.Errorf("kept in %d houses", a.DurableCopyCount)
		}
		for i, keeper := range []string{"ada", "bert"} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			signaturesNeeded, err := c.Mill.Circle().DeclareLost(ctx, "hill", keeper, appliancetest.PasswordFor(keeper))
			cancel()
			if err != nil || signaturesNeeded != 1-i {
				t.Fatalf("%s says that hill is gone: %d more needed, %v", keeper, signaturesNeeded, err)
			}
		}
		c.WaitUntil("hill is out", time.Minute, func() bool {
			return !appliancetest.IsActiveMember(t, c.Oak, hill) && !appliancetest.IsActiveMember(t, c.Mill, hill)
		})
		c.WaitUntil("the others decide together", 5*time.Minute, func() bool {
			return c.Oak.MustWrite("zoe", "/meanwhile.txt", []byte("meanwhile")).DurableCopyCount == 2
		})

		c.Hill.Machine.SetUnplugged(false)
		c.WaitUntil("somebody lets it in", 5*time.Minute, func() bool {
			for _, b := range []*appliancetest.Box{c.Oak, c.Mill} {
				for _, r := range b.Core().Rejoin.PendingRequests() {
					ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
					defer cancel()
					return r.Box == hill && b.Core().Rejoin.Approve(ctx, hill) == nil
				}
			}
			return false
		})
		for _, b := range c.Boxes() {
			c.WaitUntil("hill is in again at "+b.Name, 5*time.Minute, func() bool { return appliancetest.IsActiveMember(t, b, hill) })
			b.WaitForFile("carl", "/alone.txt", []byte("alone"), 5*time.Minute)
			b.WaitForFile("zoe", "/meanwhile.txt", []byte("meanwhile"), 5*time.Minute)
		}
		c.WaitForReplication(3, 5*time.Minute)
		if a := c.Hill.MustWrite("carl", "/together.txt", []byte("together")); a.DurableCopyCount < 2 {
			t.Errorf("at home, kept in %d houses", a.DurableCopyCount)
		}
	})
}
