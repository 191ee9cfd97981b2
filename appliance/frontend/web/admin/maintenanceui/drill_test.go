package maintenanceui

import (
	"slices"
	"testing"

	"redhen/appliance/health/status"
)

// TestDrillCandidates_OnlineHousesFirst checks that the drill form offers houses that can take part
// before houses that are offline.
func TestDrillCandidates_OnlineHousesFirst(t *testing.T) {
	r := status.Report{Houses: []status.House{
		{Name: "Dark", Connection: status.Connection{Kind: status.ConnOffline}},
		{Name: "Here", IsLocal: true},
		{Name: "Lit", Connection: status.Connection{Kind: status.ConnDirect}},
	}}
	if got := drillCandidates(r); !slices.Equal(got, []string{"Lit", "Dark"}) {
		t.Errorf("offered: %q", got)
	}
}
