package domain

import (
	"context"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/public/relay/relayapi"
	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
)

func TestSelectAddresses(t *testing.T) {
	v4, v6, relay4, relay6 := testAddr(1), testAddr6(1), testAddr(9), testAddr6(9)
	for name, tc := range map[string]struct {
		houses                  []houseAddr
		withRelay, withoutRelay []netip.Addr
	}{
		"carrier NAT":  {nil, []netip.Addr{relay4, relay6}, nil},
		"IPv4 only":    {[]houseAddr{{ip: v4, verified: true}}, []netip.Addr{v4}, []netip.Addr{v4}},
		"DS-Lite":      {[]houseAddr{{ip: v6, verified: true}}, []netip.Addr{relay4, v6}, []netip.Addr{v6}},
		"dual stack":   {[]houseAddr{{ip: v6, verified: true}, {ip: v4, verified: true}}, []netip.Addr{v4, v6}, []netip.Addr{v4, v6}},
		"no hairpin":   {[]houseAddr{{ip: v4, verified: true, failsAtHome: true}}, []netip.Addr{relay4, relay6}, []netip.Addr{v4}},
		"only granted": {[]houseAddr{{ip: v6}}, []netip.Addr{relay4, relay6}, []netip.Addr{v6}},
	} {
		for hasRelay, want := range map[bool][]netip.Addr{true: tc.withRelay, false: tc.withoutRelay} {
			if got := selectAddresses(tc.houses, hasRelay).allAddrs([]netip.Addr{relay4, relay6}); !slices.Equal(got, want) {
				t.Errorf("%s, relay %t: got %v, want %v", name, hasRelay, got, want)
			}
		}
	}
}

// probingRelay is a relay with only an IPv4 address that answers probes, as documented for
// [relayapi.Client.Probe].
type probingRelay struct {
	RelayClient
	env *testEnv
}

func (r probingRelay) Probe(ctx context.Context, relay addrbook.RentedRelay, _ ident.BoxID, target netip.AddrPort) (bool, error) {
	if target.Addr().Is6() {
		return false, relayapi.ErrNoAddressFamily
	}
	return r.env.probe(ctx, relay.Box, target) == nil, nil
}

// addRelay connects all boxes to a relay at testAddr(9).
func (e *testEnv) addRelay() {
	relay := addrbook.RentedRelay{Box: testKey(e.t, 9).BoxID(), Addr: netip.AddrPortFrom(testAddr(9), 4717)}
	e.addrs[relay.Box], e.reachable[testAddr(9)] = []netip.AddrPort{relay.Addr}, true
	for _, m := range e.managers {
		m.cfg.RelayClient = probingRelay{env: e}
		m.cfg.RentedRelays = func() []addrbook.RentedRelay { return []addrbook.RentedRelay{relay} }
	}
}

func TestManager_UsesTheRelayAsWitnessAndSubstitute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newTestEnv(t)
		e.disconnect(2, 3)
		e.addRelay()
		e.addIPv6(1)
		e.reachable[testAddr(1)] = true
		m := e.setName(testZone, 0)
		e.expectRecords(testZone, testAddr(1))
		if h := firstHouse(m.Reachability()); h.IPv4.By != "198.51.100.9" || h.IPv6.Result != NotChecked || !m.IsVerified() {
			t.Errorf("verified: %t, row: %+v", m.IsVerified(), h)
		}
		e.noHairpin = true
		m.checkAndUpdate(t.Context())
		e.expectRecords(testZone, testAddr(9))
		if r := m.Reachability(); r.Verdict != VerdictEverywhere || !r.DependsOnOneRelay || firstHouse(r).OwnWiFi != Unreachable || firstHouse(r).Published {
			t.Errorf("without hairpin NAT, the report is %+v", r)
		}
	})
}

func TestManager_LeavesOutIPv6ThatTheRouterWithholds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newTestEnv(t)
		e.addRelay()
		e.addIPv6(1, 2)
		e.reachable[testAddr6(1)], e.filtered = true, netip.Addr.Is6
		m := e.setName(testZone, 0)
		e.runFor(m, 20*time.Minute)
		if e.expectRecords(testZone, testAddr(9)); len(e.updates) > 3 {
			t.Errorf("the records were written %d times", len(e.updates))
		}
		e.filtered = netip.Addr.IsPrivate
		m.checkAndUpdate(t.Context())
		e.expectRecords(testZone, testAddr(9), testAddr6(1))
	})
}

func TestHomeURL_NeedsAResolverWithoutRebindProtection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newTestEnv(t)
		for _, m := range e.managers {
			m.cfg.SitesEnabled = func() bool { return true }
			m.cfg.IsSiteName = func(label string) bool { return label == "hill-farm-home" }
		}
		e.reachable[testAddr(1)], e.openPort = true, AlternatePort
		m := e.setName(testZone, AlternatePort)
		m.checkAndUpdate(t.Context())
		e.expectRecords("mill-lane-home."+testZone, netip.MustParseAddr("192.168.1.5"))
		got := []string{m.HomeURL(), m.HomeURLForVisitor(testAddr(2)), m.HomeURLForVisitor(testAddr(3)), m.HomeURLForVisitor(testAddr(77))}
		if want := []string{"https://mill-lane-home.hens.dedyn.io:8443", "https://oak-street-home.hens.dedyn.io:8443", "", ""}; !slices.Equal(got, want) {
			t.Errorf("got the links %q, want %q", got, want)
		}
		if boxes, _ := m.BoxesForHost("oak-street-home." + testZone); !slices.Equal(boxes, e.boxes[1:2]) {
			t.Errorf("the home name is served by %v", boxes)
		}
		e.filtered = netip.Addr.IsPrivate
		if m.checkAndUpdate(t.Context()); m.HomeURL() != "" {
			t.Error("the link is shown although the resolver withholds the address")
		}
	})
}
