package rendezvous

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"redhen/provision/ident"
)

// TestDHTKey_IsStable checks that the DHT key of a box never changes, because boxes of different
// versions could otherwise not find each other. The DHT operations themselves are tested on the
// simulated internet of p2ptest.
func TestDHTKey_IsStable(t *testing.T) {
	const box = ident.BoxID("12D3KooWK99VoVxNE7XzyBwXEzW7xhK7Gpv85r9F3V3fyKSUKPH5")
	const want = "bafkreiattzeimpc7q4maf3g2bvf3bnbrlprzxta3z4gxumvg4fpnbvair4"
	if got := dhtKey(box).String(); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if dhtKey(box) == dhtKey(box+"x") {
		t.Error("two boxes at one place")
	}
}

// TestConnect_FailsWhenNoPeerAnswers checks that Connect reports an unreachable DHT in time and
// leaves no connections open.
func TestConnect_FailsWhenNoPeerAnswers(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	unreachablePeer, err := peer.Decode("12D3KooWK99VoVxNE7XzyBwXEzW7xhK7Gpv85r9F3V3fyKSUKPH5")
	if err != nil {
		t.Fatal(err)
	}
	var createdHost host.Host
	_, err = Connect(ctx, Config{
		NewHost: func(opts ...libp2p.Option) (host.Host, error) {
			var err error
			createdHost, err = libp2p.New(append(opts, libp2p.NoListenAddrs, libp2p.DisableMetrics())...)
			return createdHost, err
		},
		BootstrapPeers: []peer.AddrInfo{{ID: unreachablePeer, Addrs: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/1")}}},
	})
	if !errors.Is(err, ErrNoDHTPeers) {
		t.Errorf("got %v, want ErrNobody", err)
	}
	if len(createdHost.Network().Conns()) != 0 {
		t.Error("connections are left")
	}
}
