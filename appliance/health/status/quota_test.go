package status

import (
	"strings"
	"testing"

	"redhen/raftnode/fsm/placement"
	"redhen/raftnode/maintenance/quota"
)

func TestFaults_FullHousesNameKeepersWhoCanHelp(t *testing.T) {
	unplaced := func(n int, byKeeperLimit bool) Facts {
		f := withFirstReplicas(factsRefusedBy(), n)
		for i := n + 1; i <= 3; i++ {
			f.CapacityShortages = append(f.CapacityShortages, placement.CapacityShortage{Shard: adaShard, Box: boxID(i), LimitedByQuota: byKeeperLimit})
		}
		return f
	}
	bound := factsWithFullBoxes(3)
	bound.FreeBytes, bound.BoxStatuses[2].Shards[1].ReachedStorageLimit = nil, quota.LimitOthersQuota
	for name, tc := range map[string]struct {
		facts   Facts
		safe    Verdict
		code    FaultCode
		who, do string
	}{
		"a third disk is too small": {unplaced(2, false), VerdictSafe, CodeNoSpaceForCopy, "Cleo", "larger disk"},
		"nobody else gives enough":  {unplaced(1, true), VerdictUnsafe, CodeNoSpaceForSecondCopy, "Ben and Cleo", "My box"},
		"a copy met its bound":      {withEarlierFacts(bound, healthyFacts(3)), VerdictSafe, CodeNoSpaceForCopy, "Cleo", "My box"},
	} {
		r := BuildReport(tc.facts)
		visible := r.VisibleFaultsFor("ada", false)
		if r.SafetyVerdict != tc.safe || r.IsFullyReplicated() || !strings.Contains(r.SummaryText, tc.who+" can help") || hasFault(r.Faults, CodeReplicasSyncing) {
			t.Errorf("%s: safe: %s, %q, %+v", name, r.SafetyVerdict, r.SummaryText, r.Faults)
		}
		if len(visible) != 1 || visible[0].Code != tc.code || !strings.Contains(visible[0].WhoCanHelpText, tc.who) || !strings.Contains(visible[0].Action, tc.do) {
			t.Errorf("%s: ada reads %+v", name, visible)
		}
	}
}
