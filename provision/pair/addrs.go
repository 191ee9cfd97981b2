package pair

import (
	"net/netip"
	"slices"

	"redhen/provision/p2p/netaddr"
	"redhen/provision/pair/ticket"
)

// PrioritizeAddrs moves one public address and one LAN address to the front. An invitation (ticket)
// carries only the first three addresses, and the invited box may be on the same LAN or in another
// town.
func PrioritizeAddrs(addrs []netip.AddrPort) []netip.AddrPort {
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

// pickRelay picks, among the members and rented relays that relay to this box, the one that a
// non-member is most likely to reach.
func (inviter *Inviter) pickRelay() (best *ticket.Relay) {
	bestNAT := natPortChanging
	for _, box := range inviter.cfg.Host.MemberRelays() {
		if a, w := bestPublicAddr(inviter.cfg.Host.AddrsOf(box)); a.IsValid() && (best == nil || w < bestNAT) {
			best, bestNAT = &ticket.Relay{Box: box, Addr: a}, w
		}
	}
	if rented := inviter.cfg.Host.PairingRelays(); len(rented) > 0 && bestNAT != natNone {
		return &ticket.Relay{Box: rented[0].Box, Addr: rented[0].Addr}
	}
	return best
}

// natKind describes the NAT in front of a box's public address. Lower values are easier to reach.
type natKind int

const (
	natNone           natKind = iota // the box has no private address, so the public one is its own
	natPortPreserving                // the router keeps the port, which may be forwarded
	natPortChanging                  // the router changed the port; most such routers admit only known peers
)

// bestPublicAddr returns the public address of a box that a non-member should dial, and the kind of
// NAT in front of it. The address is invalid if the box has no public address. Members can use hole
// punching to traverse a NAT, but a non-member cannot.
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
