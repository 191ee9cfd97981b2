package webxdc

import (
	"maps"
	"math"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"redhen/appliance/feature/sitehost/site"
	"redhen/provision/ident"
	"redhen/provision/slots"
	"redhen/raftnode/storage/manifest"
)

// Size limits in bytes. An update of up to maxInlineUpdateBytes is stored inline in the Raft log. A
// larger one is stored like any other file.
const (
	maxInlineUpdateBytes    = manifest.MaxInlineSize
	maxUpdateBytes          = 1 << 20
	maxAnonymousUpdateBytes = 128_000 // the size that webxdc guarantees to every app
)

// Quotas of one site. All anonymous visitors together get half of each quota, so that they cannot
// lock out the users of the circle.
const (
	maxUpdatesPerSite    = 50_000
	maxSiteUpdatesPerDay = 20_000
	maxBytesPerSite      = 256 << 20
)

// These constants limit the rate at which one box accepts webxdc updates. maxSiteUpdatesPerSecond
// applies to each site, separately for logged-in users and for anonymous visitors.
// maxAnonymousUpdatesPerMinute applies to each network address of anonymous visitors.
const (
	maxSiteUpdatesPerSecond      = 20
	maxAnonymousUpdatesPerMinute = 10
)

// These constants limit the long polls that wait at one box. All visitors share maxLongPolls, and
// maxLongPollsPerVisitor applies to a single visitor of a site.
// A request above a limit is told to poll again after overloadRetryDelaySeconds.
const (
	maxLongPolls, maxLongPollsPerVisitor = 256, 16
	overloadRetryDelaySeconds            = 5
)

// maxUpdateSizeFor returns the largest update, in bytes, that the visitor may send.
func maxUpdateSizeFor(v site.Visit) int {
	if v.UserID == "" {
		return maxAnonymousUpdateBytes
	}
	return maxUpdateBytes
}

// usageCounts holds the number of updates, the number of updates in the last 24 hours, and the
// total size of all updates.
type usageCounts struct{ updateCount, updateCountLast24h, totalBytes int64 }

func (c *usageCounts) add(e *indexEntry, now time.Time) {
	c.updateCount++
	c.totalBytes += e.size
	if now.Sub(time.UnixMilli(min(e.modTimeMillis, e.createdAtMillis))).Abs() < 24*time.Hour {
		c.updateCountLast24h++
	}
}

// siteUsage holds the counts of a site's stored webxdc updates that are needed to decide whether
// one more update fits the site's quotas.
type siteUsage struct {
	totalCounts, anonymousCounts usageCounts
	// updateModTimeMillis is the modification time that the update's file has or will get, in Unix
	// milliseconds.
	updateModTimeMillis int64
}

// measureUsage counts the stored webxdc updates in o and adds up their sizes, so that the caller
// can decide whether a new update with the key k fits the site's quotas.
func measureUsage(o updateOrder, k updateKey, now time.Time) siteUsage {
	t := siteUsage{updateModTimeMillis: now.UnixMilli()}
	for _, p := range o {
		if p.updateKey == k {
			return siteUsage{updateModTimeMillis: p.modTimeMillis} // the site has this update already, so no quota applies
		}
		t.updateModTimeMillis = max(t.updateModTimeMillis, p.modTimeMillis+1) // the new update must sort after all known updates, even if the boxes' clocks differ
		t.totalCounts.add(p.indexEntry, now)
		if p.author.IsAnonymous() {
			t.anonymousCounts.add(p.indexEntry, now)
		}
	}
	return t
}

// checkQuota returns an error response if an update of the given size would exceed a quota of the
// site.
func (u siteUsage) checkQuota(v site.Visit, k updateKey, size int) *errorResponse {
	used := u.totalCounts
	if k.author.IsAnonymous() {
		used = usageCounts{max(used.updateCount, 2*u.anonymousCounts.updateCount), max(used.updateCountLast24h, 2*u.anonymousCounts.updateCountLast24h), max(used.totalBytes, 2*u.anonymousCounts.totalBytes)}
	}
	switch {
	case used.updateCount >= maxUpdatesPerSite || used.totalBytes+int64(size) > maxBytesPerSite:
		return &errorResponse{status: http.StatusInsufficientStorage, Message: v.Translator.Translate("shared.full")}
	case used.updateCountLast24h >= maxSiteUpdatesPerDay:
		return &errorResponse{status: http.StatusTooManyRequests, Message: v.Translator.Translate("shared.today"), RetryAfterSeconds: 600}
	}
	return nil
}

