package portmap

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/p2p/portmap/pcp"
)

// testHome is a home network whose router speaks UPnP through a fakeConnection.
type testHome struct {
	mu       sync.Mutex
	conn     fakeConnection
	isSilent bool
}

// testBox runs a Manager in a testHome, and keeps its state across restarts.
type testBox struct {
	t           *testing.T
	home        *testHome
	ip          string // empty while the network is down
	ipv6        Result // the answer for the IPv6 firewall; NotRequested means no IPv6
	stored      State
	diskFull    bool
	hasPower    bool
	stop        func()
	report      string
	isBehindNAT bool
}

func newTestHome() *testHome { return &testHome{conn: fakeConnection{externalIP: "8.0.0.1"}} }

func (h *testHome) addBox(t *testing.T, ip string) *testBox {
	return &testBox{t: t, home: h, ip: ip, stored: State{Seed: []byte(ip)}}
}

func (h *testHome) change(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
}

func (b *testBox) Routes() (routes [2]pcp.Route) {
	b.home.change(func() {
		if b.ip != "" {
			routes[0] = pcp.Route{Gateway: netip.MustParseAddr("192.168.1.1"), LocalAddr: netip.MustParseAddr(b.ip)}
		}
		if b.ipv6 != NotRequested {
			routes[1] = pcp.Route{Gateway: netip.MustParseAddr("fe80::1"), LocalAddr: netip.MustParseAddr("2600::5")}
		}
	})
	return routes
}

func (b *testBox) Open(ctx context.Context, route pcp.Route, req Request) Mapping {
	b.home.mu.Lock()
	defer b.home.mu.Unlock()
	if route.LocalAddr.Is6() {
		return Mapping{Result: b.ipv6, External: netip.AddrPortFrom(route.LocalAddr, req.ExternalPort), Lifetime: leaseDuration}
	} else if b.home.isSilent {
		return Mapping{Result: NoRouter}
	}
	m := mapAtBestConnection(ctx, []upnpConnection{&b.home.conn}, route.LocalAddr, req)
	if release := m.Release; release != nil {
		m.Release = func(ctx context.Context) {
			b.home.change(func() {
				if b.hasPower {
					release(ctx)
				}
			})
		}
	}
	return m
}

func (b *testBox) start() *testBox {
	b.home.change(func() { b.hasPower = true })
	m := &Manager{Router: b, Port: 4717, State: b.stored}
	m.OnReport = func(r Report) {
		b.home.change(func() { b.report, b.isBehindNAT = fmt.Sprint(r.Status, " ", r.Addrs), r.IsBehindNAT })
	}
	m.Save = func(s State) error {
		b.home.mu.Lock()
		defer b.home.mu.Unlock()
		if b.diskFull {
			return errors.New("disk full")
		}
		b.stored = s
		return nil
	}
	ctx, cancel := context.WithCancel(b.t.Context())
	b.stop = func() { cancel(); synctest.Wait() }
	go m.Run(ctx)
	synctest.Wait()
	return b
}

func (b *testBox) cutPower() {
	b.home.change(func() { b.hasPower = false })
	b.stop()
}

// expect waits, and then checks that the box reports the external port, and that the router
// forwards exactly that port to the box, for both protocols.
func (b *testBox) expect(wait time.Duration, port uint16) {
	b.t.Helper()
	time.Sleep(wait)
	synctest.Wait()
	b.home.mu.Lock()
	defer b.home.mu.Unlock()
	var got []string
	for _, e := range b.home.conn.entries {
		if e.client == b.ip {
			got = append(got, fmt.Sprint(e.protocol, e.externalPort, ">", e.internalPort))
		}
	}
	slices.Sort(got)
	want := fmt.Sprintf("passes [%s:%d] [TCP%[2]d>4717 UDP%[2]d>4717]", b.home.conn.externalIP, port)
	if got := fmt.Sprint(b.report, " ", got); got != want {
		b.t.Errorf("got %s, want %s", got, want)
	}
}

func (b *testBox) alternativePort() uint16 {
	m := Manager{Router: b, State: b.stored}
	ctx, cancel := context.WithCancel(b.t.Context())
	cancel()
	m.Run(ctx)
	return m.alternativePort(0)
}

