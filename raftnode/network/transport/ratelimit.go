package transport

import (
	"context"
	"sync"
	"time"
)

// What a keeper's limit does. It holds for all bulk that leaves the box, to whomever, and
// nobody else can lift it. Bulk of the keeper's own goes first: while there is some, the
// rest gets an eighth.
const (
	limitRefreshInterval = time.Second            // how long a limit is taken to hold
	othersShareDivisor   = 8                      // the part that others' bulk has beside the keeper's own
	trafficActivePeriod  = time.Second            // how long the keeper's own bulk counts as under way
	burstDuration        = 160 * time.Millisecond // of the limit goes at once,
	minBurstBytes        = 1200                   // or a packet
)

// trafficClass is one of the two kinds of bulk.
type trafficClass struct {
	nextSendAt time.Time // when the next bytes may go
	lastSentAt time.Time // when some went last
}

// rateLimiter holds all bulk of a box to what its keeper gives.
type rateLimiter struct {
	mu             sync.Mutex // guards all below
	limitFunc      func(time.Time) int64
	bytesPerSecond int64     // bytes per second; 0 = no limit
	refreshedAt    time.Time // when limit was asked last
	keeperTraffic  trafficClass
	otherTraffic   trafficClass
}

// setLimitFunc gives another limit; nil is none.
func (s *rateLimiter) setLimitFunc(limit func(time.Time) int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.limitFunc, s.refreshedAt = limit, time.Time{}
}

// reserve takes n bytes and returns how long to wait before they go.
func (s *rateLimiter) reserve(now time.Time, n int, isKeeper bool) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.limitFunc == nil {
		return 0
	}
	if s.refreshedAt.IsZero() || now.Sub(s.refreshedAt) >= limitRefreshInterval {
		s.bytesPerSecond, s.refreshedAt = s.limitFunc(now), now
	}
	if s.bytesPerSecond <= 0 {
		s.keeperTraffic.nextSendAt, s.otherTraffic.nextSendAt = now, now
		return 0
	}
	class, other, fraction := &s.otherTraffic, &s.keeperTraffic, 1.0/othersShareDivisor
	if isKeeper {
		class, other, fraction = &s.keeperTraffic, &s.otherTraffic, 1-1.0/othersShareDivisor
	}
	if other.lastSentAt.IsZero() || now.Sub(other.lastSentAt) > trafficActivePeriod && other.nextSendAt.Before(now) {
		fraction = 1
	}
	if class.nextSendAt.Before(now) {
		class.nextSendAt = now
	}
	wait := class.nextSendAt.Sub(now)
	class.nextSendAt = class.nextSendAt.Add(time.Duration(float64(n) / (float64(s.bytesPerSecond) * fraction) * float64(time.Second)))
	class.lastSentAt = now
	return wait
}

// isLimited reports whether a limit held when bulk went last.
func (s *rateLimiter) isLimited() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.limitFunc != nil && s.bytesPerSecond > 0
}

// capBurst bounds what may be sent at once, so that a small limit holds within a second, too.
func (s *rateLimiter) capBurst(n int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bytesPerSecond <= 0 {
		return n
	}
	return min(n, max(int(float64(s.bytesPerSecond)*burstDuration.Seconds()), minBurstBytes))
}

type keeperTrafficKey struct{}

// WithKeeperTraffic says that what is sent on behalf of ctx is the keeper's own, and goes first.
func WithKeeperTraffic(ctx context.Context) context.Context {
	return context.WithValue(ctx, keeperTrafficKey{}, true)
}

// IsKeeperTraffic reports whether Own was said of ctx.
func IsKeeperTraffic(ctx context.Context) bool {
	own, _ := ctx.Value(keeperTrafficKey{}).(bool)
	return own
}

// SetUploadLimit bounds the bulk that leaves this box: limit returns bytes per second for a
// moment, zero for no limit. It is asked about once a second. Frames are not bulk.
func (p *P2PNetwork) SetUploadLimit(limit func(now time.Time) int64) {
	p.uplink.limiter.setLimitFunc(limit)
}
