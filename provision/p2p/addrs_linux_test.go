//go:build long

package p2p

import (
	"net/netip"
	"slices"
	"testing"

	"redhen/provision/testtier"
)

// TestAddrs_IncludesAddressAssignedAfterStart starts a host before the router has given the box an
// address. An invitation that is made right afterwards needs that address.
func TestAddrs_IncludesAddressAssignedAfterStart(t *testing.T) {
	if !testtier.RunInNetworkNamespace(t) {
		return
	}
	testtier.RunIP(t, "link set lo up", "link add lan type veth peer name port", "link set lan up", "link set port up")
	h, err := New(Config{Key: newTestKey(t)})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	if !h.IsOffline() {
		t.Fatalf("a box without an address has the addresses %v", h.Addrs())
	}
	testtier.RunIP(t, "addr add 192.168.1.7/24 dev lan")
	want := []netip.AddrPort{netip.AddrPortFrom(netip.MustParseAddr("192.168.1.7"), h.port)}
	if got := h.Addrs(); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