// limitKey identifies the site, user or network to which a limit on webxdc updates or long polls
// applies. Fields that the limit does not depend on are zero.
type limitKey struct {
	site        ident.ShardID
	accountID   ident.AccountID
	network     netip.Prefix
	isAnonymous bool
}

// visitorLimitKey returns the key of a single visitor. A user is identified by account. An
// anonymous visitor is identified by IPv4 address, or by the IPv6 /64 prefix, which is what one
// household gets.
func visitorLimitKey(r *http.Request, v site.Visit) limitKey {
	if v.UserID != "" {
		return limitKey{accountID: v.UserID}
	}
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // the zero address is limited like any other
	return limitKey{network: slots.Network(from.Addr()), isAnonymous: true}
}

// rateLimiter limits how fast webxdc updates are accepted. For each site or network, it records the
// time at which the updates accepted so far stop counting against the limit.
type rateLimiter struct {
	mu             sync.Mutex
	exhaustedUntil map[limitKey]time.Time
	lastSweep      time.Time
}

func newRateLimiter() *rateLimiter { return &rateLimiter{exhaustedUntil: map[limitKey]time.Time{}} }

// admit counts one update against the rate limits. If a limit is exceeded, it returns an error that
// says when to retry.
func (l *rateLimiter) admit(r *http.Request, v site.Visit, now time.Time) *errorResponse {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.lastSweep).Abs() > time.Minute {
		maps.DeleteFunc(l.exhaustedUntil, func(_ limitKey, until time.Time) bool { return until.Before(now) || until.Sub(now) > time.Minute })
		l.lastSweep = now
	}
	all, one := limitKey{site: v.Site.ID, isAnonymous: v.UserID == ""}, visitorLimitKey(r, v)
	allUntil, wait := l.nextAllowance(all, now, maxSiteUpdatesPerSecond, time.Second)
	if one.isAnonymous {
		oneUntil, oneWait := l.nextAllowance(one, now, maxAnonymousUpdatesPerMinute, time.Minute)
		if wait = max(wait, oneWait); wait <= 0 {
			l.exhaustedUntil[one] = oneUntil
		}
	}
	if wait > 0 {
		return &errorResponse{status: http.StatusTooManyRequests, Message: v.Translator.Translate("shared.fast"), RetryAfterSeconds: int(math.Ceil(wait.Seconds()))}
	}
	l.exhaustedUntil[all] = allUntil
	return nil
}

// nextAllowance computes the effect of one more update under a limit of n updates per window for
// the key k. until is the time at which the updates of k, including this one, would stop counting
// against the limit. wait is how long the update must wait, and is zero or negative if it is
// allowed at once.
func (l *rateLimiter) nextAllowance(k limitKey, now time.Time, n, window time.Duration) (until time.Time, wait time.Duration) {
	until = now.Add(max(l.exhaustedUntil[k].Sub(now), 0) + window/n)
	return until, until.Sub(now) - window
}

// longPollLimiter counts and limits the requests that are waiting for new updates.
type longPollLimiter struct {
	polls slots.Counter[limitKey]
	all   *slots.Pool

	mu            sync.Mutex
	shutdownChans map[*http.Server]chan struct{}
}

func newLongPollLimiter() *longPollLimiter {
	return &longPollLimiter{all: slots.NewPool(maxLongPolls, 0, 0), shutdownChans: map[*http.Server]chan struct{}{}}
}

// acquire counts a request as waiting until release is called. It returns a nil release if too many
// requests are waiting. The shutdown channel is closed when the request's HTTP server shuts down.
func (l *longPollLimiter) acquire(r *http.Request, v site.Visit) (shutdown <-chan struct{}, release func()) {
	one := visitorLimitKey(r, v)
	one.site = v.Site.ID
	releaseOne, ok := l.polls.Acquire(one, maxLongPollsPerVisitor)
	if !ok {
		return nil, nil
	}
	releaseAll, ok := l.all.TryAcquire(slots.FromContext(r.Context()))
	if !ok {
		releaseOne()
		return nil, nil
	}
	return l.shutdownChan(r), func() { releaseOne(); releaseAll() }
}

// shutdownChan returns a channel that is closed when the HTTP server of r shuts down, or nil if r
// has no server.
func (l *longPollLimiter) shutdownChan(r *http.Request) <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	srv, _ := r.Context().Value(http.ServerContextKey).(*http.Server)
	if srv != nil && l.shutdownChans[srv] == nil {
		shutdown := make(chan struct{})
		l.shutdownChans[srv] = shutdown
		srv.RegisterOnShutdown(sync.OnceFunc(func() { close(shutdown) }))
	}
	return l.shutdownChans[srv]
}
