package rules_test

import (
	"strings"
	"testing"

	"redhen/appliance/health/healthtest"
	"redhen/appliance/health/rules"
	"redhen/appliance/i18n"
)

func TestTakeoverWarning_NamesIncompleteLocalCopy(t *testing.T) {
	for _, isIncomplete := range []bool{false, true} {
		f := healthtest.WithOfflineBox(healthtest.HealthyFacts(2), 2)
		f.BoxStatuses[0].Shards[1].HasMissingChunks = isIncomplete
		text := rules.BuildReport(f).DescribeWritesAtRiskInTakeover(i18n.English())
		if strings.Contains(text, "files is incomplete") != isIncomplete {
			t.Errorf("with missing chunks = %v, the warning is %q", isIncomplete, text)
		}
	}
}
