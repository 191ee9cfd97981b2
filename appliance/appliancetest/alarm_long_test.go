//go:build long

package appliancetest_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
)

// The house that leads burns; the next leader tells after a day, whichever box restarts, and a replacement ends it.
func TestTwoMessagesForAHouseThatBurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCalled(t, "bert", "carl")
		oak, mill, hill := c.Boxes()[0], c.Boxes()[1], c.Boxes()[2]
		oak.Burn()
		hours(23.5)
		c.has("ada")
		hours(2)
		c.has("ada", "Henhouse: Oak Street has not been in reach")
		c.has("bert", "Oak Street")
		t.Log(c.of("ada")[0].Text, c.of("bert")[0].Text)
		for _, b := range []*appliancetest.Box{mill, hill} {
			b.Stop()
			b.Start()
			hours(1.5)
		}
		c.Box("dale", "Dale Farm", c.Net.Spot()).Join(mill, "ada")
		for _, keeper := range []string{"bert", "carl"} {
			if _, err := mill.Circle().Replace(t.Context(), "oak", "dale", keeper, appliancetest.Password(keeper)); err != nil {
				t.Fatal(err)
			}
		}
		c.AwaitComplete(3, 5*time.Minute)
		hours(3)
		c.has("ada", "Oak Street", "It is over.")
		c.has("bert", "Oak Street", "Es ist vorbei.")
		c.has("zoe") // her files were never in danger
		t.Log(c.of("ada")[1].Text)
		if got := hill.Alarm().Notices(c.ids["carl"], nil); len(got) != 1 || !strings.Contains(got[0].Text, "Oak Street has not been in reach") {
			t.Errorf("the apps are told %+v", got)
		}
	})
}
