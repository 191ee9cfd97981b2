//go:build !race || long

package main

import (
	"testing"

	"redhen/appliance/frontend/api"
)

// The progress message omits counts that are zero.
func TestFormatRetireProgress(t *testing.T) {
	for _, c := range []struct {
		r    api.RetireProgress
		want string
	}{
		{api.RetireProgress{UnreplicatedChanges: 1, RemainingSpaces: 2, NeededForQuorum: true}, "Still here: 1 change on the way to other houses, 2 spaces."},
		{api.RetireProgress{RemainingSpaces: 1, NeededForQuorum: true}, "Still here: 1 space."},
		{api.RetireProgress{NeededForQuorum: true}, "Everything is at other houses. They learn to decide without this box."},
	} {
		if got := formatRetireProgress(c.r); got != c.want {
			t.Errorf("%+v: %q, want %q", c.r, got, c.want)
		}
	}
}
