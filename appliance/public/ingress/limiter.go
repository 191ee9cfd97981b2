package ingress

import (
	"io"
	"math"
	"net/netip"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/lru"
	"redhen/provision/slots"
)

// FloodReport reports that a proxy has refused many connections.
type FloodReport struct {
	RefusedCount int // connections refused since the previous report
}

const (
	floodRefusalThreshold    = 200 // this many refusals within floodDetectionWindow count as a flood
	floodDetectionWindow     = time.Minute
	floodReportInterval      = time.Hour
	maxInvalidConnsPerSource = 32 // this many within floodDetectionWindow get a client address blocked
	minLead                  = 2  // see ConnSet.Add; with less, two addresses would displace each other in turn
)

// connLimiter limits the number of open connections, and temporarily blocks sources that keep
// opening invalid ones.
type connLimiter struct {
	limits            Limits
	now               func() time.Time
	onConnectionFlood func(FloodReport)
	siteConns         *slots.Pool
	conns             ConnSet

	mu                 sync.Mutex                      // guards the fields below
	boxConns           map[ident.BoxID]*forwardedConns // only boxes that have authenticated are ever in a route
	stateByPrefix      map[netip.Prefix]*sourceState
	refusalWindowStart time.Time // when counting of recentRefusalCount began
	recentRefusalCount int
	lastFloodReportAt  time.Time // when a flood was last reported
	totalRefusals      int       // refusals since the proxy started
}

type forwardedConns struct {
	all   ConnSet
	sites *slots.Pool
}

// sourceState holds the connection counts of one IPv4 address or one IPv6 /64 prefix.
type sourceState struct {
	openConnCount           int
	invalidConnCount        int
	invalidConnsWindowStart time.Time // when counting of invalidConnCount began
}

func newConnLimiter(cfg Config) *connLimiter {
	onFlood := cfg.OnConnectionFlood
	if onFlood == nil {
		onFlood = func(FloodReport) {}
	}
	return &connLimiter{
		limits: cfg.Limits, now: cfg.Now, onConnectionFlood: onFlood, stateByPrefix: map[netip.Prefix]*sourceState{},
		siteConns: slots.NewPool(cfg.Limits.MaxConns, 0, 0), boxConns: map[ident.BoxID]*forwardedConns{},
	}
}

// acquireConn reserves a slot for a new connection from the address, until release is called. It
// returns false if a limit is reached or the source is blocked.
func (c *connLimiter) acquireConn(conn io.Closer, from netip.Addr) (release func(), ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, p := c.now(), slots.Network(from)
	s := c.stateByPrefix[p]
	if s != nil && (s.openConnCount >= c.limits.MaxConnsPerSource || s.isBlocked(now)) || !c.conns.Add(conn, p.String(), c.limits.MaxConns, minLead) {
		c.recordRefusal(now)
		return nil, false
	}
	if s == nil {
		c.pruneSources(now)
		s = &sourceState{}
		c.stateByPrefix[p] = s
	}
	s.openConnCount++
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.conns.Remove(conn)
		s.openConnCount--
		if s.openConnCount == 0 && s.invalidConnCount == 0 {
			delete(c.stateByPrefix, p)
		}
	}, true
}

func (s *sourceState) isBlocked(now time.Time) bool {
	return s.invalidConnCount >= maxInvalidConnsPerSource && now.Sub(s.invalidConnsWindowStart) < floodDetectionWindow
}

// pruneSources removes idle sources when the table of sources grows large. The caller must hold mu.
func (c *connLimiter) pruneSources(now time.Time) {
	if len(c.stateByPrefix) < 4*c.limits.MaxConns {
		return
	}
	for p, s := range c.stateByPrefix {
		if s.openConnCount == 0 && (now.Sub(s.invalidConnsWindowStart) >= floodDetectionWindow || len(c.stateByPrefix) >= 8*c.limits.MaxConns) {
			delete(c.stateByPrefix, p)
		}
	}
}

// recordInvalidConn records a connection that sent no valid ClientHello or asked for an unknown
// host name.
func (c *connLimiter) recordInvalidConn(from netip.Addr) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.now()
	s := c.stateByPrefix[slots.Network(from)]
	if s == nil {
		return
	}
	if now.Sub(s.invalidConnsWindowStart) >= floodDetectionWindow {
		s.invalidConnCount, s.invalidConnsWindowStart = 0, now
	}
	s.invalidConnCount++
	c.recordRefusal(now)
}

// recordRefusal counts a refused connection and reports a flood if there are many. The caller must
// hold mu.
func (c *connLimiter) recordRefusal(now time.Time) {
	if now.Sub(c.refusalWindowStart) >= floodDetectionWindow && now.Sub(c.lastFloodReportAt) >= floodReportInterval {
		c.recentRefusalCount, c.refusalWindowStart = 0, now
	}
	c.recentRefusalCount++
	c.totalRefusals++
	if c.recentRefusalCount >= floodRefusalThreshold && (c.lastFloodReportAt.IsZero() || now.Sub(c.lastFloodReportAt) >= floodReportInterval) {
		f := FloodReport{c.recentRefusalCount}
		c.recentRefusalCount, c.refusalWindowStart, c.lastFloodReportAt = 0, now, now
		go c.onConnectionFlood(f) // the callback may block on a write to the circle state
	}
}

// clientOf returns whose shares a connection uses. A connection to the circle's own pages may be
// that of a user, which TLS hides, so each address counts as a user.
func clientOf(from netip.Addr, serverName string, r Route) slots.Client {
	c := slots.Anonymous(from)
	if c.IsAnonymous = r.IsSite; r.IsSite {
		c.Target = serverName
	}
	return c
}

// acquireSiteConn reserves one of the slots for site visitors, until release is called.
func (c *connLimiter) acquireSiteConn(client slots.Client) (release func(), ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if release, ok = c.siteConns.TryAcquire(client); !ok {
		c.recordRefusal(c.now())
	}
	return release, ok
}

// acquireBoxConn reserves a slot for a connection that is forwarded to a box, until release is
// called.
func (c *connLimiter) acquireBoxConn(to ident.BoxID, conn io.Closer, client slots.Client) (release func(), ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.boxConns[to] == nil {
		c.boxConns[to] = &forwardedConns{sites: slots.NewPool(c.limits.MaxConnsPerBox, 0, 0)}
	}
	open, lead, leave := c.boxConns[to], minLead, func() {}
	if client.IsAnonymous {
		lead = math.MaxInt // the visitor of a site displaces nobody
		if leave, ok = open.sites.TryAcquire(client); !ok {
			return nil, false
		}
	}
	if ok = open.all.Add(conn, client.Visitor, c.limits.MaxConnsPerBox, lead); !ok {
		leave()
	}
	return func() { leave(); open.all.Remove(conn) }, ok
}

// affinityTable remembers which box last served each client address, so that a user's later
// connections go to the same house.
type affinityTable struct {
	now      func() time.Time
	byClient *lru.Cache[netip.Prefix, affinityEntry]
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
	return &affinityTable{now, lru.New[netip.Prefix, affinityEntry](maxAffinityEntries)}
}

func (t *affinityTable) lookup(from netip.Addr) ident.BoxID {
	entry, _ := t.byClient.Get(slots.Network(from))
	if t.now().Sub(entry.lastUsed) > affinityTTL {
		return ""
	}
	return entry.box
}

func (t *affinityTable) record(from netip.Addr, box ident.BoxID) {
	t.byClient.Put(slots.Network(from), affinityEntry{box, t.now()}, 1)
}
