package maintenanceui

import (
	"slices"
	"testing"

	"redhen/appliance/health/status"
)

// Whoever asks for a fire drill is offered a house that can take part before one that is dark.
func TestHousesInReachPlayDeadFirst(t *testing.T) {
	r := status.Report{Houses: []status.House{
		{Name: "Dark", Reached: status.Reached{How: status.Away}},
		{Name: "Here", Here: true},
		{Name: "Lit", Reached: status.Reached{How: status.Direct}},
	}}
	if got := mayPlayDead(r); !slices.Equal(got, []string{"Lit", "Dark"}) {
		t.Errorf("offered: %q", got)
	}
}
