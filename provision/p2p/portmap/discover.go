package portmap

import (
	"context"
	"errors"
	"net/netip"
	"sync"

	"github.com/libp2p/go-libp2p/p2p/net/nat"

	"redhen/provision/p2p/netaddr"
	"redhen/provision/p2p/pcp"
)

// Discover looks for the router on the local network by all that routers may speak, side by
// side, until ctx ends: UPnP and NAT-PMP, PCP, and PCP for the firewall of IPv6.
func Discover(ctx context.Context) (Mapper, error) {
	initialRoutes := internetRoutes()
	var mu sync.Mutex
	var found multiMapper
	var wg sync.WaitGroup
	add := func(m Mapper, err error) {
		mu.Lock()
		defer mu.Unlock()
		if err == nil {
			found = append(found, m)
		}
	}
	wg.Go(func() {
		r, err := nat.DiscoverNAT(ctx)
		add(r, err)
	})
	for _, dst := range routeProbeAddrs() {
		wg.Go(func() {
			r, err := pcp.Discover(ctx, dst)
			add(r, err)
		})
	}
	wg.Wait()
	if len(found) == 0 {
		return nil, errors.New("no router answers")
	}
	return discoveredMapper{found, func() bool { return internetRoutes() != initialRoutes }}, nil
}

// routeProbeAddrs is an address of each family, to ask the way to. Nothing is sent there.
func routeProbeAddrs() [2]netip.Addr {
	return [2]netip.Addr{netip.MustParseAddr("8.8.8.8"), netip.MustParseAddr("2000::1")}
}

func internetRoutes() (routes [2]pcp.Route) {
	for i, dst := range routeProbeAddrs() {
		routes[i], _ = pcp.RouteTo(dst) // a family may have none
	}
	return routes
}

// discoveredMapper are routers as they were found from one place in a network.
type discoveredMapper struct {
	multiMapper
	// routeChanged reports whether this machine has another router or address by now: IPv6 may come
	// after IPv4, and with another prefix every night; a cable may go into another port.
	routeChanged func() bool
}

// multiMapper are the ways to ask one router, or two of them.
type multiMapper []Mapper

// AddMapping asks by every way; one that is granted is enough.
func (r multiMapper) AddMapping(ctx context.Context, protocol string, port int) error {
	var errs []error
	for _, m := range r {
		if err := m.AddMapping(ctx, protocol, port); err != nil {
			errs = append(errs, err)
		}
	}
	if len(errs) < len(r) {
		return nil
	}
	return errors.Join(errs...)
}

// GetMapping returns the port at a public address if there is one, else at any. Of public
// ones that of IPv4 counts: a hole for IPv6 is at an address that the box knows anyway.
func (r multiMapper) GetMapping(protocol string, port int) (at netip.AddrPort, ok bool) {
	for _, m := range r {
		a, granted := m.GetMapping(protocol, port)
		switch {
		case !granted:
		case netaddr.IsPublic(a.Addr().Unmap()) && a.Addr().Unmap().Is4():
			return a, true
		case !ok || !netaddr.IsPublic(at.Addr().Unmap()):
			at, ok = a, true
		}
	}
	return at, ok
}

// Close closes all.
func (r multiMapper) Close() error {
	var errs []error
	for _, m := range r {
		errs = append(errs, m.Close())
	}
	return errors.Join(errs...)
}
