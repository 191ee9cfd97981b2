package p2p

import (
	"context"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
)

// A connection on which something comes with every beat needs no beats of ours to be known alive. Counted in beats:
const (
	youngBeats    = 10 // a new connection has them all the same, until its round trip is known
	beatAnyway    = 30 // and any has one so often: our address may have changed
	measuredBeats = 5  // for which Measure holds
)

// Heard notes that something came on a stream. Who calls it at least once a beat spares the connection most of its beats.
func (h *Host) Heard(s Stream) {
	ns, ok := s.(network.Stream)
	if !ok {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if st := h.conns[ns.Conn()]; st != nil {
		st.heard = time.Now()
	}
}

// Measure spares no connection its next few beats, so that round trips and our own address are fresh.
func (h *Host) Measure() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.measured = time.Now()
}

// awaitBeat waits until the next beat on a connection is due; it reports false when ctx ended first.
func (h *Host) awaitBeat(ctx context.Context, st *conn) bool {
	last := time.Now()
	for wait, spared := h.cfg.Beat, false; pause(ctx, wait); spared = true {
		h.mu.Lock()
		wait = time.Until(st.heard.Add(h.cfg.Beat + h.cfg.Beat/4))
		wanted := time.Since(h.measured) < measuredBeats*h.cfg.Beat || time.Since(st.since) < youngBeats*h.cfg.Beat
		h.mu.Unlock()
		if wait <= 0 && spared {
			h.Measure() // it may be our own line that has changed
		}
		if wait <= 0 || wanted || time.Since(last) >= beatAnyway*h.cfg.Beat {
			return true
		}
	}
	return false
}
