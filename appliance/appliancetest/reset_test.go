package appliancetest_test

import (
	"errors"
	"testing"
	"time"

	"redhen/appliance/circle"
	"redhen/provision/testtier"
)

// TestReset_RetiredBoxJoinsAsNewBox checks that a retired box that stays switched on does not ask
// to rejoin. After a reset, the box must be able to join its former circle like any new box.
func TestReset_RetiredBoxJoinsAsNewBox(t *testing.T) {
	testtier.LongOnly(t)
	withThreeHouses(t, func(t *testing.T, c threeHouseEnv) {
		c.hill.MustWrite("carl", "/before.txt", []byte("before"))
		if err := c.hill.Appliance.FactoryReset(); !errors.Is(err, circle.ErrAlreadyInCircle) {
			t.Errorf("a member begins anew: %v", err)
		}
		old := c.hill.ID()
		if err := retireBox(t, c.hill); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Minute) // simulated time
		if a := c.hill.BoxInfo(); !a.HasLeftCircle || a.IsClaimed {
			t.Errorf("it does not know that it left: %+v", a)
		}
		if rejoinRequests := append(c.oak.Core().Rejoin.PendingRequests(), c.mill.Core().Rejoin.PendingRequests()...); len(rejoinRequests) > 0 {
			t.Errorf("it asks to come home: %+v", rejoinRequests)
		}
		c.hill.ResetAndRestart()
		if a := c.hill.BoxInfo(); a.ID == old || a.HasLeftCircle || a.CircleName != "" {
			t.Errorf("not fresh: %+v", a)
		}
		c.hill.Name, c.hill.HouseName = "hill again", "Hill House again"
		c.hill.Join(c.oak, "dora")
		c.WaitForReplication(3, 5*time.Minute)
		c.mill.MustHaveFile("carl", "/before.txt", []byte("before"))
	})
}
