package p2p

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"

	"redhen/provision/ident"
)

const (
	rejectionLogInterval = time.Hour // a box that keeps coming is logged so often
	maxTrackedRejections = 256       // remembered
)

// rejectionLogLimiter remembers whom we turned away, so that the log says it once.
type rejectionLogLimiter struct {
	mu         sync.Mutex
	lastLogged map[ident.BoxID]time.Time
}

// shouldLog reports whether it is time to log that the box was turned away.
func (s *rejectionLogLimiter) shouldLog(box ident.BoxID, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if at, ok := s.lastLogged[box]; ok && now.Sub(at) < rejectionLogInterval {
		return false
	}
	if s.lastLogged == nil || len(s.lastLogged) >= maxTrackedRejections {
		s.lastLogged = map[ident.BoxID]time.Time{}
	}
	s.lastLogged[box] = now
	return true
}

// logRejection logs that a box wanted what it may not have.
func (h *Host) logRejection(box ident.BoxID, requested string) {
	if h.rejectionLog.shouldLog(box, time.Now()) {
		h.log.Info("stranger turned away", "box", box, "wanted", requested)
	}
}

// Protocols returns the names of all that this box answers to, libp2p's own included.
func (h *Host) Protocols() []string {
	list := protocol.ConvertToStrings(h.libp2pHost.Mux().Protocols())
	slices.Sort(list)
	return list
}

// IsRemoteReset reports whether the other box reset a stream, as it does when it turns a stranger away.
// A connection that broke is not a reset.
func IsRemoteReset(err error) bool {
	reset, ok := errors.AsType[*network.StreamError](err)
	return ok && reset.Remote
}
