package domain

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/public/webports"
	"redhen/provision/ident"
	"redhen/provision/roster"
)

func TestSurvey_OnlyOutsidersJudgeIPv6(t *testing.T) {
	for name, tc := range map[string]struct {
		setUp func(*testEnv)
		want  Result
	}{
		"alone":                   {func(e *testEnv) { e.addIPv6(2); e.disconnect(2, 3) }, NotChecked},
		"no other house has IPv6": {func(*testEnv) {}, NotChecked},
		"another house has IPv6":  {func(e *testEnv) { e.addIPv6(3) }, Unreachable},
		"another house on the same network": {func(e *testEnv) {
			e.addrs[e.boxes[1]] = []netip.AddrPort{netip.AddrPortFrom(testAddr6(1).Next(), 4717)}
		}, NotChecked},
		"a second box in the house": {(*testEnv).addBoxToFirstHouse, NotChecked},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e := newTestEnv(t)
				e.addIPv6(1)
				tc.setUp(e)
				m := e.setName(testZone, 0)
				e.expectRecords(testZone)
				if got := firstHouse(m.Reachability()).IPv6; got.Result != tc.want || m.IsVerified() {
					t.Errorf("got %+v, want %s; verified: %t", got, tc.want, m.IsVerified())
				}
			})
		})
	}
}

// addBoxToFirstHouse adds a connected box in another IPv6 subnet of the first house.
func (e *testEnv) addBoxToFirstHouse() {
	key := testKey(e.t, 4)
	r, err := e.roster.Apply(roster.NewAdmitChange(roster.AdmitBody{
		Circle: e.roster.Circle(), InviterBox: e.boxes[0], JoiningBox: key.BoxID(), BoxName: "attic", House: "0000000000000001",
		HouseName: "Mill Lane", KeeperID: "0000000000000001", KeeperKey: testKey(e.t, 101).Public(), Time: 3,
	}, testKey(e.t, 1), key))
	if err != nil {
		e.t.Fatal(err)
	}
	e.roster, e.boxes, e.linkStates[key.BoxID()] = r, append(e.boxes, key.BoxID()), e.linkStates[e.boxes[0]]
	e.newManager(key.BoxID())
	e.addIPv6(4)
}

func firstHouse(r Reachability) HouseReachability {
	for _, h := range r.Houses {
		if h.Name == "Mill Lane" {
			return h
		}
	}
	return HouseReachability{}
}

func TestTestRouters_AdvisesAndChoosesThePort(t *testing.T) {
	type outcome struct {
		Verdict Verdict
		Advice  Advice
		Port    uint16
		Action  Action
	}
	for name, tc := range map[string]struct {
		open   []netip.Addr
		port   uint16
		router webports.Result
		alone  bool
		want   outcome
	}{
		"two houses":     {[]netip.Addr{testAddr(1), testAddr(2)}, 443, webports.Granted, false, outcome{VerdictEverywhere, AdviceName, 443, NoAction}},
		"only 8443":      {[]netip.Addr{testAddr(1)}, 8443, webports.Granted, false, outcome{VerdictOneHouse, AdviceName, 8443, NoAction}},
		"DS-Lite":        {[]netip.Addr{testAddr6(1)}, 8443, webports.BehindNAT, false, outcome{VerdictIPv6Only, AdviceRelay, 8443, ActionUseRelay}},
		"carrier NAT":    {nil, 443, webports.BehindNAT, false, outcome{VerdictUnreachable, AdviceRelay, 443, ActionOpenIPv6Firewall}},
		"router refuses": {nil, 443, webports.Refused, false, outcome{VerdictUnreachable, AdviceOpenPort, 443, ActionForwardPort}},
		"port is taken":  {nil, 443, webports.Taken, false, outcome{VerdictUnreachable, AdviceOpenPort, 443, ActionFreePort}},
		"no outsider":    {nil, 8443, webports.Granted, true, outcome{VerdictNotChecked, AdviceTryName, 8443, ActionTryFromPhone}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e := newTestEnv(t)
				e.addIPv6(1, 2)
				e.openPort, e.router.IPv4, e.probeDelay = tc.port, tc.router, 5*time.Second
				for _, ip := range tc.open {
					e.reachable[ip] = true
				}
				if tc.alone {
					e.disconnect(2, 3)
				}
				r := e.managers[e.boxes[0]].TestRouters(t.Context())
				if diff := cmp.Diff(tc.want, outcome{r.Verdict, r.Advice, r.Port, firstHouse(r).Action}); diff != "" {
					t.Error(diff)
				}
				if s, _, _ := e.setName(testZone, 0).Settings(); s.HTTPSPort() != tc.want.Port {
					t.Errorf("the new name is %s", s.URL())
				}
			})
		})
	}
}

