package status

import (
	"slices"
	"strings"
	"testing"
)

func TestFaults_LowDiskMentionsUpdatesOnlyWithOutdatedBox(t *testing.T) {
	for code, free := range map[FaultCode]int64{CodeDiskFull: 75e6, CodeDiskNearlyFull: 200e6} {
		for _, old := range []bool{false, true} {
			f := healthyFacts(2)
			f.Disk, f.Circle.Boxes[1].Outdated = DiskSpace{Total: 32e9, Free: free}, old
			faults := BuildReport(f).Faults
			got := faults[slices.IndexFunc(faults, func(f Fault) bool { return f.Code == code })]
			if strings.Contains(got.SelfHealingText, "up to date") != old || strings.Contains(got.Action, "for good") == old {
				t.Errorf("a box is old: %t; %+v", old, got)
			}
		}
	}
}
