package p2ptest

import (
	"context"
	"net/netip"
	"time"

	"redhen/provision/p2p/netaddr"
	"redhen/provision/p2p/portmap"
	"redhen/provision/p2p/portmap/pcp"
)

// PortMapPolicy determines how a router responds to port mapping requests.
type PortMapPolicy int

const (
	// PortMapUnsupported makes the router ignore requests, as most routers do by default.
	PortMapUnsupported PortMapPolicy = iota
	// PortMapRefuse makes the router answer and refuse.
	PortMapRefuse
	// PortMapAllow makes the router forward the port.
	PortMapAllow
	// PortMapFakeSuccess makes the router report success without forwarding the port.
	PortMapFakeSuccess
)

// SetPortMapPolicy sets how the router responds to port mapping requests.
func (r *Router) SetPortMapPolicy(m PortMapPolicy) {
	r.net.mu.Lock()
	r.portMapPolicy = m
	r.net.mu.Unlock()
}

// fakePortMapper implements [portmap.Router] for the router of a machine. Like miniupnpd
// (upnp_redirect in upnpredirect.c), it refuses a port that is forwarded to another machine. Its
// mappings never expire, and they cover both UDP and TCP.
type fakePortMapper struct{ machine *Machine }

// Routes returns an IPv4 route if the machine is behind a router.
func (m fakePortMapper) Routes() (routes [2]pcp.Route) {
	if m.machine.router != nil {
		routes[0] = pcp.Route{Gateway: netip.AddrFrom4([4]byte{192, 168, 1, 1}), LocalAddr: m.machine.addr}
	}
	return routes
}

// Open forwards the port if the router's policy allows it.
func (m fakePortMapper) Open(_ context.Context, _ pcp.Route, req portmap.Request) portmap.Mapping {
	n, r := m.machine.net, m.machine.router
	n.mu.Lock()
	defer n.mu.Unlock()
	switch owner := r.portForwards[req.ExternalPort]; {
	case r.portMapPolicy == PortMapUnsupported:
		return portmap.Mapping{Result: portmap.NoRouter}
	case r.portMapPolicy == PortMapRefuse:
		return portmap.Mapping{Result: portmap.Refused}
	case owner.IsValid() && owner.Addr() != m.machine.addr:
		return portmap.Mapping{Result: portmap.Taken}
	case r.portMapPolicy == PortMapAllow:
		r.portForwards[req.ExternalPort] = netip.AddrPortFrom(m.machine.addr, req.Port)
	}
	got := portmap.Mapping{Result: portmap.Granted, External: netip.AddrPortFrom(r.wanAddr, req.ExternalPort), Lifetime: time.Hour}
	if !netaddr.IsPublic(r.wanAddr) {
		got.Result = portmap.BehindNAT
	}
	return got
}
