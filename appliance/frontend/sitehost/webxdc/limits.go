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

// Sizes in bytes. An update of up to maxRecord rides in the log; a larger one is stored as files are.
const (
	maxRecord         = manifest.InlineMax
	maxUpdate         = 1 << 20
	maxStrangerUpdate = 128_000 // what webxdc promises every app
)

// What a site takes. Strangers together get half of each, so that they cannot shut the circle out.
const (
	maxUpdates = 50_000
	maxADay    = 20_000
	maxBytes   = 256 << 20
)

// How fast a box takes updates: of a site from its people, the same from its strangers, and from one address of strangers.
const (
	siteASecond     = 20
	strangerAMinute = 10
)

// How many requests wait at a box: of the circle, of all strangers, and of one visitor. Others ask again after crowdedPause seconds.
const (
	maxWaiting, maxWaitingOfOne = 128, 16
	crowdedPause                = 5
)

func maxSize(v site.Visit) int {
	if v.Who == "" {
		return maxStrangerUpdate
	}
	return maxUpdate
}

type amount struct{ updates, today, bytes int64 }

func (a *amount) add(e *entry, now time.Time) {
	a.updates++
	a.bytes += e.size
	if now.Sub(time.UnixMilli(min(e.at, e.came))).Abs() < 24*time.Hour {
		a.today++
	}
}

// tally is what a site has, as far as it matters to one update.
type tally struct {
	all, strangers amount
	// there says that it has that update; at is the time which that has, or shall get.
	there bool
	at    int64
}

func count(o order, k key, now time.Time) tally {
	t := tally{at: now.UnixMilli()}
	for _, p := range o {
		if p.key == k {
			return tally{there: true, at: p.at}
		}
		t.at = max(t.at, p.at+1) // whatever the clocks say, it comes behind those that are known
		t.all.add(p.entry, now)
		if p.by.Stranger() {
			t.strangers.add(p.entry, now)
		}
	}
	return t
}

func (t tally) refuse(v site.Visit, k key, size int) *refusal {
	has := t.all
	if k.by.Stranger() {
		has = amount{max(has.updates, 2*t.strangers.updates), max(has.today, 2*t.strangers.today), max(has.bytes, 2*t.strangers.bytes)}
	}
	switch {
	case has.updates >= maxUpdates || has.bytes+int64(size) > maxBytes:
		return &refusal{status: http.StatusInsufficientStorage, Why: v.Words.Say("shared.full")}
	case has.today >= maxADay:
		return &refusal{status: http.StatusTooManyRequests, Why: v.Words.Say("shared.today"), Again: 600}
	}
	return nil
}

// A party is whom a limit is for. What is zero does not matter.
type party struct {
	site     ident.ShardID
	who      ident.AccountID
	from     netip.Prefix
	stranger bool
}

// visitorOf is a person; or for strangers an IPv4 address, or the /64 that one house has of IPv6.
func visitorOf(r *http.Request, v site.Visit) party {
	if v.Who != "" {
		return party{who: v.Who}
	}
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // zero is an address like any other
	addr := from.Addr().Unmap().WithZone("")
	network, _ := addr.Prefix(min(addr.BitLen(), 64))
	return party{from: network, stranger: true}
}

// paces knows until when each party has used up what it may send.
type paces struct {
	mu    sync.Mutex
	until map[party]time.Time
	swept time.Time
}

func newPaces() *paces { return &paces{until: map[party]time.Time{}} }

// admit counts an update, or says when to come again.
func (p *paces) admit(r *http.Request, v site.Visit, now time.Time) *refusal {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Sub(p.swept).Abs() > time.Minute {
		maps.DeleteFunc(p.until, func(_ party, until time.Time) bool { return until.Before(now) || until.Sub(now) > time.Minute })
		p.swept = now
	}
	all, one := party{site: v.Site.ID, stranger: v.Who == ""}, visitorOf(r, v)
	allUntil, wait := p.next(all, now, siteASecond, time.Second)
	if one.stranger {
		oneUntil, oneWait := p.next(one, now, strangerAMinute, time.Minute)
		if wait = max(wait, oneWait); wait <= 0 {
			p.until[one] = oneUntil
		}
	}
	if wait > 0 {
		return &refusal{status: http.StatusTooManyRequests, Why: v.Words.Say("shared.fast"), Again: int(math.Ceil(wait.Seconds()))}
	}
	p.until[all] = allUntil
	return nil
}

// next returns until when a party that may send n in a span has used it up with one more, and how long that one must wait.
func (p *paces) next(who party, now time.Time, n, span time.Duration) (until time.Time, wait time.Duration) {
	until = now.Add(max(p.until[who].Sub(now), 0) + span/n)
	return until, until.Sub(now) - span
}

// waiting counts the requests that wait for news.
type waiting struct {
	mu      sync.Mutex
	parties map[party]int
	endings map[*http.Server]chan struct{}
}

func newWaiting() *waiting {
	return &waiting{parties: map[party]int{}, endings: map[*http.Server]chan struct{}{}}
}

// enter counts one in until leave is called, which is nil when there are too many. Ending is closed when its door shuts.
func (w *waiting) enter(r *http.Request, v site.Visit) (ending <-chan struct{}, leave func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	all, one := party{stranger: v.Who == ""}, visitorOf(r, v)
	one.site = v.Site.ID
	if w.parties[all] >= maxWaiting || w.parties[one] >= maxWaitingOfOne {
		return nil, nil
	}
	w.parties[all]++
	w.parties[one]++
	return w.endingOf(r), func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.parties[all]--
		if w.parties[one]--; w.parties[one] == 0 {
			delete(w.parties, one)
		}
	}
}

func (w *waiting) endingOf(r *http.Request) <-chan struct{} {
	door, _ := r.Context().Value(http.ServerContextKey).(*http.Server)
	if door != nil && w.endings[door] == nil {
		ending := make(chan struct{})
		w.endings[door] = ending
		door.RegisterOnShutdown(sync.OnceFunc(func() { close(ending) }))
	}
	return w.endings[door]
}
