package ifaddr

import (
	"context"
	"net"
	"slices"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"
)

// leaseCheckInterval is how often a leaseWatcher checks the lease. It also limits the wait for a
// DHCP offer.
const leaseCheckInterval = 5 * time.Second

// leaseWatcher notices that a lease belongs to a router that has been replaced, or that it has lost its
// route. gokrazy's dhcp program does not: it sleeps until the renewal time, and it never removes an address.
type leaseWatcher struct {
	iface string
	// knownRouters holds the hardware addresses from which the router has answered. It is a set
	// because a router can alternate between several, for example behind a Wi-Fi repeater.
	knownRouters map[string]bool
}

// waitUntilObsolete returns when the interface's lease is obsolete or ctx is done.
func (w *leaseWatcher) waitUntilObsolete(ctx context.Context) {
	for hasAnswered := false; ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(leaseCheckInterval):
		}
		link, err := netlink.LinkByName(w.iface)
		if err != nil {
			continue
		}
		if addrs, err := netlink.AddrList(link, syscall.AF_INET); err == nil && len(addrs) > 1 {
			return // the dhcp program has obtained a new address
		}
		if lacksSubnetRoute(link) {
			return
		}
		router, hardwareAddr := probeRouter(link)
		switch {
		case router == nil: // there is no lease yet
		case hardwareAddr == "":
			// A router that is only switched off sends no offer. One that has just come back offers
			// itself as the router again.
			if offer := requestOffer(ctx, link); offer != nil && !slices.ContainsFunc(offer.Router(), router.Equal) {
				return
			}
		case !hasAnswered || w.knownRouters[hardwareAddr]:
			hasAnswered, w.knownRouters[hardwareAddr] = true, true
		case requestOffer(ctx, link) != nil:
			w.knownRouters[hardwareAddr] = true
			return // a new router has the address of the old one, and does not know the lease
		}
	}
}

// lacksSubnetRoute reports whether a link has an IPv4 address but no route to that address's subnet.
//
// gokrazy's dhcp program changes the metric of that route by adding a new route and deleting the one
// with metric 0. It does so when it gets a lease, and in another goroutine when the link's state changes.
// A link whose state is "unknown", such as that of many USB adapters, seems to change one second after
// the start. If both goroutines do this at once, the second deletion removes the new route, because
// metric 0 matches any. The kernel adds the route again only after the address has been removed.
func lacksSubnetRoute(link netlink.Link) bool {
	addrs, err := netlink.AddrList(link, syscall.AF_INET)
	if err != nil || len(addrs) == 0 {
		return false
	}
	if ones, bits := addrs[0].Mask.Size(); ones == 0 || ones == bits {
		return false // the kernel adds no route for such an address
	}
	routes, err := netlink.RouteList(link, syscall.AF_INET)
	return err == nil && !slices.ContainsFunc(routes, func(r netlink.Route) bool { return r.Gw == nil })
}

// probeRouter returns the IPv4 router of a link, or nil, and the router's hardware address, or ""
// if the router does not answer ARP requests. It makes the kernel confirm the hardware address, so
// that a later call sees a change. The kernel does so about twice a minute.
func probeRouter(link netlink.Link) (router net.IP, hardwareAddr string) {
	const useFlag = 1                                     // NTF_USE in linux/neighbour.h
	routes, _ := netlink.RouteList(link, syscall.AF_INET) // an interrupted listing still has valid routes
	i := slices.IndexFunc(routes, func(r netlink.Route) bool { return r.Gw != nil })
	if i < 0 {
		return nil, ""
	}
	router, index := routes[i].Gw, link.Attrs().Index
	neighbors, _ := netlink.NeighList(index, syscall.AF_INET)                      // the next check retries
	netlink.NeighSet(&netlink.Neigh{LinkIndex: index, IP: router, Flags: useFlag}) // the next check retries
	for _, n := range neighbors {
		if n.IP.Equal(router) {
			return router, n.HardwareAddr.String()
		}
	}
	return router, ""
}