func TestManager_TwoBoxesKeepTheirPorts(t *testing.T) {
	for _, onlyPermanent := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			h := newTestHome()
			h.conn.onlyPermanent = onlyPermanent
			a, b := h.addBox(t, boxIP).start(), h.addBox(t, otherIP).start()
			other := b.alternativePort()
			a.expect(0, 4717)
			b.expect(0, other)
			a.stop()
			b.stop()
			if len(h.conn.entries) != 0 {
				t.Errorf("left behind: %v", h.conn.entries)
			}
			b.start().expect(time.Hour, other) // although 4717 is free
			a.start().expect(0, 4717)
			a.cutPower()
			a.start().expect(0, 4717)
			h.change(func() { h.conn.entries, h.conn.externalIP = nil, "8.0.0.2" }) // the router restarts
			a.expect(time.Minute, 4717)
			b.expect(0, other)
		})
	}
}

func TestManager_ReclaimsPortFromItsOldAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHome()
		h.conn.onlyPermanent = true
		b := h.addBox(t, boxIP).start()
		b.cutPower()
		b.ip = otherIP
		b.start().expect(0, 4717)
		h.change(func() { b.ip = boxIP })
		b.expect(routePollInterval, 4717)
	})
}

// In secure mode the box cannot delete the mapping to its old address, and must wait for it to
// expire. If that does not happen, the box settles on the other port.
func TestManager_WaitsForTakenPort(t *testing.T) {
	for _, takenFor := range []time.Duration{leaseDuration, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			h := newTestHome()
			b := h.addBox(t, boxIP).start()
			b.cutPower()
			b.ip, h.conn.onlyDeletesFor = otherIP, otherIP
			want := b.alternativePort()
			b.start().expect(takenFor, want)
			h.change(func() {
				h.conn.entries = slices.DeleteFunc(h.conn.entries, func(e upnpEntry) bool { return e.client == boxIP })
			})
			if takenFor == leaseDuration {
				want = 4717
			}
			b.expect(time.Minute, want)
			b.stop()
			b.start().expect(0, want)
		})
	}
}

func TestManager_MapsSoonAfterLateNetworkOrRouter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHome()
		b := h.addBox(t, "").start()
		time.Sleep(time.Hour)
		h.change(func() { b.ip = boxIP })
		b.expect(routePollInterval, 4717)
		b.stop()
		h.isSilent = true // a router hands out addresses before its UPnP service has started
		b.start()
		time.Sleep(12 * time.Second)
		h.change(func() { h.isSilent = false })
		b.expect(routePollInterval, 4717)
	})
}

func TestManager_SavesPortOnceThereIsRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHome()
		b := h.addBox(t, boxIP)
		b.diskFull = true
		b.start().expect(time.Hour, 4717)
		h.change(func() { b.diskFull = false })
		if b.expect(time.Minute, 4717); b.stored.Port != 4717 {
			t.Errorf("stored %+v", b.stored)
		}
	})
}

func TestManager_ReportsStatus(t *testing.T) {
	for _, c := range []struct {
		conn   fakeConnection
		silent bool
		ipv6   Result
		want   string
	}{
		{silent: true, ipv6: Refused, want: "silent []"},
		{conn: fakeConnection{externalIP: "8.0.0.1", minPort: 60000}, want: "refuses []"},
		{conn: fakeConnection{externalIP: "100.64.3.4"}, want: "private []"},
		{conn: fakeConnection{externalIP: "10.1.2.3"}, ipv6: NoRouter, want: "private []"},
		{conn: fakeConnection{externalIP: "0.0.0.0"}, want: "not asked []"},
		{conn: fakeConnection{externalIP: "100.64.3.4"}, ipv6: Granted, want: "passes [[2600::5]:4717]"},
		{conn: fakeConnection{externalIP: "8.0.0.1"}, ipv6: Granted, want: "passes [8.0.0.1:4717 [2600::5]:4717]"},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := (&testHome{conn: c.conn, isSilent: c.silent}).addBox(t, boxIP)
			b.ipv6 = c.ipv6
			if b.start(); b.report != c.want || b.isBehindNAT != strings.HasPrefix(c.conn.externalIP, "10") {
				t.Errorf("%+v: got %s", c, b.report)
			}
		})
	}
}

func TestCheckExternal_DeletesAMappingToAnotherPort(t *testing.T) {
	for external, want := range map[string]Result{"8.0.0.1:443": Granted, "100.64.0.9:443": BehindNAT, "8.0.0.1:1024": Refused} {
		released := false
		m := Mapping{External: netip.MustParseAddrPort(external), Release: func(context.Context) { released = true }}
		if got := m.checkExternal(t.Context(), Request{ExternalPort: 443, AcceptOtherPort: true}); got.Result == Refused || released {
			t.Errorf("%s: refused although any port will do", external)
		}
		if m = m.checkExternal(t.Context(), Request{ExternalPort: 443}); m.Result != want || released != (want == Refused) {
			t.Errorf("%s: got %q, released: %v; want %q", external, m.Result, released, want)
		}
	}
}
