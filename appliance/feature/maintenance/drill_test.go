package maintenance

import (
	"slices"
	"testing"

	"redhen/appliance/health/status"
)

// TestDrillCandidates_OnlineHousesFirst checks the form that selects a house for a simulated outage
// (a drill). It must list the houses that can take part before those that are offline.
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
