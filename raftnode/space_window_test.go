package raftnode_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/raftnodetest"
)

// putMany writes n files of a size, so many at once, and returns how long that took, and how many are kept in one house alone.
func putMany(t *testing.T, ctx context.Context, b *raftnodetest.Box, space ident.ShardID, n, size, atOnce int) (time.Duration, int64) {
	var next, alone atomic.Int64
	var wg sync.WaitGroup
	began := time.Now()
	for range atOnce {
		wg.Go(func() {
			for i := next.Add(1); i <= int64(n); i = next.Add(1) {
				data := make([]byte, size)
				rand.NewChaCha8([32]byte{byte(i), byte(i >> 8), byte(n)}).Read(data)
				if _, kept, err := b.Put(ctx, space, fmt.Sprint(size, "-", n, "-", i), data); err != nil {
					t.Error(err)
				} else if kept < 2 {
					alone.Add(1)
				}
			}
		})
	}
	wg.Wait()
	return time.Since(began), alone.Load()
}

// Small files share their round trips, whether their bytes ride in the log or are a chunk.
func TestManySmallFilesShareTheirRoundTrips(t *testing.T) {
	inCircle(t, []string{"oak", "mill", "hill"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		const trip = 100 * time.Millisecond
		space, oak, mill := newSpace(t, ctx, c, 3), c.Box("oak"), c.Box("mill")
		c.Mesh.SetLinks(transport.Link{Latency: trip / 2})
		putMany(t, ctx, oak, space, 5, 10, 1) // it leads
		for _, row := range []struct {
			n, size, atOnce int
			trips           time.Duration
		}{{1, 20_000, 1, 2}, {480, 100, 128, 7}, {96, 20_000, 96, 6}} { // the window begins at 32
			time.Sleep(time.Second)
			if took, alone := putMany(t, ctx, oak, space, row.n, row.size, row.atOnce); took > (row.trips+1)*trip-trip/10 || alone > 0 {
				t.Errorf("%+v: %v, %d in one house", row, took, alone)
			}
		}

		// On a thin line beats wait behind what is sent. In three round trips it carries 15 writes at most, and each lets two more follow the first 32.
		time.Sleep(time.Second)
		c.Mesh.SetUpload(oak.Key.BoxID(), 100_000)
		sent := func() int64 { return c.Mesh.Traffic(oak.Key.BoxID(), mill.Key.BoxID()).FrameBytes }
		before := sent()
		var early atomic.Int64
		time.AfterFunc(3*trip, func() { early.Store(sent() - before) })
		if _, alone := putMany(t, ctx, oak, space, 100, 2000, 100); alone > 0 || early.Load() > (32+2*15)*2300 {
			t.Errorf("%d in one house; %d bytes were handed to the line at first", alone, early.Load())
		}
	})
}
