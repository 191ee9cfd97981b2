//go:build !race || long

package p2ptest

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go"

	"redhen/provision/ident"
	"redhen/provision/p2p"
)

func TestExtraConns_AreLimitedAndOnlyForMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{OneWayLatency: 20 * time.Millisecond})
		third, a, b, _, _ := startTwoHomesAndRelay(t, n, PortRestricted, PortRestricted)
		b.Handle("/test/link", p2p.AllowMembers, func(context.Context, ident.BoxID, p2p.Stream) {})
		b.HandleExtraConns(func(from ident.BoxID, conn *quic.Conn) {
			if from != a.Self() {
				t.Errorf("got a connection from %s, want %s", from, a.Self())
			}
			<-conn.Context().Done()
		})
		time.Sleep(time.Minute)
		s, err := a.Open(t.Context(), b.Self(), "/test/link")
		if err != nil {
			t.Fatal(err)
		}
		defer s.Reset()
		var conns []*quic.Conn
		dialAndCountOpen := func(to *Box, attempts int) (open int) {
			for range attempts {
				if conn, err := a.DialExtraConn(t.Context(), to.Self(), p2p.QUICConn(s)); err == nil {
					conns = append(conns, conn)
				}
			}
			time.Sleep(time.Second)
			for _, conn := range conns {
				if conn.Context().Err() == nil {
					open++
				}
			}
			return open
		}
		if dialAndCountOpen(third, 1) != 0 {
			t.Error("a box with the wrong key was accepted")
		}
		if got := dialAndCountOpen(b, 36); got != 34 {
			t.Errorf("%d connections are open, want the limit of 34", got)
		}
		// A departed box may keep its link, but not its extra connections.
		if err := errors.Join(b.SetDeparted([]ident.BoxID{a.Self()}), b.SetMembers(nil)); err != nil {
			t.Fatal(err)
		}
		if got := dialAndCountOpen(b, 0); got != 0 {
			t.Errorf("%d connections outlived the membership", got)
		}
		if dialAndCountOpen(b, 1) != 0 {
			t.Error("a former member opened a connection")
		}
	})
}
