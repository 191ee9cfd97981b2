package p2ptest

import (
	"net/netip"
	"sync"
	"time"
)

// NATType is how a router maps ports and whom it lets in (RFC 4787).
type NATType int

const (
	// FullCone keeps one public port per box and lets anybody in on it.
	FullCone NATType = iota
	// AddressRestricted lets those in whose address was written to.
	AddressRestricted
	// PortRestricted lets those in whose address and port were written to: most homes.
	PortRestricted
	// Symmetric is PortRestricted with another public port for every destination.
	Symmetric
)

// String returns the usual name.
func (n NATType) String() string {
	return [...]string{"full cone", "restricted", "port-restricted", "symmetric"}[n]
}

// natMapping is one public port of a router, given to a box.
type natMapping struct {
	internalAddr netip.AddrPort
	externalPort uint16
	lastUsed     time.Time
	lastSentTo   map[netip.AddrPort]time.Time // to whom, as coarse as the filter is
}

// natMappingKey finds the mapping of outgoing packets.
type natMappingKey struct{ internalAddr, dst netip.AddrPort }

// natIdleTimeout is how long a router remembers an idle mapping. RFC 4787 asks for
// 2 minutes; homes have 30 s to 60 s.
const natIdleTimeout = 30 * time.Second

// Router joins a home to the internet, or to the network of another router. All homes
// use the addresses 192.168.1.2 and on.
type Router struct {
	net      *Network
	natType  NATType
	upstream *Router // nil: the internet

	// Guarded by net.mu.
	portForwards  map[uint16]*Machine // ports passed through to boxes
	hairpin       bool
	portMapPolicy PortMapPolicy

	mu                           sync.Mutex
	wanAddr                      netip.Addr
	unplugged                    bool
	uploadShaper, downloadShaper *bandwidthShaper
	mappingsByKey                map[natMappingKey]*natMapping
	mappingsByPort               map[uint16]*natMapping
	lanSockets                   map[netip.AddrPort]*udpSocket
	innerRouters                 map[netip.Addr]*Router // routers behind this one
	udpBlocked                   bool
	assignedAddrCount            byte
}

// AddRouter adds a home with a NAT of the given type.
func (n *Network) AddRouter(natType NATType) *Router {
	return newRouter(n, nil, natType)
}

// AddInnerRouter adds a router with a home of its own behind this one, as a provider's NAT
// does: the inner one gets an address of the shared space 100.64/10.
func (r *Router) AddInnerRouter(natType NATType) *Router { return newRouter(r.net, r, natType) }

func newRouter(n *Network, upstream *Router, nat NATType) *Router {
	r := &Router{
		net: n, natType: nat, upstream: upstream, portForwards: map[uint16]*Machine{},
		lanSockets: map[netip.AddrPort]*udpSocket{}, innerRouters: map[netip.Addr]*Router{},
	}
	r.ChangeWANAddr()
	return r
}

// pathToInternet is the routers from this one to the internet, none for nil.
func (r *Router) pathToInternet() (list []*Router) {
	for ; r != nil; r = r.upstream {
		list = append(list, r)
	}
	return list
}

// SetHairpin says whether boxes of the home reach each other by the home's public address.
func (r *Router) SetHairpin(on bool) {
	r.net.mu.Lock()
	r.hairpin = on
	r.net.mu.Unlock()
}

// SetUDPBlocked lets only TCP pass, as some offices and hotels do.
func (r *Router) SetUDPBlocked(on bool) {
	r.mu.Lock()
	r.udpBlocked = on
	r.mu.Unlock()
}

// ForwardPort passes the port through to the box on the spot, for UDP and TCP, and
// returns where that is on the outside of the router now.
func (r *Router) ForwardPort(s *Machine) netip.AddrPort {
	r.net.mu.Lock()
	defer r.net.mu.Unlock()
	r.portForwards[ListenPort] = s
	return netip.AddrPortFrom(r.wanAddr, ListenPort)
}

