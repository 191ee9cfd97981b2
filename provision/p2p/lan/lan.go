// Package lan tells who is on the networks that this machine is in, by their addresses.
package lan

import (
	"net"
	"net/netip"
	"slices"
)

// Card is a network interface of this machine.
type Card struct {
	Flags net.Flags
	Has   []netip.Prefix // its addresses
}

// Cards are those that are up; none where the system does not tell.
type Cards []Card

// Here are the cards as they are now.
func Here() (all Cards) {
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil
	}
	for _, i := range interfaces {
		c := Card{Flags: i.Flags}
		addrs, _ := i.Addrs() // one that has just gone has none
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil {
				c.Has = append(c.Has, p)
			}
		}
		if c.Flags&net.FlagUp != 0 {
			all = append(all, c)
		}
	}
	return all
}

func (c Card) reaches(a netip.Addr) bool {
	return slices.ContainsFunc(c.Has, func(p netip.Prefix) bool { return p.Contains(a) })
}

// tunnel reports whether it leads to one other end, wherever that stands.
func (c Card) tunnel() bool { return c.Flags&net.FlagPointToPoint != 0 }

// home reports whether it leads into a home network: one that many can be on, where a router
// gives out private addresses. A rented server has public neighbours.
func (c Card) home() bool {
	return c.Flags&net.FlagBroadcast != 0 && !c.tunnel() &&
		slices.ContainsFunc(c.Has, func(p netip.Prefix) bool { return p.Addr().Is4() && p.Addr().IsPrivate() })
}

// AtHome reports whether an address is one of the house that this machine is at home in.
// A private one is, unless it comes through a tunnel: there may be a second router between.
// Whoever comes from elsewhere, be it through a port that the router forwards, still has an
// address of elsewhere.
func (cs Cards) AtHome(from netip.Addr) bool {
	from = from.WithZone("")
	if from.IsPrivate() {
		return !slices.ContainsFunc(cs, func(c Card) bool { return c.tunnel() && c.reaches(from) })
	}
	return from.IsLoopback() || from.IsLinkLocalUnicast() || cs.publicAtHome(from)
}

// Beside reports whether an address is on a network that this machine is on itself, where
// names that end in .local lead to it. Houses that are joined by a tunnel, or by routes between
// private networks, have private addresses, too, and are not.
func (cs Cards) Beside(a netip.Addr) bool {
	a = a.WithZone("")
	if a.IsPrivate() {
		return slices.ContainsFunc(cs, func(c Card) bool { return !c.tunnel() && c.reaches(a) })
	}
	return a.IsLoopback() || a.IsLinkLocalUnicast() || cs.publicAtHome(a)
}

// publicAtHome: computers at home also have public IPv6 addresses, and use them towards one
// that has one. Those count when they are of a network of one house (64 bits or more, RFC
// 7421) on a card of this machine.
func (cs Cards) publicAtHome(a netip.Addr) bool {
	return a.Is6() && slices.ContainsFunc(cs, func(c Card) bool {
		return c.home() && slices.ContainsFunc(c.Has, func(p netip.Prefix) bool { return p.Bits() >= 64 && p.Contains(a) })
	})
}
