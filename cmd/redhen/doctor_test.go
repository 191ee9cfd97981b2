//go:build !race || long

package main

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/health/status"
	"redhen/appliance/public/domain"
)

// The output explains why there is no better route to a house, and what would help.
func TestDoctorReport_ExplainsReachability(t *testing.T) {
	at := time.Date(2026, 11, 12, 14, 2, 0, 0, time.Local)
	f := doctorReport{
		BoxInfo: boxapi.BoxInfo{IsClaimed: true, PeerPort: 4717, WebAddress: "127.0.0.1:8080", PeerAddresses: []netip.AddrPort{
			netip.MustParseAddrPort("192.168.1.5:4717"), netip.MustParseAddrPort("93.184.216.34:4717")}},
		Houses: []status.House{
			{Name: "Mill Lane", IsLocal: true, Connection: status.Connection{Kind: status.ConnLocal, Description: "this house"},
				ConnectivityDiagnosis: status.ConnectivityDiagnosis{Reason: "Its router lets nobody in.", SuggestedAction: "Switch on “UPnP”."}},
			{Name: "Oak Street", Connection: status.Connection{Kind: status.ConnDirect, Description: "direct", Since: at}},
			{Name: "Elm Road", Connection: status.Connection{Kind: status.ConnRelayed, RelayBoxName: "oak", Description: "through oak"},
				ConnectivityDiagnosis: status.ConnectivityDiagnosis{Reason: "The routers let no direct way be found."}},
			{Name: "Hill Farm", Connection: status.Connection{Kind: status.ConnOffline, Description: "not since 14:02", Since: at}},
		},
		RemoteAccess: &boxapi.DomainStatus{Domain: "hens.example.org", Port: 8443, Works: true, CertExpiry: at, Reachability: domain.Reachability{
			Verdict: domain.VerdictOneHouse, OnlyHouse: "Oak Street",
			Houses: []domain.HouseReachability{{Name: "Oak Street", IPv4: domain.Check{Result: domain.Reachable, By: "Mill Lane", At: at}}}}},
		PublicDHT: status.DiscoveryStatus{Description: "A relay passes it on."}, CircleKey: "0a0b",
		webURL: "http://127.0.0.1:8080",
		Faults: []status.Fault{{Description: "It rains.", DataLossText: "Nothing is lost.", SelfHealingText: "It will stop.", SuggestedAction: "Wait."}},
	}
	var out strings.Builder
	f.writeText(&out)
	for _, want := range []string{
		"http://127.0.0.1:8080/", "port 4717 (TCP and UDP)", "Local addresses: 192.168.1.5:4717.",
		"Possible public addresses: 93.184.216.34:4717.", "Oak Street: direct. Since 14:02 on 12 November.",
		"Mill Lane: this house.\n    Its router lets nobody in.\n    Suggested fix: Switch on “UPnP”.",
		"Elm Road: through oak.\n    The routers let no direct way be found.\n", "A relay passes it on.", "redhen relay --allow 0a0b",
		"Can we be reached? Yes, but only while Oak Street is online.\n  Oak Street\n    IPv4: Reachable (checked by Mill Lane,", "https://hens.example.org:8443", "█",
		"Hill Farm: not since 14:02.\n", "It rains.\n  Is anything lost? Nothing is lost.\n  What happens automatically: It will stop.\n  What to do: Wait.\n",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("does not say %q:\n%s", want, out.String())
		}
	}
	if strings.Contains(out.String(), "No other problems found") { // not a message
		t.Errorf("says too much:\n%s", out.String())
	}
	for _, word := range []string{"node", "quorum", "raft", "shard", "replica", "peer"} {
		if strings.Contains(strings.ToLower(out.String()), word) {
			t.Errorf("says %q", word)
		}
	}
	out.Reset()
	doctorReport{BoxInfo: boxapi.BoxInfo{IsClaimed: true, PeerPort: 5}}.writeText(&out)
	for _, want := range []string{"web interface is off", "no known public address", "No other problems found."} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("does not say %q:\n%s", want, out.String())
		}
	}
}
