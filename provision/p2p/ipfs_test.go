package p2p

import (
	"testing"

	ma "github.com/multiformats/go-multiaddr"

	"redhen/provision/ident"
)

// TestDHTFallback_DialsOnlyPublicAddresses checks that an address from the DHT is dialled only if
// it is public. A DHT peer must not be able to make a box dial its own local network or itself.
func TestDHTFallback_DialsOnlyPublicAddresses(t *testing.T) {
	h := newTestHost(t, Config{})
	const relay = "12D3KooWK99VoVxNE7XzyBwXEzW7xhK7Gpv85r9F3V3fyKSUKPH5"
	for text, want := range map[string]bool{
		"/ip4/8.1.2.3/udp/4717/quic-v1":                                          true,
		"/ip4/8.1.2.3/tcp/4717":                                                  true,
		"/ip4/192.168.1.1/tcp/80":                                                false,
		"/ip4/127.0.0.1/tcp/80":                                                  false,
		"/ip4/100.64.0.1/udp/1/quic-v1":                                          false,
		"/dns4/example.org/tcp/80":                                               false,
		"/ip4/8.1.2.3/udp/4001/quic-v1/p2p/" + relay + "/p2p-circuit":            true,
		"/ip4/10.0.0.1/udp/4001/quic-v1/p2p/" + relay + "/p2p-circuit":           false,
		"/p2p/" + relay + "/p2p-circuit":                                         false,
		"/ip4/8.1.2.3/udp/4001/quic-v1/p2p/" + string(h.Self()) + "/p2p-circuit": false,
	} {
		if got := h.isDialableDHTAddr(ma.StringCast(text)); got != want {
			t.Errorf("%s: %v", text, got)
		}
	}
}

// TestAccessPolicy_PublicRelayMayOnlyConnect checks that a public relay may connect but may open
// only libp2p's own protocols.
func TestAccessPolicy_PublicRelayMayOnlyConnect(t *testing.T) {
	g := newAccessPolicy("self")
	g.addPublicRelay("stranger")
	if !g.canStayConnected("stranger") || g.isMemberOrPairingPartner("stranger") || g.canOpenStream("stranger", AllowPairing) || g.canOpenStream("stranger", AllowMembers) {
		t.Error("a lent relay may more than connect, or not even that")
	}
	g.setPublicRelays(nil)
	if g.canStayConnected("stranger") {
		t.Error("it stays after it was given back")
	}
}

func (a *accessPolicy) addPublicRelay(b ident.BoxID) {
	a.mu.Lock()
	a.publicRelays[b] = true
	a.mu.Unlock()
}
