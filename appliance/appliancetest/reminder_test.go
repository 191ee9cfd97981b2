//go:build !race || long

package appliancetest_test

import (
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/health/status"
	"redhen/provision/p2p/p2ptest"
)

// The copy that people make most: right after setting up.
func TestACardFromBeforeAnyFriendIsReminded(t *testing.T) {
	for _, friends := range [][]string{{"mill"}, {"mill", "hill"}} {
		synctest.Test(t, func(t *testing.T) {
			w := appliancetest.New(t, appliancetest.Config{Net: p2ptest.Config{Latency: 20 * time.Millisecond}})
			oak, copied := w.Box("oak", "Oak Street", w.Net.Spot()), t.TempDir()
			oak.Found("Henhouse", "ada")
			files := map[string][]byte{"before": random(1, 100), "together": random(2, 100_000), "alone": random(3, 100_000)}
			oak.Write("ada", "before", files["before"])
			oak.Stop()
			must(t, os.CopyFS(copied, os.DirFS(oak.Dir)))
			oak.Start()
			for _, name := range friends {
				w.Box(name, name+" house", w.Net.Router(p2ptest.PortRestricted).Spot()).Join(oak, name+"er")
			}
			oak.Write("ada", "together", files["together"])
			w.AwaitComplete(len(w.Boxes()), 5*time.Minute)
			time.Sleep(5 * time.Second)

			oak.Stop()
			must(t, os.RemoveAll(oak.Dir))
			must(t, os.CopyFS(oak.Dir, os.DirFS(copied)))
			oak.Start()
			oak.Write("ada", "alone", files["alone"])
			told := func() bool {
				return slices.ContainsFunc(faultsAt(t, w.Boxes()[1]), func(f status.Fault) bool { return f.Code == status.CodeEstranged })
			}
			if time.Sleep(2 * time.Minute); told() {
				t.Error("told while it may be a fire drill")
			}
			if time.Sleep(time.Minute); !told() {
				t.Error("its friend is not told")
			}

			oak.Invite()
			for _, b := range w.Boxes() {
				for name, want := range files {
					b.Shows("ada", name, want, 2*time.Minute)
				}
			}
			w.AwaitComplete(len(w.Boxes()), 2*time.Minute)
			w.Until("the states are alike", time.Minute, func() bool { return sameStates(oak, w.Boxes()[1]) && !told() })
		})
	}
}
