package p2ptest

import (
	"context"
	"errors"
	"net/netip"

	"redhen/provision/p2p/portmap"
)

// PortMapPolicy is what a router does when a box asks it to pass a port through.
type PortMapPolicy int

const (
	// PortMapUnsupported: it does not answer at all, as most routers do as delivered.
	PortMapUnsupported PortMapPolicy = iota
	// PortMapRefuse: it answers, and refuses.
	PortMapRefuse
	// PortMapAllow: it passes the port through.
	PortMapAllow
	// PortMapFakeSuccess: it says that it passes the port through, and does not.
	PortMapFakeSuccess
)

// SetPortMapPolicy says what the router does when it is asked to pass a port through.
func (r *Router) SetPortMapPolicy(m PortMapPolicy) {
	r.net.mu.Lock()
	r.portMapPolicy = m
	r.net.mu.Unlock()
}

var errNoRouter = errors.New("no router answers")

func (s *Machine) findRouter(context.Context) (portmap.Mapper, error) {
	if s.router == nil {
		return nil, errNoRouter
	}
	s.net.mu.Lock()
	defer s.net.mu.Unlock()
	if s.router.portMapPolicy == PortMapUnsupported {
		return nil, errNoRouter
	}
	return fakePortMapper{s}, nil
}

// fakePortMapper is the router as a box on the spot talks to it.
type fakePortMapper struct{ machine *Machine }

// AddMapping has the port passed through, if the router does that.
func (u fakePortMapper) AddMapping(context.Context, string, int) error {
	n, r := u.machine.net, u.machine.router
	n.mu.Lock()
	defer n.mu.Unlock()
	switch r.portMapPolicy {
	case PortMapAllow:
		r.portForwards[ListenPort] = u.machine
		return nil
	case PortMapFakeSuccess:
		return nil
	}
	return errors.New("refused")
}

// GetMapping returns where the port is on the outside of the router.
func (u fakePortMapper) GetMapping(_ string, port int) (netip.AddrPort, bool) {
	n, r := u.machine.net, u.machine.router
	n.mu.Lock()
	defer n.mu.Unlock()
	return netip.AddrPortFrom(r.wanAddr, uint16(port)), r.portMapPolicy >= PortMapAllow
}

// Close does nothing: ports stay passed through.
func (u fakePortMapper) Close() error { return nil }
