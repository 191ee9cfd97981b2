package webxdc

import (
	"maps"
	"math"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"redhen/appliance/feature/site"
	"redhen/provision/ident"
	"redhen/raftnode/storage/manifest"
)

// Sizes in bytes. An update of up to maxInlineUpdateBytes rides in the log; a larger one is stored as files are.
const (
	maxInlineUpdateBytes    = manifest.MaxInlineSize
	maxUpdateBytes          = 1 << 20
	maxAnonymousUpdateBytes = 128_000 // what webxdc promises every app
)

// What a site takes. Strangers together get half of each, so that they cannot shut the circle out.
const (
	maxUpdatesPerSite = 50_000
	maxUpdatesPerDay  = 20_000
	maxBytesPerSite   = 256 << 20
)

// How fast a box takes updates: of a site from its people, the same from its strangers, and from one address of strangers.
const (
	maxSiteUpdatesPerSecond      = 20
	maxAnonymousUpdatesPerMinute = 10
)

// How many requests wait at a box: of the circle, of all strangers, and of one visitor. Others ask again after overloadPauseSeconds seconds.
const (
	maxLongPolls, maxLongPollsPerVisitor = 128, 16
	overloadPauseSeconds                 = 5
)

func maxUpdateSizeFor(v site.Visit) int {
	if v.User == "" {
		return maxAnonymousUpdateBytes
	}
	return maxUpdateBytes
}

type usageCounts struct{ updates, updatesToday, totalBytes int64 }

func (a *usageCounts) add(e *indexEntry, now time.Time) {
	a.updates++
	a.totalBytes += e.size
	if now.Sub(time.UnixMilli(min(e.timestamp, e.storedAt))).Abs() < 24*time.Hour {
		a.updatesToday++
	}
}

// siteUsage is what a site has, as far as it matters to one update.
type siteUsage struct {
	total, anonymous usageCounts
	// alreadyStored says that it has that update; at is the time which that has, or shall get.
	alreadyStored bool
	timestamp     int64
}

func measureUsage(o updateOrder, k updateKey, now time.Time) siteUsage {
	t := siteUsage{timestamp: now.UnixMilli()}
	for _, p := range o {
		if p.updateKey == k {
			return siteUsage{alreadyStored: true, timestamp: p.timestamp}
		}
		t.timestamp = max(t.timestamp, p.timestamp+1) // whatever the clocks say, it comes behind those that are known
		t.total.add(p.indexEntry, now)
		if p.author.IsAnonymous() {
			t.anonymous.add(p.indexEntry, now)
		}
	}
	return t
}

func (t siteUsage) checkQuota(v site.Visit, k updateKey, size int) *errorResponse {
	used := t.total
	if k.author.IsAnonymous() {
		used = usageCounts{max(used.updates, 2*t.anonymous.updates), max(used.updatesToday, 2*t.anonymous.updatesToday), max(used.totalBytes, 2*t.anonymous.totalBytes)}
	}
	switch {
	case used.updates >= maxUpdatesPerSite || used.totalBytes+int64(size) > maxBytesPerSite:
		return &errorResponse{status: http.StatusInsufficientStorage, Message: v.Translator.Translate("shared.full")}
	case used.updatesToday >= maxUpdatesPerDay:
		return &errorResponse{status: http.StatusTooManyRequests, Message: v.Translator.Translate("shared.today"), RetryAfterSeconds: 600}
	}
	return nil
}

// A party is whom a limit is for. What is zero does not matter.
type limitKey struct {
	site      ident.ShardID
	accountID ident.AccountID
	network   netip.Prefix
	anonymous bool
}

// visitorLimitKey is a person; or for strangers an IPv4 address, or the /64 that one house has of IPv6.
func visitorLimitKey(r *http.Request, v site.Visit) limitKey {
	if v.User != "" {
		return limitKey{accountID: v.User}
	}
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // zero is an address like any other
	addr := from.Addr().Unmap().WithZone("")
	network, _ := addr.Prefix(min(addr.BitLen(), 64))
	return limitKey{network: network, anonymous: true}
}

// rateLimiter knows until when each party has used up what it may send.
type rateLimiter struct {
	mu             sync.Mutex
	exhaustedUntil map[limitKey]time.Time
	lastSweep      time.Time
}

func newRateLimiter() *rateLimiter { return &rateLimiter{exhaustedUntil: map[limitKey]time.Time{}} }

// admit counts an update, or says when to come again.
func (p *rateLimiter) admit(r *http.Request, v site.Visit, now time.Time) *errorResponse {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Sub(p.lastSweep).Abs() > time.Minute {
		maps.DeleteFunc(p.exhaustedUntil, func(_ limitKey, until time.Time) bool { return until.Before(now) || until.Sub(now) > time.Minute })
		p.lastSweep = now
	}
	all, one := limitKey{site: v.Site.ID, anonymous: v.User == ""}, visitorLimitKey(r, v)
	allUntil, wait := p.nextAllowance(all, now, maxSiteUpdatesPerSecond, time.Second)
	if one.anonymous {
		oneUntil, oneWait := p.nextAllowance(one, now, maxAnonymousUpdatesPerMinute, time.Minute)
		if wait = max(wait, oneWait); wait <= 0 {
			p.exhaustedUntil[one] = oneUntil
		}
	}
	if wait > 0 {
		return &errorResponse{status: http.StatusTooManyRequests, Message: v.Translator.Translate("shared.fast"), RetryAfterSeconds: int(math.Ceil(wait.Seconds()))}
	}
	p.exhaustedUntil[all] = allUntil
	return nil
}

// nextAllowance returns until when a party that may send n in a span has used it up with one more, and how long that one must wait.
func (p *rateLimiter) nextAllowance(k limitKey, now time.Time, n, window time.Duration) (until time.Time, wait time.Duration) {
	until = now.Add(max(p.exhaustedUntil[k].Sub(now), 0) + window/n)
	return until, until.Sub(now) - window
}

// longPollLimiter counts the requests that wait for news.
type longPollLimiter struct {
	mu            sync.Mutex
	activePolls   map[limitKey]int
	shutdownChans map[*http.Server]chan struct{}
}

func newLongPollLimiter() *longPollLimiter {
	return &longPollLimiter{activePolls: map[limitKey]int{}, shutdownChans: map[*http.Server]chan struct{}{}}
}

// acquire counts one in until leave is called, which is nil when there are too many. Ending is closed when its door shuts.
func (w *longPollLimiter) acquire(r *http.Request, v site.Visit) (shutdown <-chan struct{}, release func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	all, one := limitKey{anonymous: v.User == ""}, visitorLimitKey(r, v)
	one.site = v.Site.ID
	if w.activePolls[all] >= maxLongPolls || w.activePolls[one] >= maxLongPollsPerVisitor {
		return nil, nil
	}
	w.activePolls[all]++
	w.activePolls[one]++
	return w.shutdownChan(r), func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.activePolls[all]--
		if w.activePolls[one]--; w.activePolls[one] == 0 {
			delete(w.activePolls, one)
		}
	}
}

func (w *longPollLimiter) shutdownChan(r *http.Request) <-chan struct{} {
	srv, _ := r.Context().Value(http.ServerContextKey).(*http.Server)
	if srv != nil && w.shutdownChans[srv] == nil {
		shutdown := make(chan struct{})
		w.shutdownChans[srv] = shutdown
		srv.RegisterOnShutdown(sync.OnceFunc(func() { close(shutdown) }))
	}
	return w.shutdownChans[srv]
}
