//go:build long

package main

import (
	"testing"
	"time"

	"redhen/images/build"
)

// Boxes interpret a release number as the time of the release in Unix seconds, so the number must
// be a plausible time.
func TestCheckReleaseNumber_RequiresPlausibleTime(t *testing.T) {
	now := time.Now()
	commit, _, err := build.LastCommit(t.Context(), ".")
	if err != nil {
		t.Fatal(err)
	}
	for number, want := range map[uint64]bool{
		2: false, commit - 1: false, commit: true, uint64(now.Unix()): true, uint64(now.Unix()) + 60: false, 1 << 63: false,
	} {
		if err := checkReleaseNumber(t.Context(), number, now); (err == nil) != want {
			t.Errorf("%d: %v, want it taken: %t", number, err, want)
		}
	}
}
