package status

import (
	"slices"
	"testing"
	"time"

	"redhen/raftnode"
)

func TestSummary_DiscountsRolledBackAndDivergedReplicas(t *testing.T) {
	for code, tc := range map[FaultCode]struct {
		card rollbackStatus
		want Verdict
	}{
		CodeRollbackNotCaughtUp: {rollbackStatus{RolledBack: true, StillBehind: true}, VerdictNotYetSafe},
		CodeReplicaDiverged:     {rollbackStatus{Diverged: true, HasUnmergedBranch: true}, VerdictNotYetSafe},
		CodeRollbackRecovered:   {rollbackStatus{RolledBack: true}, VerdictSafe},
		CodeRollbackDataLost:    {rollbackStatus{RolledBack: true, Unrecoverable: true}, VerdictSafe},
		CodeDivergenceResolved:  {rollbackStatus{Diverged: true}, VerdictSafe},
	} {
		f := healthyFacts(2)
		f.BoxStatuses[1].Shards = []raftnode.ShardStatus{{Shard: adaShard, DiskRollback: tc.card}}
		r := BuildReport(withEarlierFacts(f, healthyFacts(2)))
		if r.SafetyVerdict != tc.want || !slices.ContainsFunc(r.Faults, func(f Fault) bool { return f.Code == code }) {
			t.Errorf("%s: %s, %+v", code, r.SafetyVerdict, r.Faults)
		}
	}
}

// ignoredByPeerFacts returns the facts of two houses in which the other box is running but ignores
// this one.
func ignoredByPeerFacts() Facts {
	f := withOfflineBox(healthyFacts(2), 2)
	f.PeerLinks[0].UnansweredFor = 3 * time.Minute
	return f
}

func TestSummary_DiscountsHouseThatIgnoresThisBox(t *testing.T) {
	if r := BuildReport(withEarlierFacts(ignoredByPeerFacts(), healthyFacts(2))); r.SafetyVerdict == VerdictSafe {
		t.Errorf("safe: %s", r.SafetyVerdict)
	}
}
