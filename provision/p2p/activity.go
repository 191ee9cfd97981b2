package p2p

import (
	"context"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
)

// A connection on which something comes with every beat needs no beats of ours to be known alive. Counted in beats:
const (
	warmupHeartbeats = 10 // a new connection has them all the same, until its round trip is known
	maxHeartbeatGap  = 30 // and any has one so often: our address may have changed
	forcedHeartbeats = 5  // for which Measure holds
)

// RecordActivity notes that something came on a stream. Who calls it at least once a beat spares the connection most of its beats.
func (h *Host) RecordActivity(s Stream) {
	ns, ok := s.(network.Stream)
	if !ok {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if st := h.connStates[ns.Conn()]; st != nil {
		st.lastActivity = time.Now()
	}
}

// ForceHeartbeats spares no connection its next few beats, so that round trips and our own address are fresh.
func (h *Host) ForceHeartbeats() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.heartbeatsForcedAt = time.Now()
}

// waitForNextHeartbeat waits until the next beat on a connection is due; it reports false when ctx ended first.
func (h *Host) waitForNextHeartbeat(ctx context.Context, st *connState) bool {
	last := time.Now()
	for wait, skipped := h.cfg.HeartbeatInterval, false; sleepCtx(ctx, wait); skipped = true {
		h.mu.Lock()
		wait = time.Until(st.lastActivity.Add(h.cfg.HeartbeatInterval + h.cfg.HeartbeatInterval/4))
		forced := time.Since(h.heartbeatsForcedAt) < forcedHeartbeats*h.cfg.HeartbeatInterval || time.Since(st.startedAt) < warmupHeartbeats*h.cfg.HeartbeatInterval
		h.mu.Unlock()
		if wait <= 0 && skipped {
			h.ForceHeartbeats() // it may be our own line that has changed
		}
		if wait <= 0 || forced || time.Since(last) >= maxHeartbeatGap*h.cfg.HeartbeatInterval {
			return true
		}
	}
	return false
}
