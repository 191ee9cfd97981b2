// Package webports asks the home router to let visitors from the internet reach the web ports of a
// box, by UPnP, PCP or NAT-PMP. Browsers connect to a fixed port, so the external port must equal
// the internal one. Package portmap, which opens the port for other boxes, accepts any external
// port.
package webports

import (
	"context"
	"crypto/sha256"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/pcp"
	"redhen/provision/p2p/portmap"
)

const (
	pollInterval   = 5 * time.Second  // between checks of the wanted ports and the routes
	trialDuration  = 2 * time.Minute  // how long the ports of [Manager.Try] stay open
	requestTimeout = 12 * time.Second // for one port, by all protocols together
	releaseTimeout = 2 * time.Second

	// A router that restarts forgets its mappings, so they are renewed long before they expire.
	// The lease is short so that a dead box does not keep the port from its replacement.
	leaseDuration    = 10 * time.Minute
	maxRenewInterval = 2 * time.Minute

	minRetryDelay = 30 * time.Second // doubles after each refusal
	maxRetryDelay = 10 * time.Minute
)

// Result is the router's answer for one port and address family. Boxes send these values to each
// other, so they must never change.
type Result string

// The possible answers of a router.
const (
	NotRequested Result = ""           // the box has no route to a router in this address family
	NoRouter     Result = "no-router"  // UPnP, PCP and NAT-PMP are missing or turned off
	Refused      Result = "refused"    // the router does not grant this port
	Taken        Result = "taken"      // the router forwards the port to another device
	BehindNAT    Result = "behind-nat" // the router's own address is not public
	Granted      Result = "granted"
)

// PortStatus holds the router's answers for one TCP port. For IPv6 the router only opens its
// firewall. A granted port may still be blocked further upstream.
type PortStatus struct {
	Port       uint16
	IPv4, IPv6 Result
}

// Manager keeps the wanted ports open while [Manager.Run] is running. It is safe for concurrent
// use.
type Manager struct {
	wantedPorts func() []uint16
	log         *slog.Logger
	router      router
	routes      func() [2]pcp.Route // IPv4 and IPv6
	trials      chan trial
	ports       map[uint16]*portState // used only by Run
	isCleanedUp bool                  // used only by Run; see [router.removeLeftovers]

	mu     sync.Mutex
	status []PortStatus
}

// router opens ports at the gateway of a route.
type router interface {
	// open requests or renews a mapping. It may be called concurrently.
	open(ctx context.Context, route pcp.Route, port uint16) mapping
	// removeLeftovers deletes the mappings of earlier runs, except those for the ports in keep.
	removeLeftovers(ctx context.Context, route pcp.Route, keep []uint16)
}

// mapping is the outcome of one request to a router.
type mapping struct {
	result   Result
	lifetime time.Duration         // how long the router keeps a granted mapping
	release  func(context.Context) // deletes the mapping; nil if there is nothing to delete
}

type portState struct {
	trialEnd time.Time
	leases   [2]lease // IPv4 and IPv6
}

// lease is the state of one port in one address family.
type lease struct {
	mapping
	route         pcp.Route
	retryDelay    time.Duration
	nextRequestAt time.Time
}

// trial is a call of [Manager.Try] that waits for Run.
type trial struct {
	ports []uint16
	done  chan struct{}
}

// New returns a Manager that keeps open the ports that wantedPorts returns.
func New(key ident.Key, wantedPorts func() []uint16, log *slog.Logger) *Manager {
	// A PCP router refuses a mapped port to a client with another nonce (RFC 6887, section 11.3).
	// Deriving the nonce from the key lets the box renew its mappings after a power cut.
	sum := sha256.Sum256(append([]byte("redhen PCP nonce\n"), key.Seed()...))
	return &Manager{
		wantedPorts: wantedPorts, log: log, router: &homeRouter{pcpNonce: [12]byte(sum[:12])},
		routes: portmap.InternetRoutes, trials: make(chan trial), ports: map[uint16]*portState{},
	}
}

// Status returns the router's latest answers, sorted by port. It returns nil if m is nil.
func (m *Manager) Status() []PortStatus {
	if m == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.status)
}

