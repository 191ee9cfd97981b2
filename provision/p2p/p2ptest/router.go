package p2ptest

import (
	"net/netip"
	"sync"
	"time"
)

// NATType is the port mapping and filtering behaviour of a router (RFC 4787).
type NATType int

const (
	// FullCone uses one public port per local socket and accepts packets on it from any sender.
	FullCone NATType = iota
	// AddressRestricted accepts packets only from IP addresses that the socket has sent to.
	AddressRestricted
	// PortRestricted accepts packets only from the address and port pairs that the socket has sent
	// to. Most home routers behave like this.
	PortRestricted
	// Symmetric is like [PortRestricted] but uses a different public port for each destination.
	Symmetric
)

// String returns the conventional name of the NAT type.
func (n NATType) String() string {
	return [...]string{"full cone", "restricted", "port-restricted", "symmetric"}[n]
}

// natMapping assigns a public port of a router to an internal address.
type natMapping struct {
	internalAddr netip.AddrPort
	externalPort uint16
	lastUsed     time.Time
	lastSentTo   map[netip.AddrPort]time.Time // last send time per destination, keyed by Router.filterKey
}

// natMappingKey identifies the NAT mapping for outgoing packets.
type natMappingKey struct{ internalAddr, dst netip.AddrPort }

// natIdleTimeout is how long a router keeps an idle NAT mapping. RFC 4787 requires 2 minutes. This
// is the shortest time among the 34 routers in Hätönen et al., "An Experimental Study of Home
// Gateway Characteristics" (IMC 2010). Only outgoing packets renew a mapping, and a new mapping gets
// a random port, both of which are the least helpful behaviours that RFC 4787 describes.
const natIdleTimeout = 30 * time.Second

// Router connects a home network to the internet or to the network of another router. Every home
// network assigns addresses starting at 192.168.1.2.
type Router struct {
	net      *Network
	natType  NATType
	upstream *Router // nil if connected directly to the internet

	// These fields are guarded by net.mu.
	portForwards   map[uint16]netip.AddrPort // the address in the home network for each forwarded port
	hairpinEnabled bool
	portMapPolicy  PortMapPolicy

	mu                           sync.Mutex
	wanAddr                      netip.Addr
	unplugged                    bool
	uploadShaper, downloadShaper *bandwidthShaper
	mappingsByKey                map[natMappingKey]*natMapping
	mappingsByPort               map[uint16]*natMapping
	lanSockets                   map[netip.AddrPort]*udpSocket
	innerRouters                 map[netip.Addr]*Router // routers behind this one
	udpBlocked                   bool
	assignedLANAddrCount         byte
}

// AddRouter adds a home network behind a NAT of the given type.
func (n *Network) AddRouter(natType NATType) *Router {
	return newRouter(n, nil, natType)
}

// AddInnerRouter adds a router with its own home network behind r, which then acts as a
// carrier-grade NAT. The inner router gets an address in the shared address space 100.64/10.
func (r *Router) AddInnerRouter(natType NATType) *Router { return newRouter(r.net, r, natType) }

func newRouter(n *Network, upstream *Router, nat NATType) *Router {
	r := &Router{
		net: n, natType: nat, upstream: upstream, portForwards: map[uint16]netip.AddrPort{},
		lanSockets: map[netip.AddrPort]*udpSocket{}, innerRouters: map[netip.Addr]*Router{},
	}
	r.ChangeWANAddr()
	return r
}

// pathToInternet returns the routers between r and the internet, starting with r. It returns nil if
// r is nil.
func (r *Router) pathToInternet() (list []*Router) {
	for ; r != nil; r = r.upstream {
		list = append(list, r)
	}
	return list
}

// SetHairpin sets whether machines in the home network can reach each other through the router's
// public address.
func (r *Router) SetHairpin(on bool) {
	r.net.mu.Lock()
	r.hairpinEnabled = on
	r.net.mu.Unlock()
}

// SetUDPBlocked sets whether the router drops UDP and passes only TCP, as some offices and hotels
// do.
func (r *Router) SetUDPBlocked(on bool) {
	r.mu.Lock()
	r.udpBlocked = on
	r.mu.Unlock()
}

// ForwardPort forwards [ListenPort] to the machine for both UDP and TCP, and returns the current
// external address of that port.
func (r *Router) ForwardPort(s *Machine) netip.AddrPort { return r.ForwardOtherPort(s, ListenPort) }

// ForwardOtherPort is like [Router.ForwardPort] for any port.
func (r *Router) ForwardOtherPort(s *Machine, port uint16) netip.AddrPort {
	r.net.mu.Lock()
	defer r.net.mu.Unlock()
	r.portForwards[port] = netip.AddrPortFrom(s.addr, port)
	return netip.AddrPortFrom(r.wanAddr, port)
}

