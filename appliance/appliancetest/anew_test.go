//go:build !race || long

package appliancetest_test

import (
	"errors"
	"testing"
	"time"

	"redhen/appliance/circle"
)

// A box that left stays switched on: it does not ask to come home. Then it is used anew,
// and joins the circle that it left as any new box does.
func TestABoxThatLeftIsUsedAnew(t *testing.T) {
	inCircle(t, func(t *testing.T, c houses) {
		c.hill.Write("carl", "/before.txt", []byte("before"))
		if err := c.hill.Appliance.BeginAnew(); !errors.Is(err, circle.ErrInCircle) {
			t.Errorf("a member begins anew: %v", err)
		}
		old := c.hill.ID()
		if err := retire(t, c.hill); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Minute) // simulated
		if a := c.hill.About(); !a.Left || a.Claimed {
			t.Errorf("it does not know that it left: %+v", a)
		}
		if asks := append(c.oak.Home().Returns(), c.mill.Home().Returns()...); len(asks) > 0 {
			t.Errorf("it asks to come home: %+v", asks)
		}
		c.hill.BeginAnew()
		if a := c.hill.About(); a.ID == old || a.Left || a.Circle != "" {
			t.Errorf("not fresh: %+v", a)
		}
		c.hill.Name, c.hill.House = "hill again", "Hill House again"
		c.hill.Join(c.oak, "dora")
		c.AwaitComplete(3, 5*time.Minute)
		c.mill.Holds("carl", "/before.txt", []byte("before"))
	})
}
