// Package lan tells who is on the networks that this machine is in, by their addresses.
package lan

import (
	"net"
	"net/netip"
	"slices"
)

// Interface is a network interface of this machine.
type Interface struct {
	Flags    net.Flags
	Prefixes []netip.Prefix // its addresses
}

// Interfaces are those that are up; none where the system does not tell.
type Interfaces []Interface

// CurrentInterfaces are the cards as they are now.
func CurrentInterfaces() (all Interfaces) {
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil
	}
	for _, i := range interfaces {
		c := Interface{Flags: i.Flags}
		addrs, _ := i.Addrs() // one that has just gone has none
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil {
				c.Prefixes = append(c.Prefixes, p)
			}
		}
		if c.Flags&net.FlagUp != 0 {
			all = append(all, c)
		}
	}
	return all
}

func (c Interface) containsAddr(a netip.Addr) bool {
	return slices.ContainsFunc(c.Prefixes, func(p netip.Prefix) bool { return p.Contains(a) })
}

// isTunnel reports whether it leads to one other end, wherever that stands.
func (c Interface) isTunnel() bool { return c.Flags&net.FlagPointToPoint != 0 }

// isHomeNetwork reports whether it leads into a home network: one that many can be on, where a router
// gives out private addresses. A rented server has public neighbours.
func (c Interface) isHomeNetwork() bool {
	return c.Flags&net.FlagBroadcast != 0 && !c.isTunnel() &&
		slices.ContainsFunc(c.Prefixes, func(p netip.Prefix) bool { return p.Addr().Is4() && p.Addr().IsPrivate() })
}

// IsHomeAddr reports whether an address is one of the house that this machine is at home in.
// A private one is, unless it comes through a tunnel: there may be a second router between.
// Whoever comes from elsewhere, be it through a port that the router forwards, still has an
// address of elsewhere.
func (cs Interfaces) IsHomeAddr(from netip.Addr) bool {
	from = from.WithZone("")
	if from.IsPrivate() {
		return !slices.ContainsFunc(cs, func(c Interface) bool { return c.isTunnel() && c.containsAddr(from) })
	}
	return from.IsLoopback() || from.IsLinkLocalUnicast() || cs.isPublicHomeIPv6(from)
}

// IsOnLink reports whether an address is on a network that this machine is on itself, where
// names that end in .local lead to it. Houses that are joined by a tunnel, or by routes between
// private networks, have private addresses, too, and are not.
func (cs Interfaces) IsOnLink(a netip.Addr) bool {
	a = a.WithZone("")
	if a.IsPrivate() {
		return slices.ContainsFunc(cs, func(c Interface) bool { return !c.isTunnel() && c.containsAddr(a) })
	}
	return a.IsLoopback() || a.IsLinkLocalUnicast() || cs.isPublicHomeIPv6(a)
}

// isPublicHomeIPv6: computers at home also have public IPv6 addresses, and use them towards one
// that has one. Those count when they are of a network of one house (64 bits or more, RFC
// 7421) on a card of this machine.
func (cs Interfaces) isPublicHomeIPv6(a netip.Addr) bool {
	return a.Is6() && slices.ContainsFunc(cs, func(c Interface) bool {
		return c.isHomeNetwork() && slices.ContainsFunc(c.Prefixes, func(p netip.Prefix) bool { return p.Bits() >= 64 && p.Contains(a) })
	})
}
