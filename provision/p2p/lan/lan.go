// Package lan decides whether an IP address belongs to one of the local networks of this machine.
package lan

import (
	"net"
	"net/netip"
	"slices"
)

// IsHotspotAddr reports whether a is the address that every box has on its own setup hotspot. No
// other box can reach it there. The address equals BoxIP in board/wifi/hotspot.
func IsHotspotAddr(a netip.Addr) bool { return a == netip.AddrFrom4([4]byte{192, 168, 77, 1}) }

// Interface is a network interface of this machine.
type Interface struct {
	Flags    net.Flags
	Prefixes []netip.Prefix // the interface's addresses with their prefix lengths
}

// Interfaces is a list of network interfaces that are up.
type Interfaces []Interface

// CurrentInterfaces returns the network interfaces that are currently up. It returns nil if the
// system cannot list them.
func CurrentInterfaces() (all Interfaces) {
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil
	}
	for _, i := range interfaces {
		c := Interface{Flags: i.Flags}
		addrs, _ := i.Addrs() // an interface that has just disappeared has no addresses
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

// isTunnel reports whether the interface is a point-to-point link, whose other end may be anywhere.
func (c Interface) isTunnel() bool { return c.Flags&net.FlagPointToPoint != 0 }

// isHomeNetwork reports whether the interface is attached to a home network: a broadcast network on
// which it has a private IPv4 address from a router. A rented server, in contrast, has neighbours
// with public addresses.
func (c Interface) isHomeNetwork() bool {
	return c.Flags&net.FlagBroadcast != 0 && !c.isTunnel() &&
		slices.ContainsFunc(c.Prefixes, func(p netip.Prefix) bool { return p.Addr().Is4() && p.Addr().IsPrivate() })
}

// IsHomeAddr reports whether a client's address belongs to the same house as this machine. Any
// private address counts, even one from another subnet, because the house may have a second router.
// The exception is an address that is reached through a tunnel such as a VPN. A client outside the
// house cannot appear to be local by using a forwarded port, because it keeps its public source
// address.
func (cs Interfaces) IsHomeAddr(from netip.Addr) bool {
	from = from.WithZone("")
	if from.IsPrivate() {
		return !slices.ContainsFunc(cs, func(c Interface) bool { return c.isTunnel() && c.containsAddr(from) })
	}
	return from.IsLoopback() || from.IsLinkLocalUnicast() || cs.isPublicHomeIPv6(from)
}

// IsOnAttachedNetwork reports whether an address is on a network to which this machine is directly attached,
// where .local names resolve to this machine. Houses that are joined by a tunnel or by routes
// between private networks also use private addresses, but they are not on-link.
func (cs Interfaces) IsOnAttachedNetwork(a netip.Addr) bool {
	a = a.WithZone("")
	if a.IsPrivate() {
		return slices.ContainsFunc(cs, func(c Interface) bool { return !c.isTunnel() && c.containsAddr(a) })
	}
	return a.IsLoopback() || a.IsLinkLocalUnicast() || cs.isPublicHomeIPv6(a)
}

// isPublicHomeIPv6 reports whether a is a public IPv6 address of the home network. Computers at
// home also have public IPv6 addresses, and use them to connect to a machine that has one. Such an
// address counts if it is within a prefix of a home network interface and that prefix covers only
// one house (64 bits or longer, RFC 7421).
func (cs Interfaces) isPublicHomeIPv6(a netip.Addr) bool {
	return a.Is6() && slices.ContainsFunc(cs, func(c Interface) bool {
		return c.isHomeNetwork() && slices.ContainsFunc(c.Prefixes, func(p netip.Prefix) bool { return p.Bits() >= 64 && p.Contains(a) })
	})
}
