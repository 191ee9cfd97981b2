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

// A connection on which something comes every second is spared its beats. It has them again while somebody measures,
// and is closed as soon as any other when nothing comes any more.
func TestHeartbeat_SkippedWhileDataArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{Latency: 25 * time.Millisecond})
		machineA, machineB := n.AddMachine(), n.AddMachine()
		a, b := startEchoBox(t, machineA, 1), startEchoBox(t, machineB, 2)
		FormCircle(t, a, b)
		waitForLinkState(t, a, b, p2p.LinkDirect, 10*time.Second)
		time.Sleep(10 * time.Second) // one connection is left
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

// sendByteEverySecond has a box send another a byte every second, which that one hears.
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
	go func() { // ends with the test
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
