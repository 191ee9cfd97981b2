package transport

import (
	"context"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident"
)

// measureBytesSent has a box send to another from several streams for a while, each its own or
// not, under a limit, and returns the bytes that each sent.
func measureBytesSent(t *testing.T, limit int64, duration time.Duration, isKeeper ...bool) (bytes []int64) {
	bytes = make([]int64, len(isKeeper))
	synctest.Test(t, func(t *testing.T) {
		m := NewMemNetwork(1)
		a, stopA := startOnMemNetwork(t, m, annaBox)
		b, stopB := startOnMemNetwork(t, m, bertBox)
		a.SetUploadLimit(func(time.Time) int64 { return limit })
		b.Handle("drop", func(_ context.Context, _ ident.BoxID, s Stream) { io.Copy(io.Discard, s) })
		var streams []Stream
		var wg sync.WaitGroup
		for i, keeperStream := range isKeeper {
			ctx := t.Context()
			if keeperStream {
				ctx = WithKeeperTraffic(ctx)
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

// TestUploadLimit_AppliesToAllStreams for all bulk together, whoever wants it.
func TestUploadLimit_AppliesToAllStreams(t *testing.T) {
	const seconds, limit = 60, 100_000
	all := measureBytesSent(t, limit, seconds*time.Second, false, false, false)
	total := all[0] + all[1] + all[2]
	if total > limit*seconds+3*unpacedInitialBytes || total < limit*seconds*8/10 {
		t.Errorf("%d bytes in %d s at %d a second", total, seconds, limit)
	}
}

// TestUploadLimit_PrefersKeeperTraffic: beside it the rest gets an eighth, and all of it when
// there is nothing of the keeper's own.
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

// TestRateLimiter_PicksUpChangedLimit within two seconds of what the keeper says.
func TestRateLimiter_PicksUpChangedLimit(t *testing.T) {
	var s rateLimiter
	now, limit := time.Unix(100, 0), int64(0)
	s.setLimitFunc(func(time.Time) int64 { return limit })
	if s.reserve(now, 1<<20, false); s.reserve(now, 1, false) != 0 {
		t.Error("held back without a limit")
	}
	limit, now = 1000, now.Add(time.Second)
	if s.reserve(now, 5000, false); s.reserve(now, 1, false) != 5*time.Second {
		t.Error("the limit is not taken")
	}
	limit, now = 0, now.Add(time.Second)
	if s.reserve(now, 1, false) != 0 {
		t.Error("the limit was lifted, and holds")
	}
}
