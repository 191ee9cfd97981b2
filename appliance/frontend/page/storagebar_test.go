package page

import "testing"

func TestJoinSizeUnits(t *testing.T) {
	if got, want := JoinSizeUnits("3,6 kB of 296 MB, 2 MBA"), "3,6\u00a0kB of 296\u00a0MB, 2 MBA"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
