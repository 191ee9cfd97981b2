//go:build long

package p2ptest

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/wire"
)

const mailProtocol = "/test/mail/1"

// mailbox takes numbered messages, in order, and says so.
type mailbox struct{ last int }

func (m *mailbox) take(_ context.Context, _ ident.BoxID, s p2p.Stream) {
	var n int
	s.SetDeadline(time.Now().Add(10 * time.Second))
	if wire.Read(s, 64, &n) != nil {
		s.Reset()
		return
	}
	if n == m.last+1 {
		m.last = n
	}
	wire.Write(s, m.last)
}

// send sends message n until it is taken.
func send(ctx context.Context, from, to *Box, n int) error {
	for ctx.Err() == nil {
		changed := from.Changed()
		if s, err := from.Open(ctx, to.Self(), mailProtocol); err == nil {
			var got int
			s.SetDeadline(time.Now().Add(4 * time.Second))
			err = wire.Write(s, n)
			if err == nil {
				err = wire.Read(s, 64, &got)
			}
			s.Reset()
			if err == nil && got >= n {
				return nil
			}
		}
		again := time.NewTimer(time.Second)
		select {
		case <-changed:
		case <-again.C:
		case <-ctx.Done():
		}
		again.Stop()
	}
	return ctx.Err()
}

// Rule: of 24 hours in which every home gets a new address at its own time of night,
// no message is lost, and none is late by more than the healing takes.
func TestADayOfNightlyReconnects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{Latency: 20 * time.Millisecond, Loss: 0.002})
		var box mailbox
		ra, rb := n.Router(PortRestricted), n.Router(Symmetric)
		start := func(at *Spot, seed byte) *Box {
			cfg := boxConfig(t, seed)
			cfg.Beat = dayBeat
			return Start(t, at, cfg)
		}
		relay, a, b := start(n.Spot(), 1), start(ra.Spot(), 2), start(rb.Spot(), 3)
		b.Handle(mailProtocol, p2p.Members, box.take)
		Circle(t, relay, a, b)
		a.Wait(t, "a link", 10*time.Second, func() bool { return a.State(b) != p2p.None })
		begun, slowest, sent := time.Now(), time.Duration(0), 0
		moves := map[int]*Router{2 * 60: ra, 3*60 + 30: rb, 4 * 60: ra, 4*60 + 1: rb}
		for minute := range 24 * 60 {
			time.Sleep(time.Until(begun.Add(time.Duration(minute) * time.Minute)))
			if r := moves[minute]; r != nil {
				r.Move()
			}
			at := time.Now()
			sent++
			if err := send(t.Context(), a, b, sent); err != nil {
				t.Fatal(err)
			}
			slowest = max(slowest, time.Since(at))
		}
		t.Logf("%d messages, the slowest after %v", sent, slowest)
		if box.last != sent || slowest > 5*dayBeat {
			t.Errorf("%d of %d messages arrived, the slowest after %v", box.last, sent, slowest)
		}
	})
}
