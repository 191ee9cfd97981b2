package status

import (
	"slices"
	"strings"
	"testing"
)

func TestATightDiskSpeaksOfUpdatesOnlyWhileABoxIsOld(t *testing.T) {
	for code, free := range map[Code]int64{CodeDiskFull: 75e6, CodeDiskNearlyFull: 200e6} {
		for _, old := range []bool{false, true} {
			f := whole(2)
			f.Disk, f.Circle.Boxes[1].Behind = Disk{Total: 32e9, Free: free}, old
			faults := Build(f).Faults
			got := faults[slices.IndexFunc(faults, func(f Fault) bool { return f.Code == code })]
			if strings.Contains(got.Heals, "up to date") != old || strings.Contains(got.Do, "for good") == old {
				t.Errorf("a box is old: %t; %+v", old, got)
			}
		}
	}
}
