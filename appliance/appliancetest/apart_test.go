//go:build !race || long

package appliancetest_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/circle"
	"redhen/provision/p2p/p2ptest"
)

// inTwo runs a test in simulated time with two houses that are a circle, both of which
// vote, and an account without a box, zoe.
func inTwo(t *testing.T, fn func(t *testing.T, c *appliancetest.World)) {
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, appliancetest.Config{Net: p2ptest.Config{Latency: 20 * time.Millisecond}})
		oak, mill := w.Box("oak", "Oak Street", w.Net.Spot()), w.Box("mill", "Mill Lane", w.Net.Spot())
		oak.Found("Henhouse", "ada")
		mill.Join(oak, "bert")
		mill.AddAccount("zoe")
		w.AwaitComplete(2, 5*time.Minute)
		fn(t, w)
	})
}

// What only the circle decides is not decided by one of two houses: it says so within ten seconds, and
// nothing comes to pass later.
func TestOneOfTwoHousesDecidesNothing(t *testing.T) {
	inTwo(t, func(t *testing.T, c *appliancetest.World) {
		for i, at := range c.Boxes() {
			other := c.Boxes()[1-i]
			other.Spot.Cut(true)
			time.Sleep(10 * time.Second)
			keeper, err := at.Circle().Account(at.Keeper)
			if err != nil {
				t.Fatal(err)
			}
			begun := time.Now()
			_, err = at.Circle().AddAccount(t.Context(), keeper.ID, appliancetest.PersonOf("mia"))
			if took := time.Since(begun); !errors.Is(err, circle.ErrNeedsHouse) || took > 11*time.Second {
				t.Errorf("%s adds an account: %v after %v; want that one more house is needed", at.Name, err, took)
			}
			other.Spot.Cut(false)
			c.AwaitComplete(2, 5*time.Minute)
			time.Sleep(time.Minute)
			for _, b := range c.Boxes() {
				if _, err := b.Circle().Account("mia"); !errors.Is(err, circle.ErrNoAccount) {
					t.Errorf("%s knows of mia: %v", b.Name, err)
				}
			}
		}
	})
}
