package pair

import (
	"net/netip"
	"slices"
	"testing"

	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
)

// TestWelcome_KeepsWorkingAddress checks that the joiner keeps the address through which it reached
// the inviter. The inviter may not know that address, for example behind a router with manual port
// forwarding.
func TestWelcome_KeepsWorkingAddress(t *testing.T) {
	lanAddr, publicAddr := netip.MustParseAddrPort("192.168.1.5:4717"), netip.MustParseAddrPort("8.1.1.15:900")
	w := Welcome{BoxAddrs: map[ident.BoxID][]netip.AddrPort{"oak": {lanAddr}}}
	w.addWorkingAddrs(p2papi.PairingTarget{Box: "oak", Addrs: []netip.AddrPort{publicAddr, lanAddr}})
	if got, want := w.BoxAddrs["oak"], []netip.AddrPort{lanAddr, publicAddr}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
