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
		if _, ok := c.acquireBoxConn("x", client); ok {
			forwarded++
		}
	}
	if _, userAccepted := c.acquireBoxConn("x", slots.Client{}); accepted != 6 || forwarded != 3 || !userAccepted {
		t.Errorf("%d at the door, %d passed on; one of ours after them: %v", accepted, forwarded, userAccepted)
	}
}

func TestConnLimiter_ContainsFloodAtOneSite(t *testing.T) {
	c := newConnLimiter(Config{Limits: Limits{MaxConns: 512, MaxConnsPerBox: 128}, Now: time.Now})
	connect := func(address int, site string) bool {
		client := clientOf(netip.AddrFrom4([4]byte{198, 51, byte(address >> 8), byte(address)}), site, Route{IsSite: true})
		_, accepted := c.acquireSiteConn(client)
		_, forwarded := c.acquireBoxConn("x", client)
		return accepted && forwarded
	}
	for i := range 1000 {
		connect(i, "flooded")
	}
	if connect(1001, "flooded") || !connect(0, "other") {
		t.Error("the flooded site has no limit, or has taken the connections of another")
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
