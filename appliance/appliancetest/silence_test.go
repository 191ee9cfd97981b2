//go:build !race || long

package appliancetest_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/provision/p2p/p2ptest"
)

// farHouses returns three at a round trip of 100 ms, with everything everywhere.
func farHouses(t *testing.T, loss float64) *appliancetest.World {
	w := appliancetest.New(t, appliancetest.Config{Net: p2ptest.Config{Latency: 50 * time.Millisecond, Loss: loss}})
	oak := w.Box("oak", "Oak Street", w.Net.Spot())
	oak.Found("Henhouse", "ada")
	w.Box("mill", "Mill Lane", w.Net.Spot()).Join(oak, "bert")
	w.Box("elm", "Elm Road", w.Net.Spot()).Join(oak, "cleo")
	w.AwaitComplete(3, 5*time.Minute)
	return w
}

// Rule: a box with nothing to do sends a friend at most 150 bytes a second, headers included. That is enough
// to go on within seconds when a house falls silent.
func TestLittleIsSentAndSilenceIsSoonNoticed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := farHouses(t, 0)
		time.Sleep(time.Minute)
		sent := func() map[string]int {
			bytes := map[string]int{}
			for _, from := range w.Boxes() {
				for _, to := range slices.DeleteFunc(slices.Clone(w.Boxes()), func(b *appliancetest.Box) bool { return b == from }) {
					bytes[from.Name+" to "+to.Name] = from.Spot.Sent(to.Spot.Addr().Addr())
				}
			}
			return bytes
		}
		const seconds = 310 // all that recurs is among them
		before := sent()
		time.Sleep(seconds * time.Second)
		for way, bytes := range sent() {
			rate := (bytes - before[way]) / seconds
			if t.Logf("%s: %d B/s", way, rate); rate > 150 {
				t.Errorf("%s: too much", way)
			}
		}

		i := slices.IndexFunc(w.Boxes(), func(b *appliancetest.Box) bool { return len(b.Leading()) > 1 })
		if i < 0 {
			t.Fatal("no box leads two shards")
		}
		silent, next := w.Boxes()[i], w.Boxes()[(i+1)%3]
		silent.Spot.Cut(true)
		began := time.Now()
		answer := next.Write(silent.Keeper, "after", []byte(strings.Repeat("hen ", 10_000)))
		next.AddAccount("dora")
		if t.Logf("a file and an account after %v", time.Since(began)); answer.Kept != 2 || time.Since(began) > 4*time.Second {
			t.Errorf("kept in %d houses", answer.Kept)
		}
	})
}