// WANAddr returns the address of the router on its outside.
func (r *Router) WANAddr() netip.Addr {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.wanAddr
}

// AddMachine returns a new place inside the home.
func (r *Router) AddMachine() *Machine {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.assignedAddrCount++
	return &Machine{net: r.net, router: r, addr: netip.AddrFrom4([4]byte{192, 168, 1, 1 + r.assignedAddrCount})}
}

// ChangeWANAddr gives the home a new public address and forgets all mappings, as a nightly
// reconnect does.
func (r *Router) ChangeWANAddr() netip.Addr {
	r.net.mu.Lock()
	defer r.net.mu.Unlock()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.upstream != nil {
		r.upstream.mu.Lock()
		defer r.upstream.mu.Unlock()
		delete(r.upstream.innerRouters, r.wanAddr)
		r.upstream.assignedAddrCount++
		r.wanAddr = netip.AddrFrom4([4]byte{100, 64, 1, r.upstream.assignedAddrCount})
		r.upstream.innerRouters[r.wanAddr] = r
	} else {
		delete(r.net.routers, r.wanAddr)
		r.wanAddr = r.net.allocatePublicAddr()
		r.net.routers[r.wanAddr] = r
	}
	r.mappingsByKey = map[natMappingKey]*natMapping{}
	r.mappingsByPort = map[uint16]*natMapping{}
	return r.wanAddr
}

// SetUnplugged pulls the cable to the internet, or puts it back.
func (r *Router) SetUnplugged(unplugged bool) {
	r.mu.Lock()
	r.unplugged = unplugged
	r.mu.Unlock()
}

// LimitBandwidth bounds the home's line: bits per second up and down (0 = no bound), and the
// bytes that queue before it.
func (r *Router) LimitBandwidth(up, down float64, queue int) {
	r.mu.Lock()
	r.uploadShaper, r.downloadShaper = newBandwidthShaper(up, queue), newBandwidthShaper(down, queue)
	r.mu.Unlock()
}

// mappingScope is the part of a destination by which mappings differ.
func (r *Router) mappingScope(dst netip.AddrPort) netip.AddrPort {
	if r.natType == Symmetric {
		return dst
	}
	return netip.AddrPort{}
}

// filterKey is the part of a remote address that the filter looks at.
func (r *Router) filterKey(a netip.AddrPort) netip.AddrPort {
	switch r.natType {
	case FullCone:
		return netip.AddrPort{}
	case AddressRestricted:
		return netip.AddrPortFrom(a.Addr(), 0)
	}
	return a
}

// routeOutbound sends a packet of a box in the home to the internet, or back into the
// home when it is for the home's own public address and the router does hairpin.
func (r *Router) routeOutbound(p udpPacket) {
	r.net.mu.Lock()
	hairpin, forwarded := r.hairpin, r.portForwards[p.src.Port()]
	r.net.mu.Unlock()
	r.mu.Lock()
	delay, ok := r.uploadShaper.enqueue(len(p.body))
	toOwnAddr := p.dst.Addr() == r.wanAddr
	if r.unplugged && !toOwnAddr || !ok || r.udpBlocked || toOwnAddr && !hairpin {
		r.mu.Unlock()
		return
	}
	now := time.Now()
	m := r.findOrCreateMapping(p, now, forwarded)
	m.lastUsed = now
	m.lastSentTo[r.filterKey(p.dst)] = now
	p.src = netip.AddrPortFrom(r.wanAddr, m.externalPort)
	r.mu.Unlock()
	switch {
	case toOwnAddr:
		r.routeInbound(p)
	case r.upstream != nil:
		runAfter(delay, func() { r.upstream.routeOutbound(p) })
	default:
		runAfter(delay, func() { r.net.routePacket(p) })
	}
}

