package ingress

import (
	"fmt"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/slots"
	"redhen/provision/stall"
)

// TestConnLimiter_ReservesSlotsForUsers checks that site visitors cannot use all connections,
// either at the proxy or to one box. Some connections remain for the circle's users.
func TestConnLimiter_ReservesSlotsForUsers(t *testing.T) {
	c := newConnLimiter(Config{Limits: Limits{MaxConns: 8, MaxConnsPerBox: 4}, Now: time.Now})
	accepted, forwarded := 0, 0
	for i := range 10 {
		client := clientOf(netip.AddrFrom4([4]byte{192, 0, 2, byte(i)}), fmt.Sprint("site", i), Route{IsSite: true})
		if _, ok := c.acquireSiteConn(client); ok {
			accepted++
		}
		if _, ok := c.acquireBoxConn("x", new(testConn), client); ok {
			forwarded++
		}
	}
	if _, userAccepted := c.acquireBoxConn("x", new(testConn), slots.Client{}); accepted != 6 || forwarded != 3 || !userAccepted {
		t.Errorf("%d at the door, %d passed on; one of ours after them: %v", accepted, forwarded, userAccepted)
	}
}

func TestConnLimiter_ContainsFloodAtOneSite(t *testing.T) {
	c := newConnLimiter(Config{Limits: Limits{MaxConns: 512, MaxConnsPerBox: 128}, Now: time.Now})
	connect := func(address int, site string) bool {
		client := clientOf(netip.AddrFrom4([4]byte{198, 51, byte(address >> 8), byte(address)}), site, Route{IsSite: true})
		_, accepted := c.acquireSiteConn(client)
		_, forwarded := c.acquireBoxConn("x", new(testConn), client)
		return accepted && forwarded
	}
	for i := range 1000 {
		connect(i, "flooded")
	}
	if connect(1001, "flooded") || !connect(0, "other") {
		t.Error("the flooded site has no limit, or has taken the connections of another")
	}
}

type testConn struct{ isClosed bool }

func (c *testConn) Close() error { c.isClosed = true; return nil }

func TestConnLimiter_AdmitsUserDuringFloodFromManyAddresses(t *testing.T) {
	var limits Limits
	limits.applyDefaults()
	c := newConnLimiter(Config{Limits: limits, Now: time.Now})
	for name, acquire := range map[string]func(*testConn, netip.Addr) (func(), bool){
		"at the proxy": func(conn *testConn, from netip.Addr) (func(), bool) { return c.acquireConn(conn, from) },
		"to one box": func(conn *testConn, from netip.Addr) (func(), bool) {
			return c.acquireBoxConn("x", conn, clientOf(from, "hens.test", Route{}))
		},
	} {
		open := map[*testConn]func(){}
		connect := func(address byte) *testConn {
			conn := new(testConn)
			if release, ok := acquire(conn, netip.AddrFrom4([4]byte{198, 51, 100, address})); ok {
				open[conn] = release
			}
			for other, release := range open {
				if other.isClosed {
					release()
					delete(open, other)
				}
			}
			return conn
		}
		var users []*testConn
		for round := range 4 {
			users = append(users, connect(200))
			for i := range 600 {
				connect(byte(round*5 + i%10))
			}
		}
		for i, conn := range users {
			if open[conn] == nil {
				t.Errorf("%s: the user's connection %d was refused or closed", name, i)
			}
		}
		if want := map[string]int{"at the proxy": limits.MaxConns, "to one box": limits.MaxConnsPerBox}[name]; len(open) != want {
			t.Errorf("%s: %d connections are open, want %d", name, len(open), want)
		}
	}
	if _, ok := c.acquireBoxConn("x", new(testConn), clientOf(netip.MustParseAddr("192.0.2.1"), "site", Route{IsSite: true})); ok {
		t.Error("the visitor of a site has displaced a connection")
	}
}

func TestCopyBothWays_KeepsQuietConnectionAndEndsStalledOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var limits Limits
		limits.applyDefaults()
		_, client := net.Pipe()
		box, stream := net.Pipe()
		start := time.Now()
		time.AfterFunc(time.Hour, func() { box.Write([]byte("x")) })
		if copyBothWays(client, pipeStream{stream}, limits.IdleTimeout); time.Since(start) != time.Hour+stall.Timeout {
			t.Errorf("the connection ended after %v", time.Since(start))
		}
	})
}
