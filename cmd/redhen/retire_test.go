//go:build !race || long

package main

import (
	"testing"

	"redhen/appliance/feature/maintenance"
)

// The progress message omits counts that are zero.
func TestFormatRetireProgress(t *testing.T) {
	for _, c := range []struct {
		r    maintenance.RetireProgress
		want string
	}{
		{maintenance.RetireProgress{UnreplicatedChangeCount: 1, RemainingSpaceCount: 2, NeededForQuorum: true}, "Remaining: 1 change to send to other houses, 2 spaces."},
		{maintenance.RetireProgress{RemainingSpaceCount: 1, NeededForQuorum: true}, "Remaining: 1 space."},
		{maintenance.RetireProgress{NeededForQuorum: true}, "All data is in other houses. Waiting for them to take over from this box."},
	} {
		if got := formatRetireProgress(c.r); got != c.want {
			t.Errorf("%+v: %q, want %q", c.r, got, c.want)
		}
	}
}
