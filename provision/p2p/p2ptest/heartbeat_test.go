//go:build !race || long

package p2ptest

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
)

// TestHeartbeat_SkippedWhileDataArrives checks that a connection that receives data every second
// skips its heartbeats, except while they are forced. When the data stops, the connection must be
// closed as quickly as any other.
func TestHeartbeat_SkippedWhileDataArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{OneWayLatency: 25 * time.Millisecond})
		machineA, machineB := n.AddMachine(), n.AddMachine()
		a, b := startEchoBox(t, machineA, 1), startEchoBox(t, machineB, 2)
		FormCircle(t, a, b)
		waitForLinkState(t, a, b, p2p.LinkDirect, 10*time.Second)
		time.Sleep(10 * time.Second) // wait until redundant connections are closed and only one remains
		sendByteEverySecond(t, a, b)
		sendByteEverySecond(t, b, a)
		time.Sleep(10 * time.Second)
		bytesPerSecond := func(everySecond func()) int {
			before := machineA.BytesSentTo(machineB.addr)
			for range 30 {
				everySecond()
				time.Sleep(time.Second)
			}
			return (machineA.BytesSentTo(machineB.addr) - before) / 30
		}
		if skipping, forced := bytesPerSecond(func() {}), bytesPerSecond(a.ForceHeartbeats); skipping > 130 || forced < skipping+90 {
			t.Errorf("%d B/s, and %d while it measures", skipping, forced)
		}
		time.Sleep(10 * time.Second)
		machineB.SetUnplugged(true)
		waitForLinkState(t, a, b, p2p.LinkDown, 4500*time.Millisecond)
	})
}

// sendByteEverySecond makes one box send a byte to another every second. The receiver reports each
// byte with RecordActivity.
func sendByteEverySecond(t *testing.T, from, to *Box) {
	const protocol = "/test/chatter/1"
	to.Handle(protocol, p2p.AllowMembers, func(_ context.Context, _ ident.BoxID, s p2p.Stream) {
		for _, err := s.Read(make([]byte, 1)); err == nil; _, err = s.Read(make([]byte, 1)) {
			to.RecordActivity(s)
		}
	})
	s, err := from.Open(t.Context(), to.Self(), protocol)
	if err != nil {
		t.Fatal(err)
	}
	go func() { // exits when the test ends
		for tick := time.Tick(time.Second); ; {
			select {
			case <-tick:
				s.Write([]byte{1})
			case <-t.Context().Done():
				return
			}
		}
	}()
}

// TestHeartbeat_WaitsForRetransmissionsOnLongPath uses the round-trip time of a satellite line, on
// which three heartbeat intervals leave time for only two retransmissions.
func TestHeartbeat_WaitsForRetransmissionsOnLongPath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{OneWayLatency: 300 * time.Millisecond})
		machineB := n.AddMachine()
		a, b := startEchoBox(t, n.AddMachine(), 1), startEchoBox(t, machineB, 2)
		FormCircle(t, a, b)
		waitForLinkState(t, a, b, p2p.LinkDirect, time.Minute)
		time.Sleep(time.Minute) // the hosts close redundant connections
		since := linkTo(a, b).StateChangedAt

		machineB.SetUnplugged(true)
		time.Sleep(3500 * time.Millisecond)
		machineB.SetUnplugged(false)
		time.Sleep(20 * time.Second)
		if !linkTo(a, b).StateChangedAt.Equal(since) {
			t.Error("the loss of a few packets has ended the link")
		}

		machineB.SetUnplugged(true)
		waitForLinkState(t, a, b, p2p.LinkDown, 8*time.Second)
	})
}
