package raftnode_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/raftnode/network/transport/transporttest"
	"redhen/raftnode/raftnodetest"
)

// TestFlappingLink_ListedFilesNeverDisappear repeatedly cuts and restores a slow, lossy link while
// clients poll the listing. A two-way sync client would delete its copy of a file that is missing
// from even one listing.
func TestFlappingLink_ListedFilesNeverDisappear(t *testing.T) {
	testtier.LongOnly(t)
	withCircle(t, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitUntilAllVote(t, ctx, c.AllBoxes(), ident.CircleShard)
		space := createSpace(t, ctx, c, 2)
		waitUntilAllVote(t, ctx, c.AllBoxes(), space)
		c.Network.SetDefaultLink(transporttest.LinkConfig{Latency: 150 * time.Millisecond, Jitter: 100 * time.Millisecond, LossRate: 0.2})
		stop := make(chan struct{})
		var users sync.WaitGroup
		for _, at := range c.AllBoxes() {
			users.Go(func() { writeWithoutWaiting(t, ctx, at, space, stop) })
			users.Go(func() { pollListing(t, ctx, at, space, stop) })
		}
		for i := range 6 {
			c.Network.Partition([]ident.BoxID{c.Box("a").BoxKey.BoxID()})
			time.Sleep(6 * time.Second) // both boxes notice the partition
			c.Network.Heal()
			time.Sleep(time.Duration(i+1) * 500 * time.Millisecond) // a leader is elected; its commits may or may not arrive
		}
		close(stop)
		users.Wait()
	})
}

// writeWithoutWaiting starts a write three times a second, without waiting for earlier writes,
// until stop is closed.
func writeWithoutWaiting(t *testing.T, ctx context.Context, at *raftnodetest.Box, space ident.ShardID, stop <-chan struct{}) {
	var writes sync.WaitGroup
	defer writes.Wait()
	for n := 0; ; n++ {
		select {
		case <-stop:
			return
		case <-time.After(330 * time.Millisecond):
		}
		name := fmt.Sprintf("%s %03d", at.Name, n)
		writes.Go(func() {
			if _, copies, err := at.PutFile(ctx, space, name, []byte(name)); err != nil || copies < 1 {
				t.Errorf("put %s: kept in %d houses, %v", name, copies, err)
			}
		})
	}
}

// pollListing lists the root folder until stop is closed, and fails the test if a file disappears.
func pollListing(t *testing.T, ctx context.Context, at *raftnodetest.Box, space ident.ShardID, stop <-chan struct{}) {
	seen := map[string]time.Time{} // when each name was first listed
	for began := time.Now(); ; {
		select {
		case <-stop:
			return
		case <-time.After(80 * time.Millisecond):
		}
		now := listedNamesAt(t, ctx, at, space)
		for name := range now {
			if _, ok := seen[name]; !ok {
				seen[name] = time.Now()
			}
		}
		for _, name := range slices.Sorted(maps.Keys(seen)) {
			if !now[name] {
				t.Errorf("after %v, %s shows %q no more, which it has shown for %v", time.Since(began), at.Name, name, time.Since(seen[name]))
				delete(seen, name)
			}
		}
	}
}

// listedNamesAt returns the names that a box lists in the root folder of a space.
func listedNamesAt(t *testing.T, ctx context.Context, at *raftnodetest.Box, space ident.ShardID) map[string]bool {
	names := map[string]bool{}
	list, err := at.Node.Space(space).List(ctx, "", "", 10_000)
	if err != nil {
		t.Errorf("list at %s: %v", at.Name, err)
	}
	for _, e := range list {
		names[e.Name] = true
	}
	return names
}
