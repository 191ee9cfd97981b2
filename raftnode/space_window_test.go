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
	"redhen/provision/testtier"
	"redhen/raftnode/network/transport/transporttest"
	"redhen/raftnode/raftnodetest"
)

// putConcurrently writes n files of the given size with the given concurrency. It returns the
// elapsed time and the number of writes that were durable in only one house.
func putConcurrently(t *testing.T, ctx context.Context, b *raftnodetest.Box, space ident.ShardID, n, size, concurrency int) (time.Duration, int64) {
	var next, singleCopy atomic.Int64
	var wg sync.WaitGroup
	began := time.Now()
	for range concurrency {
		wg.Go(func() {
			for i := next.Add(1); i <= int64(n); i = next.Add(1) {
				data := make([]byte, size)
				rand.NewChaCha8([32]byte{byte(i), byte(i >> 8), byte(n)}).Read(data)
				if _, copies, err := b.PutFile(ctx, space, fmt.Sprint(size, "-", n, "-", i), data); err != nil {
					t.Error(err)
				} else if copies < 2 {
					singleCopy.Add(1)
				}
			}
		})
	}
	wg.Wait()
	return time.Since(began), singleCopy.Load()
}

// TestWrite_SmallFilesShareRoundTrips checks that concurrent writes of small files share their
// round trips, whether the content is inline in the log entry or stored as a chunk.
func TestWrite_SmallFilesShareRoundTrips(t *testing.T) {
	testtier.LongOnly(t)
	withCircle(t, []string{"oak", "mill", "hill"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		const trip = 100 * time.Millisecond
		space, oak, mill := createSpace(t, ctx, c, 3), c.Box("oak"), c.Box("mill")
		c.Network.SetDefaultLink(transporttest.LinkConfig{Latency: trip / 2})
		putConcurrently(t, ctx, oak, space, 5, 10, 1) // makes oak the leader
		for _, row := range []struct {
			n, size, concurrency int
			trips                time.Duration
		}{{1, 20_000, 1, 2}, {480, 100, 128, 7}, {96, 20_000, 96, 6}} { // the send window starts at 32
			time.Sleep(time.Second)
			if took, singleCopy := putConcurrently(t, ctx, oak, space, row.n, row.size, row.concurrency); took > (row.trips+1)*trip-trip/10 || singleCopy > 0 {
				t.Errorf("%+v: %v, %d in one house", row, took, singleCopy)
			}
		}

		// On a slow uplink, heartbeats queue behind the data that was sent, so the number of writes
		// in flight must stay small. The send window starts at 32 writes, and each committed write
		// lets two more be sent. This uplink carries at most 15 writes in three round trips, so at
		// most 32+2*15 may be sent in that time.
		time.Sleep(time.Second)
		c.Network.SetUploadRate(oak.BoxKey.BoxID(), 100_000)
		sent := func() int64 { return c.Network.Traffic(oak.BoxKey.BoxID(), mill.BoxKey.BoxID()).FrameBytes }
		before := sent()
		var early atomic.Int64
		time.AfterFunc(3*trip, func() { early.Store(sent() - before) })
		if _, singleCopy := putConcurrently(t, ctx, oak, space, 100, 2000, 100); singleCopy > 0 || early.Load() > (32+2*15)*2300 {
			t.Errorf("%d in one house; %d bytes were handed to the line at first", singleCopy, early.Load())
		}
	})
}
