package p2ptest

import (
	"fmt"
	"testing"

	"github.com/libp2p/go-libp2p"
	dht "github.com/libp2p/go-libp2p-kad-dht"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	libp2ptls "github.com/libp2p/go-libp2p/p2p/security/tls"
	libp2pquic "github.com/libp2p/go-libp2p/p2p/transport/quic"
)

// StartPublicDHT adds a small public DHT of count peers to the simulated internet. The peers relay
// with the limits of real public relays: two minutes and 128 KiB per connection. Boxes that start
// later on this network are configured to use this DHT as a last resort for finding each other.
func (n *Network) StartPublicDHT(t testing.TB, count int) {
	t.Helper()
	var hosts []host.Host
	for range count {
		s := n.AddMachine()
		opts := append([]libp2p.Option{
			libp2p.ListenAddrStrings(fmt.Sprintf("/ip4/%s/udp/%d/quic-v1", s.addr, ListenPort), fmt.Sprintf("/ip4/%s/tcp/%d", s.addr, ListenPort)),
			libp2p.Security(libp2ptls.ID, libp2ptls.New),
			libp2p.Transport(libp2pquic.NewTransport),
			libp2p.ForceReachabilityPublic(), libp2p.EnableRelayService(), libp2p.DisableMetrics(),
		}, s.transportOptions()...)
		h, err := libp2p.New(opts...)
		if err != nil {
			t.Fatal(err)
		}
		d, err := dht.New(h, dht.Mode(dht.ModeServer), dht.DisableAutoRefresh())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			d.Close()
			h.Close()
		})
		for _, other := range hosts {
			if err := h.Connect(t.Context(), peer.AddrInfo{ID: other.ID(), Addrs: other.Addrs()}); err != nil {
				t.Fatal(err)
			}
		}
		hosts = append(hosts, h)
	}
	for _, h := range hosts[:min(count, 3)] {
		n.bootstrapPeers = append(n.bootstrapPeers, peer.AddrInfo{ID: h.ID(), Addrs: h.Addrs()})
	}
}
