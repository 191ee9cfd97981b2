package ingress

import (
	"cmp"
	"io"
	"net/netip"
	"slices"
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

	mu                 sync.Mutex               // guards the fields below
	boxConns           map[ident.BoxID]*ConnSet // only boxes that have authenticated are ever in a route
	stateByPrefix      map[netip.Prefix]*sourceState
	refusalWindowStart time.Time // when counting of recentRefusalCount began
	recentRefusalCount int
	lastFloodReportAt  time.Time // when a flood was last reported
	totalRefusals      int       // refusals since the proxy started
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
		siteConns: slots.NewPool(cfg.Limits.MaxConns, 0, 0), boxConns: map[ident.BoxID]*ConnSet{},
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

// acquireSiteConn reserves one of the slots for site visitors, until release is called.
func (c *connLimiter) acquireSiteConn(from netip.Addr, site string) (release func(), ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if release, ok = c.siteConns.TryAcquire(slots.Client{Visitor: slots.Network(from).String(), IsAnonymous: true, Target: site}); !ok {
		c.recordRefusal(c.now())
	}
	return release, ok
}

// acquireBoxConn reserves a slot for a connection that is forwarded to a box, until release is
// called. site is empty for the circle's own pages. All visitors of a site count as one.
func (c *connLimiter) acquireBoxConn(to ident.BoxID, conn io.Closer, from netip.Addr, site string) (release func(), ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	open := cmp.Or(c.boxConns[to], new(ConnSet))
	c.boxConns[to] = open
	return func() { open.Remove(conn) }, open.Add(conn, cmp.Or(site, slots.Network(from).String()), c.limits.MaxConnsPerBox, minLead)
}

// ConnSet limits open connections, so that a flood from several addresses cannot keep others out.
// The zero value is ready to use. It is safe for concurrent use.
type ConnSet struct {
	mu    sync.Mutex
	conns []visitorConn // oldest first
}

type visitorConn struct {
	io.Closer
	visitor string
}

// Add adds a connection of a visitor. If the set is at its limit, Add closes the oldest connection
// of whoever has the most. It returns false instead unless that is minLead more than visitor has.
func (s *ConnSet) Add(c io.Closer, visitor string, limit, minLead int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.conns) >= limit {
		counts := map[string]int{}
		for _, open := range s.conns {
			counts[open.visitor]++
		}
		victim := slices.MaxFunc(s.conns, func(a, b visitorConn) int { return counts[a.visitor] - counts[b.visitor] })
		if counts[victim.visitor]-counts[visitor] < minLead {
			return false
		}
		victim.Close()
		s.conns = slices.DeleteFunc(s.conns, func(open visitorConn) bool { return open == victim })
	}
	s.conns = append(s.conns, visitorConn{c, visitor})
	return true
}

// Remove forgets a connection, if the set has it.
func (s *ConnSet) Remove(c io.Closer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conns = slices.DeleteFunc(s.conns, func(open visitorConn) bool { return open.Closer == c })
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
