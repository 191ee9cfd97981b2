package service

import (
	"fmt"
	"testing"
)

func TestChooseExcess_TakesFromTheServiceThatHasMost(t *testing.T) {
	entries := []secretsEntry{{name: "quiet/1", size: 50}, {name: "busy/1", size: 20}, {name: "busy/2", size: 20}, {name: "busy/3", size: 20}}
	for _, tc := range []struct {
		maxBytes   int64
		maxEntries int
		want       string
	}{
		{110, 4, "[]"},
		{109, 4, "[busy/1]"},
		{110, 2, "[busy/1 busy/2]"},
		{89, 4, "[busy/1 quiet/1]"},
		{0, 0, "[busy/1 quiet/1 busy/2 busy/3]"},
	} {
		if got := fmt.Sprint(chooseExcess(entries, tc.maxBytes, tc.maxEntries)); got != tc.want {
			t.Errorf("with room for %d bytes in %d entries: got %s, want %s", tc.maxBytes, tc.maxEntries, got, tc.want)
		}
	}
}
