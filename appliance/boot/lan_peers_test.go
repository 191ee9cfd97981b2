package boot

import (
	"net"
	"net/netip"
	"slices"
	"testing"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/lan"
)

// lanPeers returns only the boxes that this box is connected to directly on its own local network.
// It omits a box that is reached through a tunnel or a route between private networks, because
// houses that are linked in that way are still separate houses.
func TestLANPeers_OnlyDirectLocalConnections(t *testing.T) {
	interfaces := lan.Interfaces{
		{Flags: net.FlagUp | net.FlagLoopback, Prefixes: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/8")}},
		{Flags: net.FlagUp | net.FlagBroadcast, Prefixes: []netip.Prefix{netip.MustParsePrefix("192.168.1.2/24"), netip.MustParsePrefix("fd00::2/64")}},
		{Flags: net.FlagUp | net.FlagPointToPoint, Prefixes: []netip.Prefix{netip.MustParsePrefix("10.8.0.2/24")}},
	}
	links := []p2p.LinkStatus{
		{Box: "home", State: p2p.LinkDirect, RemoteAddr: "/ip4/192.168.1.41/tcp/4717"},
		{Box: "home6", State: p2p.LinkDirect, RemoteAddr: "/ip6/fd00::7/udp/4717/quic-v1"},
		{Box: "cable", State: p2p.LinkDirect, RemoteAddr: "/ip6zone/eth0/ip6/fe80::7/tcp/4717"},
		{Box: "tried", State: p2p.LinkDirect, RemoteAddr: "/ip4/127.0.0.1/tcp/4717"},
		{Box: "tunnel", State: p2p.LinkDirect, RemoteAddr: "/ip4/10.8.0.7/tcp/4717"},
		{Box: "route", State: p2p.LinkDirect, RemoteAddr: "/ip4/192.168.2.41/tcp/4717"},
		{Box: "away", State: p2p.LinkDown, RemoteAddr: "/ip4/192.168.1.42/tcp/4717"},
		{Box: "friend", State: p2p.LinkDirect, RemoteAddr: "/ip4/203.0.113.7/udp/4717/quic-v1"},
		{Box: "relayed", State: p2p.LinkRelayed, RemoteAddr: "/ip4/192.168.1.43/tcp/4717"},
		{Box: "odd", State: p2p.LinkDirect, RemoteAddr: "/dns4/192.168.1.1"},
		{Box: "none", State: p2p.LinkDirect},
	}
	if got, want := lanPeers(links, interfaces), []ident.BoxID{"home", "home6", "cable", "tried"}; !slices.Equal(got, want) {
		t.Errorf("near: got %q, want %q", got, want)
	}
	if got, want := lanPeersOnOtherMachines(links, interfaces), []ident.BoxID{"home", "home6", "cable"}; !slices.Equal(got, want) {
		t.Errorf("neighbours: got %q, want %q", got, want)
	}
}
