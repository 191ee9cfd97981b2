package relay

import (
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/slots"
)

// DefaultInvitedDailyByteLimit is the traffic that an invited circle may cause in 24 hours.
const DefaultInvitedDailyByteLimit = 50_000_000_000

// maxVisitorConns is the number of concurrent connections from the visitors of all circles.
const maxVisitorConns = 2048

// Limits for each circle.
const (
	maxVisitorConnsPerCircle = 512
	maxVisitorConnsPerBox    = 120 // the four boxes that a flooded site reaches leave room in their circle
	maxConcurrentRequests    = 64  // all peers that belong to no circle share one such allowance
	maxConcurrentChainReads  = 8   // all holders of invitations share one such allowance
	maxChangesPerMinute      = 120 // requests that write to disk
	maxOwnerChecksPerMinute  = 30  // registrations that look up TXT records
	maxProbesPerMinute       = 600
)

// circleLimits keeps one circle from using up the relay.
type circleLimits struct {
	maxVisitors                    int
	visitors, requests, chainReads slots.Counter[ident.CircleID]
	changes, ownerChecks, probes   *rateLimiter
}

func newCircleLimits() circleLimits {
	return circleLimits{
		maxVisitors: maxVisitorConnsPerCircle,
		changes:     &rateLimiter{perMinute: maxChangesPerMinute},
		ownerChecks: &rateLimiter{perMinute: maxOwnerChecksPerMinute},
		probes:      &rateLimiter{perMinute: maxProbesPerMinute},
	}
}

// rateLimiter limits the events of each circle in fixed windows of one minute.
type rateLimiter struct {
	perMinute int

	mu          sync.Mutex
	windowStart time.Time
	counts      map[ident.CircleID]int
}

// allow counts an event and reports whether it is within the limit.
func (l *rateLimiter) allow(circle ident.CircleID, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.windowStart) >= time.Minute {
		l.windowStart, l.counts = now, map[ident.CircleID]int{}
	}
	l.counts[circle]++
	return l.counts[circle] <= l.perMinute
}