func TestSurvey_ReachesAllBoxesWithoutVaultWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newTestEnv(t)
		e.reachable[testAddr(1)], e.reachable[testAddr(3)], e.oldRelease = true, true, e.boxes[2]
		m := e.setName(testZone, 0)
		writes := e.vault.writes
		e.runFor(m, 5*time.Minute)
		e.expectRecords(testZone, testAddr(1), testAddr(3))
		other := e.managers[e.boxes[1]]
		if diff := cmp.Diff(m.Reachability(), other.Reachability()); diff != "" || e.vault.writes != writes || !other.IsVerified() {
			t.Errorf("%d writes, verified: %t\n%s", e.vault.writes-writes, other.IsVerified(), diff)
		}
		h := firstHouse(other.Reachability())
		if h.IPv4.By == "" || h.IPv4.By == h.Name || time.Since(h.IPv4.At) > time.Minute || h.OwnWiFi != Reachable || !h.Published {
			t.Errorf("unexpected row %+v", h)
		}
	})
}

// hangingProvider is a provider whose server drops packets.
type hangingProvider struct{ manualProvider }

func (hangingProvider) SetAddresses(ctx context.Context, _ []HostRecord, _ time.Duration) error {
	<-ctx.Done()
	return ctx.Err()
}

// TestManager_FollowsAFireWithoutQuorum burns one of two houses at various points of a round. The
// survivor has no witness, no hairpin NAT and no grant from its router, so it depends on the last
// survey. The provider of a former name hangs.
func TestManager_FollowsAFireWithoutQuorum(t *testing.T) {
	for _, survivorLed := range []bool{false, true} {
		for offset := time.Duration(0); offset < 40*time.Second; offset += 6 * time.Second {
			synctest.Test(t, func(t *testing.T) {
				e := newTestEnv(t)
				e.disconnect(3)
				e.reachable[testAddr(1)], e.reachable[testAddr(2)], e.noHairpin, e.probeDelay = true, true, true, 5*time.Second
				e.setName("old.dedyn.io", 0)
				e.setName(testZone, 0)
				e.expectRecords(testZone, testAddr(1), testAddr(2))
				survivor := e.managers[e.boxes[1]]
				survivor.cfg.NewProvider = func(s Settings) DNSProvider {
					if s.Domain != testZone {
						return hangingProvider{}
					}
					return (*fakeProvider)(e)
				}
				e.isLeader, e.vault.noQuorum = survivorLed, true
				go survivor.Run(t.Context())
				time.Sleep(startupDelay + offset)
				e.mu.Lock()
				e.hasLeader = false
				e.mu.Unlock()
				e.disconnect(1)
				time.Sleep(10 * time.Second)
				e.expectRecords(testZone, testAddr(2))
				if r := survivor.Reachability(); r.Verdict != VerdictNotChecked || !firstHouse(r).Offline || !survivor.IsVerified() {
					t.Errorf("verified: %t, report: %+v", survivor.IsVerified(), r)
				}
			})
		}
	}
}

func TestRecordVisit_VerifiesOnlyFromOutside(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newTestEnv(t)
		e.disconnect(2, 3)
		e.addIPv6(1)
		e.reachable[testAddr(1)] = true
		m := e.setName(testZone, 0)
		e.expectRecords(testZone, testAddr(1))
		e.lookupResult = []netip.Addr{testAddr(1), testAddr(50)}
		go m.Run(t.Context())
		visit := func(host string, client netip.Addr, want bool) {
			m.RecordVisit(host, client)
			if synctest.Wait(); m.IsVerified() != want {
				t.Fatalf("after a visit of %s from %s, verified is %t", host, client, !want)
			}
		}
		for _, inside := range []netip.Addr{netip.MustParseAddr("192.168.1.9"), testAddr(1), testAddr6(1).Next(), testAddr(50)} {
			visit(testZone, inside, false)
		}
		visit(testZone+":8443", testAddr(77), false)
		visit(testZone, testAddr(77), true)
	})
}

func TestSurveyProtocols_RefuseOtherPorts(t *testing.T) {
	e := newTestEnv(t)
	m := e.managers[e.boxes[0]]
	if _, err := m.exchange(t.Context(), e.boxes[1], surveyMessage{Inspect: &inspectRequest{Ports: []uint16{22}, OpenPorts: true}}, time.Minute); err == nil {
		t.Error("a box agreed to open port 22")
	}
	if _, err := m.requestProbe(t.Context(), e.boxes[1], endpoint{e.boxes[0], netip.AddrPortFrom(testAddr(1), 22)}); err == nil {
		t.Error("a box agreed to probe port 22")
	}
}

// FuzzSurvey checks that no survey from another box crashes the report or redirects the home link.
func FuzzSurvey(f *testing.F) {
	key, _ := ident.KeyFromSeed([]byte(strings.Repeat("\x01", 32)))
	f.Add([]byte(`{"ports":[443],"probes":[{}],"relays":[{"connected":true}]}`))
	f.Add(fmt.Appendf(nil, `{"ports":[443],"boxes":{%q:{"homeHost":"other.test"}},"probes":[{"box":%[1]q,"addr":"[::1]:443","result":"x"}]}`, key.BoxID()))
	f.Fuzz(func(t *testing.T, raw []byte) {
		var sv survey
		if json.Unmarshal(raw, &sv) != nil {
			return
		}
		e := newTestEnv(t)
		e.setDomain()
		m := e.managers[e.boxes[0]]
		m.storeSurvey(sv)
		if url := m.HomeURL(); m.Reachability().Verdict == "" || url != "" && !strings.HasSuffix(url, "."+testZone) {
			t.Errorf("home link %q, report %+v", url, m.Reachability())
		}
	})
}
