package pair

import (
	"net/netip"
	"slices"

	"redhen/provision/p2p/netaddr"
	"redhen/provision/ticket"
)

// prioritizeAddrs puts one public address and one of the local network first, since a
// ticket carries three: the friend may sit in the next room or in another town.
func prioritizeAddrs(addrs []netip.AddrPort) []netip.AddrPort {
	var ordered []netip.AddrPort
	for _, public := range []bool{true, false} {
		i := slices.IndexFunc(addrs, func(a netip.AddrPort) bool { return netaddr.IsPublic(a.Addr()) == public })
		if i >= 0 {
			ordered = append(ordered, addrs[i])
		}
	}
	for _, a := range addrs {
		if !slices.Contains(ordered, a) {
			ordered = append(ordered, a)
		}
	}
	return ordered
}

// pickRelay picks the member that relays to us and is most likely dialled by a stranger.
func (d *Inviter) pickRelay() (best *ticket.Relay) {
	bestNAT := natPortChanging
	for _, box := range d.cfg.Host.MemberRelays() {
		if a, w := bestPublicAddr(d.cfg.Host.AddrsOf(box)); a.IsValid() && (best == nil || w < bestNAT) {
			best, bestNAT = &ticket.Relay{Box: box, Addr: a}, w
		}
	}
	return best
}

// natKind is what stands between a stranger and a public address.
type natKind int

const (
	natNone           natKind = iota // the box has no other address: it is its own
	natPortPreserving                // a router that keeps the port: it may be forwarded
	natPortChanging                  // a router that changed the port: most let in only whom they know
)

// bestPublicAddr returns the public address of a box that strangers should try, invalid when
// it has none. Members punch through walls; a stranger cannot.
func bestPublicAddr(addrs []netip.AddrPort) (best netip.AddrPort, bestNAT natKind) {
	for _, a := range addrs {
		if !netaddr.IsPublic(a.Addr()) {
			continue
		}
		w := natNone
		for _, private := range addrs {
			switch {
			case netaddr.IsPublic(private.Addr()):
			case private.Port() == a.Port():
				w = max(w, natPortPreserving)
			default:
				w = natPortChanging
			}
		}
		if !best.IsValid() || w < bestNAT {
			best, bestNAT = a, w
		}
	}
	return best, bestNAT
}
