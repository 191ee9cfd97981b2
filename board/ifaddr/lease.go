package ifaddr

import (
	"context"
	"net"
	"slices"
	"syscall"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv4/nclient4"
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
			if offer := w.requestOffer(ctx, link); offer != nil && !slices.ContainsFunc(offer.Router(), router.Equal) {
				return
			}
		case !hasAnswered || w.knownRouters[hardwareAddr]:
			hasAnswered, w.knownRouters[hardwareAddr] = true, true
		case w.requestOffer(ctx, link) != nil:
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

// requestOffer returns the offer of a DHCP server, or nil if none answers. It does not accept the
// offer. It sends the same client identifier as the dhcp program, so that the server reserves no
// second address.
func (w *leaseWatcher) requestOffer(ctx context.Context, link netlink.Link) *dhcpv4.DHCPv4 {
	client, err := nclient4.New(w.iface)
	if err != nil {
		return nil
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, leaseCheckInterval)
	defer cancel()
	const ethernet = 1
	id := dhcpv4.OptClientIdentifier(append([]byte{ethernet}, link.Attrs().HardwareAddr...))
	offer, _ := client.DiscoverOffer(ctx, dhcpv4.WithOption(id)) // on error there is no offer
	return offer
}
