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

// Discover searches the local network for the router until ctx is done. It tries all supported
// protocols concurrently: UPnP and NAT-PMP, PCP for IPv4, and PCP for the IPv6 firewall.
func Discover(ctx context.Context) (Mapper, error) {
	initialRoutes := InternetRoutes()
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
	return discoveredMapper{found, func() bool { return InternetRoutes() != initialRoutes }}, nil
}

// routeProbeAddrs returns one internet address of each family, for route lookups. No packets are
// sent to these addresses.
func routeProbeAddrs() [2]netip.Addr {
	return [2]netip.Addr{netip.MustParseAddr("8.8.8.8"), netip.MustParseAddr("2000::1")}
}

// InternetRoutes returns this machine's IPv4 and IPv6 routes to the internet, in that order. A
// family without a router has the zero Route.
func InternetRoutes() (routes [2]pcp.Route) {
	for i, dst := range routeProbeAddrs() {
		routes[i], _ = pcp.RouteTo(dst) // an address family may have no route
	}
	return routes
}

// discoveredMapper is the result of [Discover]. It holds the port mapping clients that were found,
// and can tell whether this machine's network routes have changed since then.
type discoveredMapper struct {
	multiMapper
	// hasRouteChanged reports whether the router or address of this machine has changed since
	// discovery. For example, IPv6 may come up after IPv4, its prefix may change every night, or a
	// cable may be moved to another port.
	hasRouteChanged func() bool
}

// multiMapper combines several port mapping clients. They speak different protocols (UPnP, NAT-PMP,
// PCP) to one router, or to separate routers for IPv4 and IPv6.
type multiMapper []Mapper

// AddMapping requests the mapping from every mapper. It succeeds if at least one grants it.
func (mm multiMapper) AddMapping(ctx context.Context, protocol string, port int) error {
	var errs []error
	for _, m := range mm {
		if err := m.AddMapping(ctx, protocol, port); err != nil {
			errs = append(errs, err)
		}
	}
	if len(errs) < len(mm) {
		return nil
	}
	return errors.Join(errs...)
}

// GetMapping returns a public external address for the port if there is one, and otherwise any
// external address. It prefers a public IPv4 address. An IPv6 mapping only opens the router's
// firewall for the box's own address, so it tells the box no new address.
func (mm multiMapper) GetMapping(protocol string, port int) (at netip.AddrPort, ok bool) {
	for _, m := range mm {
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

// Close closes all mappers.
func (mm multiMapper) Close() error {
	var errs []error
	for _, m := range mm {
		errs = append(errs, m.Close())
	}
	return errors.Join(errs...)
}
