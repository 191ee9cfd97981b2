package p2p

import (
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/protocol"

	"redhen/provision/ident"
)

const (
	rejectionLogInterval    = time.Hour // minimum time between log lines for one peer
	maxTrackedRejectedPeers = 256       // peers that the limiter remembers
)

// rejectionLogLimiter remembers recently rejected peers, so that repeated rejections do not flood
// the log.
type rejectionLogLimiter struct {
	mu           sync.Mutex
	lastLoggedAt map[ident.BoxID]time.Time
}

// shouldLog reports whether a rejection of box should be logged now, and if so records the time.
func (l *rejectionLogLimiter) shouldLog(box ident.BoxID, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if at, ok := l.lastLoggedAt[box]; ok && now.Sub(at) < rejectionLogInterval {
		return false
	}
	if l.lastLoggedAt == nil || len(l.lastLoggedAt) >= maxTrackedRejectedPeers {
		l.lastLoggedAt = map[ident.BoxID]time.Time{}
	}
	l.lastLoggedAt[box] = now
	return true
}

// logRejection logs, with rate limiting, that box was denied what it requested.
func (h *Host) logRejection(box ident.BoxID, requested string) {
	if h.rejectionLogLimiter.shouldLog(box, time.Now()) {
		h.log.Info("rejected a peer that is not a member", "box", box, "wanted", requested)
	}
}

// Protocols returns the sorted IDs of all protocols that this host serves, including libp2p's own.
func (h *Host) Protocols() []string {
	list := protocol.ConvertToStrings(h.libp2pHost.Mux().Protocols())
	slices.Sort(list)
	return list
}
