package status

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/addrbook"
)

func withRelayedBox(f Facts, n int, since time.Duration) Facts {
	f.PeerLinks[n-2] = p2p.Link{Box: boxID(n), State: p2p.LinkRelayed, RelayBox: boxID(3), StateChangedAt: testNoon.Add(-since)}
	return f
}

func withObstacles(f Facts, local, remote addrbook.Obstacle) Facts {
	f.Reachability.InboundObstacle = local
	f.InboundObstacles = map[ident.BoxID]addrbook.Obstacle{boxID(1): local, boxID(2): remote, boxID(3): addrbook.ObstacleNone}
	return f
}

func TestDiscoveryStatus_Descriptions(t *testing.T) {
	relay := addrbook.RentedRelay{Box: boxID(9), Addr: netip.MustParseAddrPort("8.0.0.1:4717")}
	for want, f := range map[string]Facts{
		"":                           {DHTAllowed: true, AnyBoxInternetReachable: true},
		"computers of strangers":     {DHTAllowed: true, DHTInUse: true},
		"strangers may not help":     {},
		"A rented relay at 8.0.0.1:": {Relays: []addrbook.RentedRelay{relay}, AnyBoxInternetReachable: true},
	} {
		got := buildDiscoveryStatus(f)
		if got.DHTAllowed != f.DHTAllowed || !strings.Contains(got.Description, want) || want == "" && got.Description != "" {
			t.Errorf("%+v: %+v", f, got)
		}
	}
}

// Every diagnosis has messages without internal terms, and the house in each scenario gets the
// expected diagnosis.
func TestConnectivity_Diagnoses(t *testing.T) {
	nobody := withObstacles(withOfflineBox(healthyFacts(3), 2), addrbook.ObstacleNoPortMapping, addrbook.ObstacleNoPortMapping)
	nobody.AnyBoxInternetReachable = false
	slow := withOfflineBox(healthyFacts(3), 2)
	slow.Reachability.ClockLag = 3 * time.Hour
	scenarios := []struct {
		want  DiagnosisCode
		house string
		facts Facts
	}{
		{DiagnosisPubliclyReachable, "Oak Street", withObstacles(healthyFacts(3), addrbook.ObstacleNone, 0)},
		{DiagnosisUntested, "Oak Street", withObstacles(healthyFacts(3), addrbook.ObstacleUnknown, 0)},
		{DiagnosisRouterUnresponsive, "Oak Street", withObstacles(healthyFacts(3), addrbook.ObstacleNoPortMapping, 0)},
		{DiagnosisRouterRefused, "Oak Street", withObstacles(healthyFacts(3), addrbook.ObstacleMappingRefused, 0)},
		{DiagnosisCarrierNAT, "Oak Street", withObstacles(healthyFacts(3), addrbook.ObstacleCarrierNAT, 0)},
		{DiagnosisFirewalled, "Oak Street", withObstacles(healthyFacts(3), addrbook.ObstacleFirewall, 0)},
		{DiagnosisUDPBlocked, "Oak Street", withObstacles(healthyFacts(3), addrbook.ObstacleUDPBlocked, 0)},
		{DiagnosisDirect, "Mill Lane", withObstacles(healthyFacts(3), addrbook.ObstacleNoPortMapping, addrbook.ObstacleNoPortMapping)},
		{DiagnosisUDPBlocked, "Mill Lane", withObstacles(withRelayedBox(healthyFacts(3), 2, time.Hour), addrbook.ObstacleNoPortMapping, addrbook.ObstacleUDPBlocked)},
		{DiagnosisStrictNAT, "Mill Lane", withObstacles(withRelayedBox(healthyFacts(3), 2, time.Hour), addrbook.ObstacleNoPortMapping, addrbook.ObstacleCarrierNAT)},
		{DiagnosisSeekingDirectPath, "Mill Lane", withObstacles(withRelayedBox(healthyFacts(3), 2, time.Second), addrbook.ObstacleNoPortMapping, addrbook.ObstacleNoPortMapping)},
		{DiagnosisSeekingDirectPath, "Mill Lane", withObstacles(withRelayedBox(healthyFacts(3), 2, time.Hour), addrbook.ObstacleNone, addrbook.ObstacleNoPortMapping)},
		{DiagnosisClockBehind, "Mill Lane", slow},
		{DiagnosisIsolated, "Mill Lane", withOfflineBox(withOfflineBox(healthyFacts(3), 3), 2)},
		{DiagnosisNoPublicBox, "Mill Lane", nobody},
		{DiagnosisHouseOffline, "Mill Lane", withObstacles(withOfflineBox(healthyFacts(3), 2), addrbook.ObstacleNone, addrbook.ObstacleNoPortMapping)},
		{DiagnosisHouseOffline, "Mill Lane", withOfflineBox(healthyFacts(2), 2)},
	}
	var got strings.Builder
	covered := map[DiagnosisCode]bool{}
	for _, s := range scenarios {
		for _, h := range BuildReport(s.facts).Houses {
			if h.Name != s.house {
				continue
			}
			if h.Diagnosis.Code != s.want {
				t.Errorf("%s %s: %s, want %s", s.house, h.Connection.Description, h.Diagnosis.Code, s.want)
			}
			covered[h.Diagnosis.Code] = true
			fmt.Fprintf(&got, "%s: %s\n%s\nWhat would help: %s\n\n", h.Diagnosis.Code, h.Connection.Description, h.Diagnosis.Reason, h.Diagnosis.Action)
		}
	}
	for key := range i18n.English().Keys() {
		code, ok := strings.CutPrefix(key, "way.")
		if ok && !covered[DiagnosisCode(strings.TrimSuffix(code, ".do"))] {
			t.Errorf("no scene for %s", code)
		}
	}
	for _, word := range []string{"node", "quorum", "raft", "shard", "replica", "term", "peer", "{", "}"} {
		for text := range strings.FieldsSeq(got.String()) {
			if strings.Trim(text, ".,“”()") == word || strings.Contains(text, "{") {
				t.Errorf("people do not say %q", text)
			}
		}
	}
	checkGolden(t, "ways.golden", got.String())
}
