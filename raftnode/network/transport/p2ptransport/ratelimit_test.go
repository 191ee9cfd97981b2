package p2ptransport_test

import (
	"context"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/network/transport/p2ptransport"
	"redhen/raftnode/network/transport/transporttest"
)

// measureBytesSent sends from one box to another for the given duration under a bandwidth limit. It
// opens one stream for each element of isKeeper, which tells whether that stream carries the
// keeper's own data. It returns the number of bytes that each stream sent.
func measureBytesSent(t *testing.T, limit int64, duration time.Duration, isKeeper ...bool) (bytes []int64) {
	bytes = make([]int64, len(isKeeper))
	synctest.Test(t, func(t *testing.T) {
		m := transporttest.NewMemNetwork(1)
		a, stopA := startOnMemNetwork(t, m, annaBox)
		b, stopB := startOnMemNetwork(t, m, bertBox)
		a.SetUploadLimit(func(time.Time) int64 { return limit })
		b.Handle("drop", func(_ context.Context, _ ident.BoxID, s transport.Stream) { io.Copy(io.Discard, s) })
		var streams []transport.Stream
		var wg sync.WaitGroup
		for i, keeperStream := range isKeeper {
			ctx := t.Context()
			if keeperStream {
				ctx = transport.WithKeeperTraffic(ctx)
			}
			s, err := a.Dial(ctx, bertBox, "drop")
			if err != nil {
				t.Fatal(err)
			}
			streams = append(streams, s)
			wg.Go(func() { bytes[i], _ = io.Copy(s, endlessReader{}) })
		}
		time.Sleep(duration)
		for _, s := range streams {
			s.Reset()
		}
		wg.Wait()
		m.Close()
		stopA()
		stopB()
	})
	return bytes
}

// TestUploadLimit_AppliesToAllStreams checks that the limit applies to the sum of all bulk streams.
func TestUploadLimit_AppliesToAllStreams(t *testing.T) {
	const seconds, limit = 60, 100_000
	all := measureBytesSent(t, limit, seconds*time.Second, false, false, false)
	total := all[0] + all[1] + all[2]
	if total > limit*seconds+3*p2ptransport.UnpacedInitialBytes || total < limit*seconds*8/10 {
		t.Errorf("%d bytes in %d s at %d a second", total, seconds, limit)
	}
}

// TestUploadLimit_PrefersKeeperTraffic checks that other data gets an eighth of the limit while the
// keeper's own data is being sent, and that the keeper's data alone can use the whole limit.
func TestUploadLimit_PrefersKeeperTraffic(t *testing.T) {
	const seconds, limit = 60, 100_000
	both := measureBytesSent(t, limit, seconds*time.Second, false, true, false)
	if own, rest := both[1], both[0]+both[2]; own < 5*rest || rest < limit*seconds/20 {
		t.Errorf("%d bytes of the keeper's own, %d of others'", own, rest)
	}
	if alone := measureBytesSent(t, limit, seconds*time.Second, true); alone[0] < limit*seconds*8/10 {
		t.Errorf("the keeper's own alone: %d bytes", alone[0])
	}
}
