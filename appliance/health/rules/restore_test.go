package rules_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/health/facts"
	"redhen/appliance/health/healthtest"
	"redhen/appliance/health/rules"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
)

// factsDuringRestore returns a circle in which every house has lacked 3 GB of Ada's files for an hour.
func factsDuringRestore(houses int, r facts.Restore) rules.Facts {
	f := healthtest.HealthyFacts(houses)
	f.Backups = []status.Backup{
		{ID: "a", Kind: "disk", Name: "Blue", BoxName: "box 1", AddedAt: f.Now},
		{ID: "b", Kind: "partner", Name: "Ben", AddedAt: f.Now},
	}
	r.BytesBySpace = map[ident.ShardID]int64{healthtest.AdaShard: 3e9}
	f.Restore = r
	for i := range houses {
		f.BoxStatuses[i].Shards[1].HasMissingChunks = true
		f.BoxStatuses[0].Shards[1].Members[i].HasMissingChunks = true
	}
	return withEarlierFacts(f, f)
}

func TestRestore_IsNeitherLostNorStored(t *testing.T) {
	for name, c := range map[string]struct {
		restore facts.Restore
		want    string
	}{
		"running": {
			facts.Restore{TotalBytes: 5e9, BytesPerSecond: 250e3},
			"All files are being restored from a backup: 40% done. About 3 hours left. You can already open any file. " +
				"The backup has the only copy of the rest.",
		},
		"speed unknown": {
			facts.Restore{TotalBytes: 5e9},
			"All files are being restored from a backup: 40% done. You can already open any file. The backup has the only copy of the rest.",
		},
		"just started": {
			facts.Restore{TotalBytes: 5e9, BytesPerSecond: 250e3, IsCounting: true},
			"All files are being restored from a backup. You can already open any file. The backup has the only copy of the rest.",
		},
		"paused": {
			facts.Restore{TotalBytes: 5e9, BytesPerSecond: 250e3, IsPaused: true},
			"All files are listed, but the restore has only brought back 40% of their contents. The backup has the only copy of the rest, and can’t be reached right now.",
		},
		"damage and an unplugged disk": {
			facts.Restore{IsPaused: true},
			"Some files can’t be opened until a backup is connected. No house has a complete copy of them.",
		},
	} {
		for houses := 1; houses <= 3; houses++ {
			r := rules.BuildReport(factsDuringRestore(houses, c.restore))
			if r.SummaryText != c.want || r.SafetyVerdict != status.VerdictNotYetSafe {
				t.Errorf("%s, %d houses: %s: %q", name, houses, r.SafetyVerdict, r.SummaryText)
			}
			if hasFaultCode(r, status.CodeDataMissing) || hasFaultCode(r, status.CodeRestorePaused) != c.restore.IsPaused {
				t.Errorf("%s, %d houses: faults %+v", name, houses, r.Faults)
			}
			if ada, _ := r.SpaceByName("ada"); !ada.AwaitsBackup || ada.CompleteCopies > 0 || r.Restore == nil {
				t.Errorf("%s, %d houses: %+v", name, houses, ada)
			}
		}
	}
}

func TestRestore_BoxWithoutReplicaClaimsNothingAboutAnUnheardHouse(t *testing.T) {
	f := healthtest.WithOfflineBox(healthtest.HealthyFacts(2), 2)
	f.Circle.Spaces[1].PlacementBoxes = []ident.BoxID{healthtest.BoxID(2)}
	f.BoxStatuses[0].Shards = f.BoxStatuses[0].Shards[:1]
	f.Restore = facts.Restore{TotalBytes: 5e9}
	if r := rules.BuildReport(f); !hasFaultCode(r, status.CodeLastCopy) {
		t.Errorf("the restore hides the offline house: %+v", r.Faults)
	}
	const want = "Can’t check the restore at Mill Lane right now. Some files can’t be opened until that house can be reached. " +
		"The backup may have the only copy of some, so don’t erase it."
	for _, startedAt := range []time.Time{f.StartedAt, f.Now} {
		f.StartedAt = startedAt
		r := rules.BuildReport(f)
		if r.SummaryText != want || r.SafetyVerdict != status.VerdictNotYetSafe || r.Restore == nil || !r.Restore.IsCounting {
			t.Errorf("%v after the start: %s: %q, %+v", f.Now.Sub(startedAt), r.SafetyVerdict, r.SummaryText, r.Restore)
		}
		if ada, _ := r.SpaceByName("ada"); !strings.HasSuffix(ada.Description, "status currently unavailable.") {
			t.Errorf("%v after the start: %q", f.Now.Sub(startedAt), ada.Description)
		}
	}
}

func hasFaultCode(r status.Report, code status.FaultCode) bool {
	return slices.ContainsFunc(r.Faults, func(f status.Fault) bool { return f.Code == code })
}

func TestRestore_ContentsThatTheBackupLacksAreLost(t *testing.T) {
	f := factsDuringRestore(2, facts.Restore{TotalBytes: 5e9})
	f.Restore.BytesBySpace = nil
	r := rules.BuildReport(f)
	if r.Restore != nil || r.SafetyVerdict != status.VerdictUnsafe || !hasFaultCode(r, status.CodeDataMissing) {
		t.Errorf("%s: %q, %+v", r.SafetyVerdict, r.SummaryText, r.Faults)
	}
}

func TestRestore_IsNotReportedWhileAHouseHasEverything(t *testing.T) {
	f := factsDuringRestore(2, facts.Restore{IsPaused: true})
	f.BoxStatuses[1].Shards[1].HasMissingChunks = false
	f.BoxStatuses[0].Shards[1].Members[1].HasMissingChunks = false
	if r := rules.BuildReport(f); r.Restore != nil || hasFaultCode(r, status.CodeRestorePaused) {
		t.Errorf("%q, %+v", r.SummaryText, r.Faults)
	}
}

func TestRestorePaused_NamesTheUnreachableBackupOnlyToKeepers(t *testing.T) {
	r := rules.BuildReport(factsDuringRestore(1, facts.Restore{TotalBytes: 5e9, IsPaused: true, UnreachableBackups: []string{"b"}}))
	advice := r.VisibleFaults(true)[0].SuggestedAction
	if !strings.HasPrefix(advice, "Ask Ben to check") || strings.Contains(advice, "Blue") { // not a message
		t.Errorf("advice: %q", advice)
	}
	own := r.VisibleTo(nil, "ada", false)
	if len(own.Faults) > 0 || !strings.HasSuffix(own.SummaryText, "Ask a keeper to connect the backup.") {
		t.Errorf("a user sees %q, %+v", own.SummaryText, own.Faults)
	}
}
