package ingress

import (
	"net/netip"
	"sync"
	"time"

	"redhen/provision/ident"
)

// FloodReport is what a door turned away.
type FloodReport struct {
	Refused int // since the last time it was told
}

const (
	floodThreshold      = 200 // refusals within floodWindow are told
	floodWindow         = time.Minute
	floodReportInterval = time.Hour
	maxInvalidConns     = 32 // connections of one source that said nothing sensible, within floodWindow
)

// connLimiter bounds what is open, and judges sources that only disturb.
type connLimiter struct {
	limits  Limits
	now     func() time.Time
	onFlood func(FloodReport)

	mu              sync.Mutex // guards what follows
	openConns       int
	siteConns       int // of those, for sites
	sources         map[netip.Prefix]*sourceState
	connsPerBox     map[ident.BoxID]int
	windowStart     time.Time // when refused began to be counted
	recentRefusals  int
	lastFloodReport time.Time // told
	totalRefusals   int       // refused since the start
}

type sourceState struct {
	openConns    int
	invalidConns int
	invalidSince time.Time // of rude
}

func newConnLimiter(cfg Config) *connLimiter {
	onFlood := cfg.OnFlood
	if onFlood == nil {
		onFlood = func(FloodReport) {}
	}
	return &connLimiter{limits: cfg.Limits, now: cfg.Now, onFlood: onFlood, sources: map[netip.Prefix]*sourceState{}, connsPerBox: map[ident.BoxID]int{}}
}

// sourcePrefix is a whole IPv4 address, or the /64 that one house has of IPv6.
func sourcePrefix(a netip.Addr) netip.Prefix {
	a = a.Unmap().WithZone("")
	bits := 64
	if a.Is4() {
		bits = 32
	}
	p, _ := a.Prefix(bits) // the zero Prefix for the zero Addr
	return p
}

// acquireConn counts a connection in, until leave is called.
func (c *connLimiter) acquireConn(from netip.Addr) (release func(), ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, p := c.now(), sourcePrefix(from)
	s := c.sources[p]
	if c.openConns >= c.limits.MaxConns || s != nil && (s.openConns >= c.limits.MaxConnsPerSource || s.isBlocked(now)) {
		c.recordRefusal(now)
		return nil, false
	}
	if s == nil {
		c.pruneSources(now)
		s = &sourceState{}
		c.sources[p] = s
	}
	c.openConns++
	s.openConns++
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.openConns--
		s.openConns--
		if s.openConns == 0 && s.invalidConns == 0 {
			delete(c.sources, p)
		}
	}, true
}

func (s *sourceState) isBlocked(now time.Time) bool {
	return s.invalidConns >= maxInvalidConns && now.Sub(s.invalidSince) < floodWindow
}

// pruneSources keeps the table of sources small. mu is held.
func (c *connLimiter) pruneSources(now time.Time) {
	if len(c.sources) < 4*c.limits.MaxConns {
		return
	}
	for p, s := range c.sources {
		if s.openConns == 0 && (now.Sub(s.invalidSince) >= floodWindow || len(c.sources) >= 8*c.limits.MaxConns) {
			delete(c.sources, p)
		}
	}
}

// recordInvalidConn counts a connection that said nothing sensible.
func (c *connLimiter) recordInvalidConn(from netip.Addr) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.now()
	s := c.sources[sourcePrefix(from)]
	if s == nil {
		return
	}
	if now.Sub(s.invalidSince) >= floodWindow {
		s.invalidConns, s.invalidSince = 0, now
	}
	s.invalidConns++
	c.recordRefusal(now)
}

// recordRefusal counts somebody turned away, and tells when they are many. mu is held.
func (c *connLimiter) recordRefusal(now time.Time) {
	if now.Sub(c.windowStart) >= floodWindow && now.Sub(c.lastFloodReport) >= floodReportInterval {
		c.recentRefusals, c.windowStart = 0, now
	}
	c.recentRefusals++
	c.totalRefusals++
	if c.recentRefusals >= floodThreshold && (c.lastFloodReport.IsZero() || now.Sub(c.lastFloodReport) >= floodReportInterval) {
		f := FloodReport{c.recentRefusals}
		c.recentRefusals, c.windowStart, c.lastFloodReport = 0, now, now
		go c.onFlood(f) // it may ask the circle
	}
}

// siteConnLimit is how many of so many connections the visitors of sites may have.
func siteConnLimit(limit int) int { return limit - limit/4 }

// acquireSiteConn counts a connection as one for a site, until leave is called.
func (c *connLimiter) acquireSiteConn() (release func(), ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.siteConns >= siteConnLimit(c.limits.MaxConns) {
		c.recordRefusal(c.now())
		return nil, false
	}
	c.siteConns++
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.siteConns--
	}, true
}

// acquireBoxConn counts a connection to a box, until leave is called.
func (c *connLimiter) acquireBoxConn(to ident.BoxID, isSite bool) (release func(), ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.connsPerBox[to] >= c.limits.MaxConnsPerBox || isSite && c.connsPerBox[to] >= siteConnLimit(c.limits.MaxConnsPerBox) {
		return nil, false
	}
	c.connsPerBox[to]++
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.connsPerBox[to]--; c.connsPerBox[to] == 0 {
			delete(c.connsPerBox, to)
		}
	}, true
}

// affinityTable remember which box served a source last, so that a person stays at one house.
type affinityTable struct {
	now func() time.Time

	mu      sync.Mutex // guards what follows
	lastBox map[netip.Prefix]affinityEntry
}

type affinityEntry struct {
	box      ident.BoxID
	lastUsed time.Time
}

const (
	affinityTTL        = 30 * time.Minute
	maxAffinityEntries = 4096
)

func newAffinityTable(now func() time.Time) *affinityTable {
	return &affinityTable{now: now, lastBox: map[netip.Prefix]affinityEntry{}}
}

func (h *affinityTable) lookup(from netip.Addr) ident.BoxID {
	h.mu.Lock()
	defer h.mu.Unlock()
	entry := h.lastBox[sourcePrefix(from)]
	if h.now().Sub(entry.lastUsed) > affinityTTL {
		return ""
	}
	return entry.box
}

func (h *affinityTable) record(from netip.Addr, box ident.BoxID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.lastBox) >= maxAffinityEntries {
		for p, entry := range h.lastBox { // the old ones, or all
			if h.now().Sub(entry.lastUsed) > affinityTTL || len(h.lastBox) > maxAffinityEntries {
				delete(h.lastBox, p)
			}
		}
		if len(h.lastBox) >= maxAffinityEntries {
			clear(h.lastBox)
		}
	}
	h.lastBox[sourcePrefix(from)] = affinityEntry{box, h.now()}
}
