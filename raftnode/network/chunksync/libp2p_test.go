//go:build !seeded

package chunksync

import (
	"context"
	"net/netip"
	"slices"
	"testing"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/network/transport/p2ptransport"
)

func TestSyncer_OverLibp2pHosts(t *testing.T) {
	var boxes []ident.BoxID
	var nets []transport.Network
	var members []p2p.Member
	var hosts []*p2p.Host
	for range 2 {
		key, err := ident.NewKey(nil)
		if err != nil {
			t.Fatal(err)
		}
		h, err := p2p.New(p2p.Config{Key: key, ListenIP: netip.MustParseAddr("127.0.0.1")})
		if err != nil {
			t.Fatal(err)
		}
		p, err := p2ptransport.New(p2ptransport.Config{Host: h})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		done := make(chan error)
		go func() { done <- h.Run(ctx) }()
		t.Cleanup(func() { cancel(); <-done })
		hosts, boxes, nets = append(hosts, h), append(boxes, h.Self()), append(nets, p)
		members = append(members, p2p.Member{Box: h.Self()})
	}
	for _, h := range hosts {
		for _, other := range hosts {
			h.AddAddrHints(other.Self(), other.Addrs()...)
		}
		if err := h.SetMembers(members); err != nil {
			t.Fatal(err)
		}
	}
	for linked := false; !linked; {
		for _, h := range hosts {
			changed := h.Changed()
			if linked = slices.ContainsFunc(h.LinkStatuses(), func(l p2p.LinkStatus) bool { return l.State == p2p.LinkDirect }); !linked {
				<-changed
			}
		}
	}
	testDiskStoreTransfer(t, boxes, nets)
}
