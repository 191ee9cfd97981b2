// Package netaddr classifies IP addresses and converts between netip addresses and libp2p
// multiaddrs.
package netaddr

import (
	"net"
	"net/netip"
	"strconv"

	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// cgnatPrefix is the shared address space behind a carrier-grade NAT (RFC 6598). A port mapping on
// such an address is useless.
var cgnatPrefix = netip.MustParsePrefix("100.64.0.0/10")

// IsCGNAT reports whether an address is in the shared address space behind a carrier-grade NAT.
func IsCGNAT(a netip.Addr) bool { return cgnatPrefix.Contains(a) }

// IsPublic reports whether an address is routable on the public internet.
func IsPublic(a netip.Addr) bool {
	return a.IsGlobalUnicast() && !a.IsPrivate() && !cgnatPrefix.Contains(a)
}

// Multiaddrs returns the TCP and QUIC multiaddrs for an address, in that order.
func Multiaddrs(a netip.AddrPort) []ma.Multiaddr {
	return []ma.Multiaddr{TCPMultiaddr(a), QUICMultiaddr(a)}
}

// IsTCP reports whether a multiaddr uses TCP.
func IsTCP(a ma.Multiaddr) bool {
	_, err := a.ValueForProtocol(ma.P_TCP)
	return err == nil
}

// TCPMultiaddr returns the TCP multiaddr for an address.
func TCPMultiaddr(a netip.AddrPort) ma.Multiaddr { return mustMultiaddr(net.TCPAddrFromAddrPort(a)) }

// QUICMultiaddr returns the QUIC multiaddr for an address.
func QUICMultiaddr(a netip.AddrPort) ma.Multiaddr {
	return mustMultiaddr(net.UDPAddrFromAddrPort(a)).Encapsulate(ma.StringCast("/quic-v1"))
}

func mustMultiaddr(a net.Addr) ma.Multiaddr {
	m, err := manet.FromNetAddr(a)
	if err != nil {
		panic(err) // every TCP and UDP address has a multiaddr
	}
	return m
}

// AddrPort returns the IP address and port of a multiaddr. It returns the zero value for a relay
// address and for a multiaddr that lacks either part.
func AddrPort(m ma.Multiaddr) netip.AddrPort {
	if _, err := m.ValueForProtocol(ma.P_CIRCUIT); err == nil {
		return netip.AddrPort{}
	}
	ip, err := manet.ToIP(m)
	if err != nil {
		return netip.AddrPort{}
	}
	text, err := m.ValueForProtocol(ma.P_TCP)
	if err != nil {
		text, err = m.ValueForProtocol(ma.P_UDP)
	}
	port, perr := strconv.ParseUint(text, 10, 16)
	a, ok := netip.AddrFromSlice(ip)
	if err != nil || perr != nil || !ok {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(a.Unmap(), uint16(port))
}
