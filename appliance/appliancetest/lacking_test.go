//go:build !race || long

package appliancetest_test

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/health/degraded"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/statedir"
)

// losesAndHeals has a box start without some files while its line is down. It says so, and is whole again with the line.
func losesAndHeals(w *appliancetest.World, b *appliancetest.Box, names ...string) {
	t, path, body := w.T, "/"+time.Now().Format("150405"), random(byte(len(names)), 100<<10)
	b.Write(b.Keeper, path, body)
	w.AwaitComplete(len(w.Boxes()), time.Minute)
	id, shards := b.ID(), len(b.Shards())
	b.Stop()
	for _, name := range names {
		if err := os.RemoveAll(filepath.Join(b.Dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	logged := b.Log.Since()
	b.Start()
	b.Spot.Cut(true)
	time.Sleep(10 * time.Second) // simulated
	if a := b.About(); a.Stuck.Code != degraded.Records || a.ClaimCode != "" || a.ID != id {
		t.Errorf("without %q: %+v", names, a)
	}
	away := w.Boxes()[2:] // one friend is enough to let people in
	for _, o := range away {
		o.Spot.Cut(true)
	}
	b.Spot.Cut(false)
	w.Until("it has its records", 3*time.Minute, func() bool { return b.About().Claimed })
	b.Shows(b.Keeper, path, body, time.Minute)
	for _, o := range away {
		o.Spot.Cut(false)
	}
	w.AwaitComplete(len(w.Boxes()), 5*time.Minute)
	b.Holds(b.Keeper, path, body)
	if got := len(logged("replica begins anew")) + len(logged("state fetched again")) + len(logged("state restored")); got < shards {
		t.Errorf("without %q: %d of %d replicas knew that they had voted before", names, got, shards)
	}
}

func TestOneOfThreeLosesAllItsStates(t *testing.T) {
	inCircle(t, func(t *testing.T, c houses) {
		losesAndHeals(c.World, c.mill, statedir.Shards)
		losesAndHeals(c.World, c.mill, statedir.Shards, statedir.Log, statedir.Plate, statedir.Key)
	})
}

func inPair(t *testing.T, fn func(w *appliancetest.World, oak, mill *appliancetest.Box)) {
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, appliancetest.Config{Net: p2ptest.Config{Latency: 20 * time.Millisecond}})
		oak, mill := w.Box("oak", "Oak Street", w.Net.Spot()), w.Box("mill", "Mill Lane", w.Net.Spot())
		oak.Found("Henhouse", "ada")
		fn(w, oak, mill)
	})
}

func TestOneOfTwoLosesAllItsStates(t *testing.T) {
	inPair(t, func(w *appliancetest.World, oak, mill *appliancetest.Box) {
		mill.Join(oak, "bert")
		w.AwaitComplete(2, 5*time.Minute)
		losesAndHeals(w, oak, statedir.Shards, statedir.Log, statedir.Members, statedir.Members+statedir.DotNew)
		losesAndHeals(w, mill, statedir.Shards)
	})
}

// Rule: a box that was let in, and went off before the records came, is not damaged. Its invite
// may be all that tells it where the others are.
func TestAJoiningThatWasCutShort(t *testing.T) {
	inPair(t, func(w *appliancetest.World, oak, mill *appliancetest.Box) {
		ticket := oak.Invite()
		asking := mill.Ask(ticket, "bert")
		asking.AwaitPending(oak)
		if err := oak.Circle().Desk().Approve(w.T.Context(), mill.ID()); err != nil {
			w.T.Fatal(err)
		}
		for len(mill.Log.Lines("replica begins")) == 0 {
			time.Sleep(time.Millisecond) // simulated
		}
		asking.Stop()
		for range 2 {
			mill.Crash()
			mill.Start()
			if a := mill.About(); !a.Stuck.IsZero() || a.Claimed {
				w.T.Errorf("after the cut: %+v", a)
			}
		}
		if err := mill.Ask(ticket, "bert").Answer(); err != nil || !mill.About().Claimed {
			w.T.Errorf("it asks again: %v", err)
		}
	})
}
