package pair

import (
	"net/netip"
	"testing"
)

// TestBestPublicAddr_PrefersDialableAddress checks the address ranking that picks the relay to name
// in an invitation (ticket). The invited box is not a member yet, so it needs a relay that it can
// dial directly, not one that only members can reach by hole punching.
func TestBestPublicAddr_PrefersDialableAddress(t *testing.T) {
	for _, c := range []struct {
		name, want string
		nat        natKind
		addrs      []string
	}{
		{"nothing known", "invalid AddrPort", natNone, nil},
		{"at home, unseen from outside", "invalid AddrPort", natNone, []string{"192.168.1.2:4717"}},
		{"a rented server", "8.0.0.1:4717", natNone, []string{"8.0.0.1:4717"}},
		{"a forwarded port", "8.0.0.1:4717", natPortPreserving, []string{"8.0.0.1:4717", "192.168.1.2:4717"}},
		{"behind a router", "8.0.0.1:32203", natPortChanging, []string{"192.168.1.2:4717", "8.0.0.1:32203"}},
		{"forwarded, and seen otherwise", "8.0.0.1:4717", natPortPreserving, []string{"8.0.0.1:32203", "8.0.0.1:4717", "192.168.1.2:4717"}},
	} {
		var addrs []netip.AddrPort
		for _, a := range c.addrs {
			addrs = append(addrs, netip.MustParseAddrPort(a))
		}
		if got, w := bestPublicAddr(addrs); got.String() != c.want || got.IsValid() && w != c.nat {
			t.Errorf("%s: got %v, wall %d; want %s, %d", c.name, got, w, c.want, c.nat)
		}
	}
}
