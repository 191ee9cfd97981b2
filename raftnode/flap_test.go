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
	"redhen/raftnode/network/transport"
	"redhen/raftnode/raftnodetest"
)

// A slow line that loses much comes and goes, and somebody looks all the time, as a program does that keeps a folder
// like the space: what it has seen once it would remove, if it were gone for a moment.
func TestFlappingLink_ListedFilesNeverDisappear(t *testing.T) {
	withCircle(t, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitUntilAllVote(t, ctx, c.AllBoxes(), ident.CircleShard)
		space := createSpace(t, ctx, c, 2)
		waitUntilAllVote(t, ctx, c.AllBoxes(), space)
		c.Mesh.SetDefaultLink(transport.LinkConfig{Latency: 150 * time.Millisecond, Jitter: 100 * time.Millisecond, LossRate: 0.2})
		stop := make(chan struct{})
		var users sync.WaitGroup
		for _, at := range c.AllBoxes() {
			users.Go(func() { writeWithoutWaiting(t, ctx, at, space, stop) })
			users.Go(func() { pollListing(t, ctx, at, space, stop) })
		}
		for i := range 6 {
			c.Mesh.Partition([]ident.BoxID{c.Box("a").Key.BoxID()})
			time.Sleep(6 * time.Second) // both are apart
			c.Mesh.Heal()
			time.Sleep(time.Duration(i+1) * 500 * time.Millisecond) // a leader is found, and heard of what was decided or not
		}
		close(stop)
		users.Wait()
	})
}

// writeWithoutWaiting writes a file three times a second, and waits for no answer.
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
			if _, copies, err := at.Put(ctx, space, name, []byte(name)); err != nil || copies < 1 {
				t.Errorf("put %s: kept in %d houses, %v", name, copies, err)
			}
		})
	}
}

func pollListing(t *testing.T, ctx context.Context, at *raftnodetest.Box, space ident.ShardID, stop <-chan struct{}) {
	seen := map[string]time.Time{} // when first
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
