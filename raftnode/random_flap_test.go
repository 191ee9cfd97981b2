package raftnode_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/raftnodetest"
)

// TestRandomFlapping repeatedly cuts and restores the link between two houses for five minutes,
// while users at both write and list files. No file may be lost or duplicated, and a file that was
// listed must never disappear. The traffic between the boxes must stay proportional to the new data.
func TestRandomFlapping(t *testing.T) { forEachSeed(t, 1, runFlappingScenario) }

func runFlappingScenario(t *testing.T, seed uint64) {
	runWithCircle(t, raftnodetest.Config{Seed: seed}, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		a, b := c.Box("a"), c.Box("b")
		waitUntilAllVote(t, ctx, c.AllBoxes(), ident.CircleShard)
		space := createSpace(t, ctx, c, 2)
		waitUntilAllVote(t, ctx, c.AllBoxes(), space)
		before := c.Network.Traffic(a.BoxKey.BoxID(), b.BoxKey.BoxID())
		stop := make(chan struct{})
		var users sync.WaitGroup
		written := make([]int, 2)
		for i, at := range c.AllBoxes() {
			users.Go(func() { written[i] = writeAndCheckListing(t, ctx, at, space, stop) })
		}
		rng := rand.New(rand.NewPCG(seed, 1))
		flaps := 0
		for end := time.Now().Add(5 * time.Minute); time.Now().Before(end); flaps++ {
			c.Network.Partition([]ident.BoxID{a.BoxKey.BoxID()})
			time.Sleep(time.Duration(rng.IntN(8000)) * time.Millisecond)
			c.Network.Heal()
			time.Sleep(time.Duration(rng.IntN(5000)) * time.Millisecond)
		}
		close(stop)
		users.Wait()
		waitUntil(t, ctx, "every write settled", func() bool { ok, err := c.AllWritesResolved(ctx, space); return ok && err == nil })
		waitUntil(t, ctx, "both the same", func() bool { ok, err := c.ReplicaStatesEqual(space); return ok && err == nil })
		for _, at := range c.AllBoxes() {
			if got, want := len(listedNamesAt(t, ctx, at, space)), written[0]+written[1]; got != want {
				t.Errorf("%s shows %d files, want %d", at.Name, got, want)
			}
		}
		after := c.Network.Traffic(a.BoxKey.BoxID(), b.BoxKey.BoxID())
		frames, bytes := after.FrameCount-before.FrameCount, after.FrameBytes-before.FrameBytes+after.StreamBytes-before.StreamBytes
		t.Logf("the line went %d times; %v files; %d frames, %d bytes one way", flaps, written, frames, bytes)
		if frames > 5*60*20 || bytes > int64(written[0]+written[1])*2000 {
			t.Errorf("a storm: %d frames, %d bytes", frames, bytes)
		}
	})
}

// writeAndCheckListing writes a file twice a second until stop is closed, and checks each time that
// no file has disappeared from the listing. It returns the number of files written.
func writeAndCheckListing(t *testing.T, ctx context.Context, at *raftnodetest.Box, space ident.ShardID, stop <-chan struct{}) (n int) {
	seen := map[string]bool{}
	for ; ; n++ {
		select {
		case <-stop:
			return n
		case <-time.After(500 * time.Millisecond):
		}
		name := fmt.Sprintf("%s %03d", at.Name, n)
		if _, copies, err := at.PutFile(ctx, space, name, []byte(name)); err != nil || copies < 1 {
			t.Errorf("put %s: kept in %d houses, %v", name, copies, err)
		}
		now := listedNamesAt(t, ctx, at, space)
		for _, name := range slices.Sorted(maps.Keys(seen)) {
			if !now[name] {
				t.Errorf("%s has seen %q, which is gone", at.Name, name)
			}
		}
		if !now[name] {
			t.Errorf("%s does not show %q, which was written there", at.Name, name)
		}
		seen = now
	}
}
