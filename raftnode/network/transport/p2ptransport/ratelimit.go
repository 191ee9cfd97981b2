package p2ptransport

import (
	"sync"
	"time"
)

// These constants tune the upload limit that a keeper sets for their box. The limit applies to all
// bulk data that leaves the box, whatever its destination, and only the keeper can lift it. The
// keeper's own data has priority: while it is being sent, all other data gets an eighth of the
// limit.
const (
	limitRefreshInterval = time.Second            // how long the limit is cached
	othersShareDivisor   = 8                      // other data gets 1/8 of the limit while the keeper's data is sent
	trafficActivePeriod  = time.Second            // how long traffic counts as active after its last write
	burstDuration        = 160 * time.Millisecond // at most as much data is sent at once as the upload limit allows in this time
	minBurstBytes        = 1200                   // a burst is at least one packet
)

// trafficClassState is the state of one of the two classes of bulk data: the keeper's own and everybody
// else's.
type trafficClassState struct {
	nextSendAt time.Time // when the next bytes may be sent
	lastSentAt time.Time // when bytes were last sent
}

// rateLimiter applies the keeper's bandwidth limit to all bulk data that a box sends.
type rateLimiter struct {
	mu               sync.Mutex // guards the fields below
	limitFunc        func(time.Time) int64
	bytesPerSecond   int64     // the limit that limitFunc last returned; 0 means no limit
	limitRefreshedAt time.Time // when limitFunc was last called
	keeperTraffic    trafficClassState
	otherTraffic     trafficClassState
}

// setLimitFunc replaces the function that returns the limit. Nil means no limit.
func (l *rateLimiter) setLimitFunc(limit func(time.Time) int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.limitFunc, l.limitRefreshedAt = limit, time.Time{}
}

// reserve accounts for n bytes and returns how long to wait before sending them.
func (l *rateLimiter) reserve(now time.Time, n int, isKeeper bool) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.limitFunc == nil {
		return 0
	}
	if l.limitRefreshedAt.IsZero() || now.Sub(l.limitRefreshedAt) >= limitRefreshInterval {
		l.bytesPerSecond, l.limitRefreshedAt = l.limitFunc(now), now
	}
	if l.bytesPerSecond <= 0 {
		l.keeperTraffic.nextSendAt, l.otherTraffic.nextSendAt = now, now
		return 0
	}
	class, other, fraction := &l.otherTraffic, &l.keeperTraffic, 1.0/othersShareDivisor
	if isKeeper {
		class, other, fraction = &l.keeperTraffic, &l.otherTraffic, 1-1.0/othersShareDivisor
	}
	if other.lastSentAt.IsZero() || now.Sub(other.lastSentAt) > trafficActivePeriod && other.nextSendAt.Before(now) {
		fraction = 1
	}
	if class.nextSendAt.Before(now) {
		class.nextSendAt = now
	}
	wait := class.nextSendAt.Sub(now)
	class.nextSendAt = class.nextSendAt.Add(time.Duration(float64(n) / (float64(l.bytesPerSecond) * fraction) * float64(time.Second)))
	class.lastSentAt = now
	return wait
}

// isLimited reports whether a limit was in effect when bulk data was last sent.
func (l *rateLimiter) isLimited() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.limitFunc != nil && l.bytesPerSecond > 0
}

// capBurst returns how many of n bytes may be sent at once. Small bursts ensure that a low upload
// limit is met within each second, and not only on average.
func (l *rateLimiter) capBurst(n int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.bytesPerSecond <= 0 {
		return n
	}
	return min(n, max(int(float64(l.bytesPerSecond)*burstDuration.Seconds()), minBurstBytes))
}

// SetUploadLimit limits the bulk data that leaves this box. The limit function returns the rate in
// bytes per second for a given time, or zero for no limit. It is called about once a second. The
// limit does not apply to the small messages sent with [P2PNetwork.Send], such as those of Raft.
func (p *P2PNetwork) SetUploadLimit(limit func(now time.Time) int64) {
	p.uplink.limiter.setLimitFunc(limit)
}
