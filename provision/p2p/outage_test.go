package p2p

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"

	"redhen/provision/p2p/p2papi"
)

// TestSimulateOutage_DisconnectsAndRecovers checks that a host neither accepts nor makes
// connections during a simulated outage, and that it reconnects on its own afterwards.
func TestSimulateOutage_DisconnectsAndRecovers(t *testing.T) {
	a, b := newTestHost(t, Config{}), newTestHost(t, Config{})
	startHost(t, a)
	startHost(t, b)
	formCircle(t, a, b)
	bothConnected := func() bool { return a.linkStateTo(b.Self()) == LinkDirect && b.linkStateTo(a.Self()) == LinkDirect }
	waitFor(t, a, "together", bothConnected)
	const outageDuration = 4 * time.Second
	var connectCount atomic.Int64
	a.libp2pHost.Network().Notify(&network.NotifyBundle{ConnectedF: func(network.Network, network.Conn) { connectCount.Add(1) }})
	time.Sleep(minStableConnAge) // let the link become stable
	begun := time.Now()
	b.SimulateOutage(outageDuration)
	waitFor(t, a, "apart", func() bool { return a.linkStateTo(b.Self()) == LinkDown })
	for time.Since(begun) < outageDuration-time.Second {
		_, err := b.Open(t.Context(), a.Self(), heartbeatProtocol)
		n := len(b.libp2pHost.Network().Conns())
		if time.Since(begun) >= outageDuration {
			break // the machine was busy and the outage is already over
		}
		if err == nil || n != 0 {
			t.Fatalf("it opens a stream: %v; it has %d connections", err, n)
		}
		time.Sleep(20 * time.Millisecond) // polling, because the sockets are real
	}
	if n := connectCount.Load(); n > 12 {
		t.Errorf("the other box called %d times", n)
	}
	waitFor(t, a, "together again", bothConnected)
	if took := time.Since(begun); took < outageDuration {
		t.Errorf("back after %v, want %v at least", took, outageDuration)
	}
}

// TestSimulateOutage_LimitsDuration checks that a simulated outage expires and lasts at most
// MaxSimulatedOutage.
func TestSimulateOutage_LimitsDuration(t *testing.T) {
	g := newAccessPolicy("")
	g.setOutageUntil(time.Now().Add(-time.Second))
	if g.isSimulatingOutage() {
		t.Error("its time is over")
	}
	h := newTestHost(t, Config{})
	h.SimulateOutage(100 * time.Hour)
	if left := time.Until(h.accessPolicy.simulatedOutageUntil); left > p2papi.MaxSimulatedOutage {
		t.Errorf("dead for %v", left)
	}
}
