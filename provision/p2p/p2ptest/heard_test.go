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
func TestWhatIsHeardSparesBeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{Latency: 25 * time.Millisecond})
		here, there := n.Spot(), n.Spot()
		a, b := box(t, here, 1), box(t, there, 2)
		Circle(t, a, b)
		waitState(t, a, b, p2p.Direct, 10*time.Second)
		time.Sleep(10 * time.Second) // one connection is left
		chatter(t, a, b)
		chatter(t, b, a)
		time.Sleep(10 * time.Second)
		sent := func(everySecond func()) int {
			before := here.Sent(there.addr)
			for range 30 {
				everySecond()
				time.Sleep(time.Second)
			}
			return (here.Sent(there.addr) - before) / 30
		}
		if spared, measured := sent(func() {}), sent(a.Measure); spared > 130 || measured < spared+90 {
			t.Errorf("%d B/s, and %d while it measures", spared, measured)
		}
		time.Sleep(10 * time.Second)
		there.Cut(true)
		waitState(t, a, b, p2p.None, 4500*time.Millisecond)
	})
}

// chatter has a box send another a byte every second, which that one hears.
func chatter(t *testing.T, from, to *Box) {
	const protocol = "/test/chatter/1"
	to.Handle(protocol, p2p.Members, func(_ context.Context, _ ident.BoxID, s p2p.Stream) {
		for _, err := s.Read(make([]byte, 1)); err == nil; _, err = s.Read(make([]byte, 1)) {
			to.Heard(s)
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
