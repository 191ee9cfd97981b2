//go:build !race || long

package main

import (
	"testing"

	"redhen/appliance/frontend/api"
)

// TestWhatIsLeftWhenABoxLeaves: nothing is told by a zero.
func TestWhatIsLeftWhenABoxLeaves(t *testing.T) {
	for _, c := range []struct {
		r    api.Retiring
		want string
	}{
		{api.Retiring{Waiting: 1, Spaces: 2, Needed: true}, "Still here: 1 change on the way to other houses, 2 spaces."},
		{api.Retiring{Spaces: 1, Needed: true}, "Still here: 1 space."},
		{api.Retiring{Needed: true}, "Everything is at other houses. They learn to decide without this box."},
	} {
		if got := stillHere(c.r); got != c.want {
			t.Errorf("%+v: %q, want %q", c.r, got, c.want)
		}
	}
}
