package relay

import (
	"sync"
	"time"

	"redhen/provision/ident"
)

// DefaultInvitedDailyByteLimit is the traffic that an invited circle may cause in 24 hours.
const DefaultInvitedDailyByteLimit = 50_000_000_000

// maxVisitorConns is the number of concurrent connections from the visitors of all circles.
const maxVisitorConns = 2048

// Limits for each circle.
const (
	maxVisitorConnsPerCircle = 512
	maxConcurrentRequests    = 64  // all peers that belong to no circle share one such allowance
	maxConcurrentChainReads  = 8   // all holders of invitations share one such allowance
	maxChangesPerMinute      = 120 // requests that write to disk
	maxOwnerChecksPerMinute  = 30  // registrations that look up TXT records
	maxProbesPerMinute       = 600
)

// circleLimits keeps one circle from using up the relay.
type circleLimits struct {
	visitors, requests, chainReads *concurrencyLimiter
	changes, ownerChecks, probes   *rateLimiter
}

func newCircleLimits() circleLimits {
	return circleLimits{
		visitors:    newConcurrencyLimiter(maxVisitorConnsPerCircle),
		requests:    newConcurrencyLimiter(maxConcurrentRequests),
		chainReads:  newConcurrencyLimiter(maxConcurrentChainReads),
		changes:     &rateLimiter{perMinute: maxChangesPerMinute},
		ownerChecks: &rateLimiter{perMinute: maxOwnerChecksPerMinute},
		probes:      &rateLimiter{perMinute: maxProbesPerMinute},
	}
}

// concurrencyLimiter limits the number of slots that each circle holds at a time.
type concurrencyLimiter struct {
	limit int

	mu     sync.Mutex
	counts map[ident.CircleID]int
}

func newConcurrencyLimiter(limit int) *concurrencyLimiter {
	return &concurrencyLimiter{limit: limit, counts: map[ident.CircleID]int{}}
}

// acquire takes a slot if one is free. Only the first call of release has an effect.
func (l *concurrencyLimiter) acquire(circle ident.CircleID) (release func(), ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.counts[circle] >= l.limit {
		return nil, false
	}
	l.counts[circle]++
	return sync.OnceFunc(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.counts[circle]--
	}), true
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