// findOrCreateMapping finds or makes the public port for a packet: a forwarded one keeps its own.
// Callers hold r.mu.
func (r *Router) findOrCreateMapping(p udpPacket, now time.Time, forwarded *Machine) *natMapping {
	if forwarded != nil && forwarded.Addr() == p.src {
		return &natMapping{internalAddr: p.src, externalPort: p.src.Port(), lastSentTo: map[netip.AddrPort]time.Time{}}
	}
	key := natMappingKey{p.src, r.mappingScope(p.dst)}
	if m := r.mappingsByKey[key]; m != nil && now.Sub(m.lastUsed) <= natIdleTimeout {
		return m
	}
	m := &natMapping{internalAddr: p.src, externalPort: r.findFreePort(), lastSentTo: map[netip.AddrPort]time.Time{}}
	r.mappingsByKey[key], r.mappingsByPort[m.externalPort] = m, m
	return m
}

func (r *Router) findFreePort() uint16 {
	for {
		port := r.net.randomPort()
		if r.mappingsByPort[port] == nil {
			return port
		}
	}
}

// routeInbound lets a packet from the internet in, if the NAT does or the port is forwarded.
func (r *Router) routeInbound(p udpPacket) {
	r.net.mu.Lock()
	forwarded := r.portForwards[p.dst.Port()]
	r.net.mu.Unlock()
	r.mu.Lock()
	if forwarded != nil {
		p.dst = forwarded.Addr()
	} else if inside, ok := r.translateInbound(p); ok {
		p.dst = inside
	} else {
		r.mu.Unlock()
		return
	}
	delay, ok := r.downloadShaper.enqueue(len(p.body))
	s, inner := r.lanSockets[p.dst], r.innerRouters[p.dst.Addr()]
	blocked := r.unplugged || r.udpBlocked
	r.mu.Unlock()
	switch {
	case !ok || blocked:
	case s != nil:
		runAfter(delay, func() { s.receive(p) })
	case inner != nil:
		runAfter(delay, func() { inner.routeInbound(p) })
	}
}

// translateInbound finds whom the NAT gives a packet to. Callers hold r.mu.
func (r *Router) translateInbound(p udpPacket) (inside netip.AddrPort, ok bool) {
	now := time.Now()
	m := r.mappingsByPort[p.dst.Port()]
	if m == nil || now.Sub(m.lastUsed) > natIdleTimeout {
		return inside, false
	}
	if at, ok := m.lastSentTo[r.filterKey(p.src)]; r.natType != FullCone && (!ok || now.Sub(at) > natIdleTimeout) {
		return inside, false
	}
	return m.internalAddr, true
}

// bandwidthShaper is a line with a first-in first-out queue.
type bandwidthShaper struct {
	bitsPerSecond float64 // bits per second
	maxQueueBytes int     // bytes
	busyUntil     time.Time
}

func newBandwidthShaper(rate float64, queue int) *bandwidthShaper {
	if rate <= 0 {
		return nil
	}
	return &bandwidthShaper{bitsPerSecond: rate, maxQueueBytes: queue}
}

// enqueue returns when a packet has passed, false when the queue is full. Callers
// hold the router's lock.
func (p *bandwidthShaper) enqueue(size int) (time.Duration, bool) {
	if p == nil {
		return 0, true
	}
	now := time.Now()
	if p.busyUntil.Before(now) {
		p.busyUntil = now
	}
	if p.busyUntil.Sub(now).Seconds()*p.bitsPerSecond/8 > float64(p.maxQueueBytes) {
		return 0, false
	}
	p.busyUntil = p.busyUntil.Add(time.Duration(float64((size+packetHeaderSize)*8) / p.bitsPerSecond * float64(time.Second)))
	return p.busyUntil.Sub(now), true
}

// ClearPortForwards ends what Forward began.
func (r *Router) ClearPortForwards() {
	r.net.mu.Lock()
	clear(r.portForwards)
	r.net.mu.Unlock()
}
