package p2p

import (
	"fmt"
	"io"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/quic-go/quic-go"
)

func TestHost_StartsAndStopsWithMDNS(t *testing.T) {
	a := newTestHost(t, Config{EnableMDNS: true})
	stop := startHost(t, a)
	stop()
}

func TestProbe_FindsBoxThatWasAnnouncedOnLocalNetwork(t *testing.T) {
	blank := newTestHost(t, Config{AdvertiseLoopback: true})
	survivor := newTestHost(t, Config{AdvertiseLoopback: true})
	startHost(t, blank)
	stopSurvivor := startHost(t, survivor)
	if blank.Probe(t.Context(), survivor.Self()) {
		t.Error("a box without a known address has answered")
	}
	mdnsNotifee{blank}.HandlePeerFound(peer.AddrInfo{ID: survivor.libp2pHost.ID(), Addrs: survivor.libp2pHost.Addrs()})
	if !blank.Probe(t.Context(), survivor.Self()) {
		t.Error("the announced box has not answered")
	}
	stopSurvivor()
	survivor.Close()
	if blank.Probe(t.Context(), survivor.Self()) {
		t.Error("the announcement alone counts as an answer")
	}
}

// The refusal has the form that go-libp2p gave to real dials on a busy machine.
func TestProbe_CountsARefusalThatOvertakesTheHandshake(t *testing.T) {
	const connectionGated = 0x1007
	for name, tc := range map[string]struct {
		quicErr error
		want    bool
	}{
		"refused by the other box": {&quic.ApplicationError{Remote: true, ErrorCode: connectionGated, ErrorMessage: "connection gated"}, true},
		"refused by this box":      {&quic.ApplicationError{ErrorCode: connectionGated}, false},
		"no answer":                {&quic.IdleTimeoutError{}, false},
	} {
		dialErr := &swarm.DialError{Cause: swarm.ErrAllDialsFailed, DialErrors: []swarm.TransportError{{Cause: io.EOF}, {Cause: tc.quicErr}}}
		if got := isRefusalAfterHandshake(fmt.Errorf("failed to dial: %w", dialErr)); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}
