package boot

import (
	"net"
	"net/netip"
	"testing"

	"redhen/provision/p2p"
	"redhen/provision/p2p/lan"
)

func TestSightings_PartedOnlyIfSeenNearbyAndElsewhere(t *testing.T) {
	interfaces := lan.Interfaces{{Flags: net.FlagUp | net.FlagBroadcast, Prefixes: []netip.Prefix{netip.MustParsePrefix("192.168.1.2/24")}}}
	own := []netip.AddrPort{netip.MustParseAddrPort("192.168.1.2:4717"), netip.MustParseAddrPort("81.2.69.1:4717")}
	link := func(state p2p.LinkState, ip string) p2p.LinkStatus {
		return p2p.LinkStatus{Box: "oak", State: state, RemoteAddr: "/ip4/" + ip + "/tcp/4717"}
	}
	nearby := link(p2p.LinkDirect, "192.168.1.41")
	away := link(p2p.LinkDirect, "81.2.69.2")
	for name, c := range map[string]struct {
		first, then p2p.LinkStatus
		own         []netip.AddrPort
		want        bool
	}{
		"taken home":          {nearby, away, own, true},
		"on a visit":          {away, nearby, own, true},
		"always nearby":       {nearby, nearby, own, false},
		"never nearby":        {away, away, own, false},
		"switched off":        {nearby, link(p2p.LinkDown, "81.2.69.2"), own, false},
		"through a relay":     {nearby, link(p2p.LinkRelayed, "81.2.69.2"), own, false},
		"through the router":  {nearby, link(p2p.LinkDirect, "81.2.69.1"), own, false},
		"on the guest Wi-Fi":  {nearby, link(p2p.LinkDirect, "192.168.2.41"), own, false},
		"own address unknown": {nearby, away, own[:1], false},
	} {
		seen := newSightings()
		seen.update([]p2p.LinkStatus{c.first}, interfaces, c.own)
		parted := seen.update([]p2p.LinkStatus{c.then}, interfaces, c.own)
		if got := len(parted) > 0; got != c.want {
			t.Errorf("%s: parted is %t", name, got)
		}
	}
}
