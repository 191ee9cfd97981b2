package rules_test

import (
	"strings"
	"testing"

	"redhen/appliance/health/facts"
	"redhen/appliance/health/healthtest"
	"redhen/appliance/health/rules"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
)

func TestDiskFull_NamesOwnersOfMuchRetainedData(t *testing.T) {
	for retained, isNamed := range map[int64]bool{9e9: true, 1e6: false} {
		f := healthtest.HealthyFacts(3)
		owner := &f.Circle.Spaces[1]
		owner.OwnerID, owner.OwnerName = "00000000000000bb", "Ben Miller"
		f.DiskSpace, f.RetainedBytes = facts.DiskSpace{Total: 16e9, Free: 1e6}, map[ident.AccountID]int64{owner.OwnerID: retained}
		fault := rules.BuildReport(f).Faults[0]
		if fault.Code != status.CodeDiskFull || strings.Contains(fault.SelfHealingText, "Ben Miller (9") != isNamed || strings.Contains(fault.SuggestedAction, "“Storage”") != isNamed {
			t.Errorf("%d bytes retained: %+v", retained, fault)
		}
	}
}