// Try asks the router for the ports now, and keeps them open for at least two minutes so that they
// can be probed from outside. It returns nil if m is nil or ctx ends before the router answers.
func (m *Manager) Try(ctx context.Context, ports ...uint16) []PortStatus {
	if m == nil {
		return nil
	}
	t := trial{ports, make(chan struct{})}
	select {
	case m.trials <- t:
	case <-ctx.Done():
		return nil
	}
	select {
	case <-t.done:
		return slices.DeleteFunc(m.Status(), func(s PortStatus) bool { return !slices.Contains(ports, s.Port) })
	case <-ctx.Done():
		return nil
	}
}

// Run maintains the mappings until ctx is done, and then deletes them.
func (m *Manager) Run(ctx context.Context) error {
	defer m.closePorts(ctx, func(uint16) bool { return true })
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	m.update(ctx)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
			m.update(ctx)
		case t := <-m.trials:
			m.startTrial(t.ports)
			m.update(ctx)
			close(t.done)
		}
	}
}

// startTrial makes the ports due at once, because the keeper may just have changed the router's
// settings.
func (m *Manager) startTrial(ports []uint16) {
	for _, port := range ports {
		p := m.addPort(port)
		p.trialEnd = time.Now().Add(trialDuration)
		for i := range p.leases {
			p.leases[i].nextRequestAt = time.Time{}
		}
	}
}

func (m *Manager) addPort(port uint16) *portState {
	if m.ports[port] == nil {
		m.ports[port] = &portState{}
	}
	return m.ports[port]
}

// update closes the ports that are no longer wanted and sends the requests that are due.
func (m *Manager) update(ctx context.Context) {
	defer m.publishStatus()
	wanted := m.wantedPorts()
	for _, port := range wanted {
		m.addPort(port)
	}
	m.closePorts(ctx, func(port uint16) bool {
		return !slices.Contains(wanted, port) && time.Now().After(m.ports[port].trialEnd)
	})
	if len(m.ports) == 0 && m.isCleanedUp {
		return
	}
	routes := m.routes()
	if !m.isCleanedUp && routes[0].Gateway.IsValid() {
		m.router.removeLeftovers(ctx, routes[0], wanted)
		m.isCleanedUp = true
	}
	var wg sync.WaitGroup
	for port, p := range m.ports {
		for family, route := range routes {
			wg.Go(func() { p.leases[family].update(ctx, m.router, route, port) })
		}
	}
	wg.Wait()
}

func (m *Manager) closePorts(ctx context.Context, shouldClose func(port uint16) bool) {
	var wg sync.WaitGroup
	for port, p := range m.ports {
		if shouldClose(port) {
			delete(m.ports, port)
			for i := range p.leases {
				wg.Go(func() { p.leases[i].close(ctx) })
			}
		}
	}
	wg.Wait()
}

func (m *Manager) publishStatus() {
	var status []PortStatus
	for _, port := range slices.Sorted(maps.Keys(m.ports)) {
		leases := m.ports[port].leases
		status = append(status, PortStatus{port, leases[0].result, leases[1].result})
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if !slices.Equal(m.status, status) {
		m.log.Info("web port mappings changed", "ports", status)
	}
	m.status = status
}

// update requests the port if the route has changed, or if a renewal or a retry is due.
func (l *lease) update(ctx context.Context, r router, route pcp.Route, port uint16) {
	if route != l.route {
		l.close(ctx)
		*l = lease{route: route}
	}
	if !route.Gateway.IsValid() || time.Now().Before(l.nextRequestAt) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	earlierRelease := l.release
	if l.mapping = r.open(ctx, route, port); l.release != nil || l.result == Granted {
		l.retryDelay, l.nextRequestAt = 0, time.Now().Add(min(l.lifetime/2, maxRenewInterval))
		return
	}
	l.release = earlierRelease // the mapping may have outlived a renewal that failed
	l.retryDelay = min(max(2*l.retryDelay, minRetryDelay), maxRetryDelay)
	l.nextRequestAt = time.Now().Add(l.retryDelay)
}

// close deletes the mapping, even if ctx is done.
func (m mapping) close(ctx context.Context) {
	if m.release == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseTimeout)
	defer cancel()
	m.release(ctx)
}
