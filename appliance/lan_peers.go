package appliance

import (
	"net/netip"
	"slices"
	"strings"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/lan"
)

// lanPeers are the members that this box reaches on a network that it is on itself: there, people
// find them by their names.
func lanPeers(links []p2p.Link, interfaces lan.Interfaces) (boxes []ident.BoxID) {
	for _, l := range links {
		if l.State == p2p.LinkDirect && interfaces.IsOnLink(multiaddrIP(l.Addr)) {
			boxes = append(boxes, l.Box)
		}
	}
	return boxes
}

// lanPeersOnOtherMachines are the members that this box reaches on its own network, but not on the
// same machine: those were put there to be tried.
func lanPeersOnOtherMachines(links []p2p.Link, interfaces lan.Interfaces) []ident.BoxID {
	return lanPeers(slices.DeleteFunc(slices.Clone(links), func(l p2p.Link) bool { return multiaddrIP(l.Addr).IsLoopback() }), interfaces)
}

// multiaddrIP is the address that a multiaddr begins with; none when that is a name.
func multiaddrIP(multiaddr string) (ip netip.Addr) {
	parts := strings.Split(multiaddr, "/")
	if len(parts) > 4 && parts[1] == "ip6zone" { // the card of an address that holds on one link alone
		parts = parts[2:]
	}
	if len(parts) > 2 && (parts[1] == "ip4" || parts[1] == "ip6") {
		ip, _ = netip.ParseAddr(parts[2]) // none: the zero one
	}
	return ip.Unmap()
}