// WANAddr returns the external address of the router.
func (r *Router) WANAddr() netip.Addr {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.wanAddr
}

// AddMachine adds a machine to the router's home network.
func (r *Router) AddMachine() *Machine {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.assignedLANAddrCount++
	return &Machine{net: r.net, router: r, addr: netip.AddrFrom4([4]byte{192, 168, 1, 1 + r.assignedLANAddrCount})}
}

// ChangeWANAddr gives the router a new external address and discards all NAT mappings, as happens
// when an internet provider forces a nightly reconnect. It returns the new address.
func (r *Router) ChangeWANAddr() netip.Addr {
	r.net.mu.Lock()
	defer r.net.mu.Unlock()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.upstream != nil {
		r.upstream.mu.Lock()
		defer r.upstream.mu.Unlock()
		delete(r.upstream.innerRouters, r.wanAddr)
		r.upstream.assignedLANAddrCount++
		r.wanAddr = netip.AddrFrom4([4]byte{100, 64, 1, r.upstream.assignedLANAddrCount})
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

// SetUnplugged unplugs or reconnects the router's cable to the internet.
func (r *Router) SetUnplugged(unplugged bool) {
	r.mu.Lock()
	r.unplugged = unplugged
	r.mu.Unlock()
}

// LimitBandwidth limits the router's upload and download rates, in bits per second. Zero means no
// limit. queue is the size in bytes of the queue in each direction.
func (r *Router) LimitBandwidth(up, down float64, queue int) {
	r.mu.Lock()
	r.uploadShaper, r.downloadShaper = newBandwidthShaper(up, queue), newBandwidthShaper(down, queue)
	r.mu.Unlock()
}

// mappingScope returns the destination's part of the key of a NAT mapping. That is dst for a
// symmetric NAT, which has one mapping per destination, and the zero value for other NATs.
func (r *Router) mappingScope(dst netip.AddrPort) netip.AddrPort {
	if r.natType == Symmetric {
		return dst
	}
	return netip.AddrPort{}
}

// filterKey returns the part of a remote address that the NAT filter checks.
func (r *Router) filterKey(a netip.AddrPort) netip.AddrPort {
	switch r.natType {
	case FullCone:
		return netip.AddrPort{}
	case AddressRestricted:
		return netip.AddrPortFrom(a.Addr(), 0)
	}
	return a
}

// routeOutbound sends a packet from the home network towards the internet. A packet for the
// router's own public address goes back into the home network if hairpinning is enabled.
func (r *Router) routeOutbound(p udpPacket) {
	r.net.mu.Lock()
	hairpin, forwarded := r.hairpinEnabled, r.portForwards[p.src.Port()]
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

// findOrCreateMapping finds or creates the NAT mapping for an outgoing packet. forwarded is the
// address to which the router forwards the packet's source port, if any. If that address sent the
// packet, the port number is not translated. The caller must hold r.mu.
func (r *Router) findOrCreateMapping(p udpPacket, now time.Time, forwarded netip.AddrPort) *natMapping {
	if forwarded == p.src {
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

// routeInbound delivers a packet from the internet if its port is forwarded or the NAT accepts it.
func (r *Router) routeInbound(p udpPacket) {
	r.net.mu.Lock()
	forwarded := r.portForwards[p.dst.Port()]
	r.net.mu.Unlock()
	r.mu.Lock()
	if forwarded.IsValid() {
		p.dst = forwarded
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

// translateInbound returns the internal address to which the NAT delivers a packet, or false if the
// NAT drops it. The caller must hold r.mu.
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

// bandwidthShaper models a link with limited bandwidth and a FIFO queue.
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

// enqueue queues a packet and returns the time until it has been transmitted. It returns false if
// the queue is full. The caller must hold the router's lock.
func (s *bandwidthShaper) enqueue(size int) (time.Duration, bool) {
	if s == nil {
		return 0, true
	}
	now := time.Now()
	if s.busyUntil.Before(now) {
		s.busyUntil = now
	}
	if s.busyUntil.Sub(now).Seconds()*s.bitsPerSecond/8 > float64(s.maxQueueBytes) {
		return 0, false
	}
	s.busyUntil = s.busyUntil.Add(time.Duration(float64((size+packetHeaderSize)*8) / s.bitsPerSecond * float64(time.Second)))
	return s.busyUntil.Sub(now), true
}

// ClearPortForwards removes all port forwards.
func (r *Router) ClearPortForwards() {
	r.net.mu.Lock()
	clear(r.portForwards)
	r.net.mu.Unlock()
}
