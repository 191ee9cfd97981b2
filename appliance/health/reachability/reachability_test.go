package reachability

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/i18n"
	"redhen/appliance/public/domain"
)

func TestSummary_SaysYesOnlyIfTheNameWorks(t *testing.T) {
	for _, c := range []struct {
		report                 domain.Reachability
		working, notYetWorking string
	}{
		{domain.Reachability{Verdict: domain.VerdictEverywhere}, "Yes, from everywhere.", "Not yet."},
		{domain.Reachability{Verdict: domain.VerdictEverywhere, DependsOnOneRelay: true}, "Yes, from everywhere, as long as the relay", "Not yet."},
		{domain.Reachability{Verdict: domain.VerdictOneHouse, OnlyHouse: "Mill Lane"}, "Yes, but only while Mill Lane", "Not yet."},
		{domain.Reachability{Verdict: domain.VerdictIPv6Only}, "Only over IPv6.", "Not yet."},
		{domain.Reachability{Verdict: domain.VerdictUnreachable}, "No.", "No."},
		{domain.Reachability{Verdict: domain.VerdictNotChecked}, "The address has worked", "Not checked"},
		{domain.Reachability{}, "The address has worked", "Not checked"},
	} {
		for works, want := range map[bool]string{true: c.working, false: c.notYetWorking} {
			if got := Summary(i18n.English(), c.report, works); !strings.HasPrefix(got, want) {
				t.Errorf("verdict %q, name works %v: got %q, want prefix %q", c.report.Verdict, works, got, want)
			}
		}
	}
}

func TestRows_NameTheWitnessAndOneAction(t *testing.T) {
	now := time.Date(2026, 11, 12, 14, 2, 0, 0, time.UTC)
	closed := domain.Check{Result: domain.Unreachable, By: "Oak Street", At: now}
	got := Rows(i18n.English(), domain.Reachability{Port: 8443, Houses: []domain.HouseReachability{
		{Name: "Mill Lane", IPv4: closed, IPv6: domain.Check{Result: domain.NoAddress}, Action: domain.ActionForwardPort},
		{Name: "Elm Road", OwnWiFi: domain.Reachable},
		{Name: "Hill Farm", Offline: true, IPv4: domain.Check{Result: domain.Reachable}},
	}}, now)
	want := []Row{
		{Name: "Mill Lane", Action: "In the router’s settings, turn on UPnP or forward TCP port 8443 to the box.", Checks: []Check{
			{"IPv4", domain.Unreachable, "Not reachable", "checked by Oak Street, 14:02"},
			{"IPv6", domain.NoAddress, "No public address", ""},
		}},
		{Name: "Elm Road", Checks: []Check{
			{"IPv4", "", "Not checked", ""},
			{"IPv6", "", "Not checked", ""},
			{"Own Wi-Fi", domain.Reachable, "Reachable", ""},
		}},
		{Name: "Hill Farm (offline)"},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("rows (-want +got):\n%s", diff)
	}
}

func TestRows_ExplainAClosedHouseOnlyWhileARelayWorks(t *testing.T) {
	for result, want := range map[domain.Result]string{
		domain.Reachable:   "There’s nothing to fix. With the relay, this house doesn’t need to be reachable directly.",
		domain.Unreachable: "",
	} {
		rows := Rows(i18n.English(), domain.Reachability{
			Houses: []domain.HouseReachability{{IPv4: domain.Check{Result: domain.Unreachable}}},
			Relays: []domain.RelayReachability{{IPv4: domain.Check{Result: result}}},
		}, time.Time{})
		if got := rows[0].IsCoveredByRelay; got != (want != "") {
			t.Errorf("relay %s: IsCoveredByRelay = %t", result, got)
		}
		if rows[0].Action != want {
			t.Errorf("relay %s: got %q, want %q", result, rows[0].Action, want)
		}
	}
}
