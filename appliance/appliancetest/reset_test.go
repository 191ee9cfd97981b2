package appliancetest_test

import (
	"errors"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/circle"
	"redhen/provision/testtier"
)

// TestReset_RetiredBoxJoinsAsNewBox checks that a retired box that stays switched on does not ask
// to rejoin. After a reset, the box must be able to join its former circle like any new box.
func TestReset_RetiredBoxJoinsAsNewBox(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithThreeHouses(t, testFeatures, func(t *testing.T, c appliancetest.ThreeHouses) {
		c.Hill.MustWrite("carl", "/before.txt", []byte("before"))
		if err := c.Hill.Appliance.FactoryReset(); !errors.Is(err, circle.ErrAlreadyInCircle) {
			t.Errorf("a member begins anew: %v", err)
		}
		old := c.Hill.ID()
		if err := retireBox(t, c.Hill); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Minute) // simulated time
		if a := c.Hill.BoxInfo(); !a.HasLeftCircle || a.IsClaimed {
			t.Errorf("it does not know that it left: %+v", a)
		}
		if rejoinRequests := append(c.Oak.Core().Rejoin.PendingRequests(), c.Mill.Core().Rejoin.PendingRequests()...); len(rejoinRequests) > 0 {
			t.Errorf("it asks to come home: %+v", rejoinRequests)
		}
		c.Hill.ResetAndRestart()
		if a := c.Hill.BoxInfo(); a.ID == old || a.HasLeftCircle || a.CircleName != "" {
			t.Errorf("not fresh: %+v", a)
		}
		c.Hill.Name, c.Hill.HouseName = "hill again", "Hill House again"
		c.Hill.Join(c.Oak, "dora")
		c.WaitForReplication(3, 5*time.Minute)
		c.Mill.MustHaveFile("carl", "/before.txt", []byte("before"))
	})
}
