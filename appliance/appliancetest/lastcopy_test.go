package appliancetest_test

import (
	"slices"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/status"
	"redhen/provision/ident"
	"redhen/raftnode/directory"
)

// Two keepers refuse zoe, and the third house is given up: she is told each time. They think
// better of it, and when that box comes home her files are everywhere again.
func TestRefusedByTwoAndGoneAtTheThird(t *testing.T) {
	inCircle(t, func(t *testing.T, c houses) {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		id := func(login string) ident.AccountID {
			a, err := c.oak.Circle().Account(login)
			must(err)
			return a.ID
		}
		refuse := func(whom ...ident.AccountID) {
			for keeper, b := range map[string]*appliancetest.Box{"ada": c.oak, "bert": c.mill} {
				must(b.Circle().Wish(t.Context(), id(keeper), func(s *directory.BoxSettings) { s.Refuses = whom }))
				time.Sleep(20 * time.Second) // simulated
			}
		}
		reads := func(code status.Code) {
			t.Helper()
			r, err := c.oak.Watch().Report(t.Context())
			must(err)
			if told := r.ToldTo("zoe", false); r.Safe != status.No || len(told) != 1 || told[0].Code != code {
				t.Fatalf("safe: %s; zoe reads %+v, want %s", r.Safe, told, code)
			}
		}
		photo, hill := random(1, 50_000), c.hill.ID()
		c.oak.Write("zoe", "/photo", photo)
		refuse(id("zoe"))
		reads(status.CodeLastCopy)

		c.hill.Spot.Cut(true)
		time.Sleep(15 * time.Second)
		for _, keeper := range []string{"ada", "bert"} {
			_, err := c.oak.Circle().Gone(t.Context(), "hill", keeper, appliancetest.Password(keeper))
			must(err)
		}
		reads(status.CodeNoCopy)
		refuse()
		reads(status.CodeNoCopy)

		c.hill.Spot.Cut(false)
		c.Until("somebody lets it in", 5*time.Minute, func() bool {
			return slices.ContainsFunc(c.Boxes(), func(b *appliancetest.Box) bool { return b.Home().LetIn(t.Context(), hill) == nil })
		})
		c.AwaitComplete(3, 15*time.Minute)
		c.oak.Holds("zoe", "/photo", photo)
	})
}
