package ingress

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/stall"
)

func TestConnLimiter_ReservesSlotsForUsers(t *testing.T) {
	c := newConnLimiter(Config{Limits: Limits{MaxConns: 8}, Now: time.Now})
	accepted := 0
	for i := range 10 {
		if _, ok := c.acquireSiteConn(netip.AddrFrom4([4]byte{192, 0, 2, byte(i)}), fmt.Sprint("site", i)); ok {
			accepted++
		}
	}
	if accepted != 6 {
		t.Errorf("the visitors of sites have %d of 8 connections", accepted)
	}
}

func TestConnLimiter_ContainsFloodAtOneSite(t *testing.T) {
	c := newConnLimiter(Config{Limits: Limits{MaxConns: 512, MaxConnsPerBox: 128}, Now: time.Now})
	connect := func(address int, site string) *testConn {
		conn, from, accepted := new(testConn), netip.AddrFrom4([4]byte{198, 51, byte(address >> 8), byte(address)}), true
		if site != "" {
			_, accepted = c.acquireSiteConn(from, site)
		}
		if accepted {
			_, accepted = c.acquireBoxConn("x", conn, from, site)
		}
		conn.isClosed = !accepted
		return conn
	}
	var others []*testConn
	for round := range 32 {
		for i := range 200 {
			connect(i, "flooded")
		}
		others = append(others, connect(round, "other"), connect(0, ""))
	}
	if !connect(1001, "flooded").isClosed || slices.ContainsFunc(others, func(c *testConn) bool { return c.isClosed }) {
		t.Error("the flooded site has no limit, or has taken the connections of another site or of a user")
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
			return c.acquireBoxConn("x", conn, from, "")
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
