package stripe

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go"
)

func TestDialMost_LeavesOutStalledHandshakes(t *testing.T) {
	const rtt = 600 * time.Millisecond
	for name, tt := range map[string]struct {
		stalled   int32
		wantConns int
		maxWait   time.Duration
	}{
		"none":     {stalled: 0, wantConns: 17, maxWait: 2 * rtt},
		"one":      {stalled: 1, wantConns: 16, maxWait: 4 * rtt},
		"half":     {stalled: 8, wantConns: 9, maxWait: 4 * rtt},
		"too many": {stalled: 9, wantConns: 0, maxWait: dialTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var dials atomic.Int32
				began := time.Now()
				conns, err := dialMost(t.Context(), rtt, func(ctx context.Context) (*quic.Conn, error) {
					if dials.Add(1) <= tt.stalled {
						<-ctx.Done()
						return nil, ctx.Err()
					}
					time.Sleep(rtt)
					return new(quic.Conn), nil
				})
				if len(conns) != tt.wantConns || (err == nil) != (tt.wantConns > 0) {
					t.Errorf("got %d connections and the error %v, want %d connections", len(conns), err, tt.wantConns)
				}
				if wait := time.Since(began); wait > tt.maxWait {
					t.Errorf("took %v, want at most %v", wait, tt.maxWait)
				}
			})
		})
	}
}
