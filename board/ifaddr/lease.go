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

// leaseWatcher notices that a lease belongs to a router that has been replaced. gokrazy's dhcp
// program does not: it sleeps until the renewal time, and it never removes an address.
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
