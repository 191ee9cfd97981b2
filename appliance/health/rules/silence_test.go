package rules_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/health/healthtest"
	"redhen/appliance/health/rules"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode"
)

// silentHouseFacts returns four houses. Hill Farm has been silent for ten days, and Quay has a
// complete copy and the vote in its place.
func silentHouseFacts() rules.Facts {
	f := withEarlierFacts(healthtest.WithOfflineBox(healthtest.HealthyFacts(4), 3), healthtest.HealthyFacts(4))
	f.Circle.Boxes[2].IsSilent = true
	f.Circle.HouseOfflineSince = map[string]time.Time{"Hill Farm": healthtest.Noon.AddDate(0, 0, -10)}
	f.Circle.Spaces[1].PlacementBoxes = []ident.BoxID{healthtest.BoxID(1), healthtest.BoxID(2), healthtest.BoxID(3), healthtest.BoxID(4)}
	for i := range f.BoxStatuses[0].Shards {
		f.BoxStatuses[0].Shards[i].Members[2].IsVoter = false
		f.BoxStatuses[0].Shards[i].AppliedIndex = 9
	}
	return f
}

func TestSilence_StatusFollowsTheRepair(t *testing.T) {
	tr := i18n.English()
	copying := func(f *rules.Facts) { f.BoxStatuses[0].Shards[1].Members[3].HasMissingChunks = true }
	for _, tt := range []struct {
		name   string
		change func(*rules.Facts)
		want   status.RepairState
		houses int
		note   string // message key
	}{
		{"restored", func(*rules.Facts) {}, status.RepairDone, 3, "summary.repair.done"},
		{"copying", copying, status.RepairRunning, 2, "summary.repair.running"},
		{"no spare", func(f *rules.Facts) {
			f.Circle.Spaces[1].PlacementBoxes = f.Circle.Spaces[1].PlacementBoxes[:3]
			f.BoxStatuses[0].Shards[1].Members = f.BoxStatuses[0].Shards[1].Members[:3]
		}, status.RepairBlocked, 2, "summary.away.ask.one"},
		{"the spare is full", func(f *rules.Facts) {
			copying(f)
			f.BoxStatuses[2].Shards[1].HasMissingChunks, f.FreeBytesByBox = true, map[ident.BoxID]int64{healthtest.BoxID(4): 0}
		}, status.RepairBlocked, 2, "summary.away.ask.one"},
		{"the spare is in a house that has a copy", func(f *rules.Facts) {
			f.Circle.Boxes[3].HouseID, f.Circle.Houses = healthtest.HouseID(1), f.Circle.Houses[:3]
		}, status.RepairBlocked, 2, "summary.away.ask.one"},
		{"not marked yet", func(f *rules.Facts) { f.Circle.Boxes[2].IsSilent = false }, status.RepairNotNeeded, 3, "summary.away.ask.one"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := silentHouseFacts()
			tt.change(&f)
			r, alerts := f.ReportAndAlerts(tr)
			if got := r.Spaces[1]; got.Repair != tt.want || len(got.HousesWithCompleteCopy) != tt.houses {
				t.Errorf("repair %q with copies at %v, want %q with %d", got.Repair, got.HousesWithCompleteCopy, tt.want, tt.houses)
			}
			if r.Summary.Text != tr.Translate("summary.safe", "n", tt.houses) || !strings.Contains(r.Summary.Note, tr.Translate(tt.note)) {
				t.Errorf("summary %q, want %d houses and %s", r.SummaryText, tt.houses, tt.note)
			}
			a := alerts[slices.IndexFunc(alerts, func(a status.Alert) bool { return a.Code == status.CodeHouseLongOffline })]
			if want := tr.Translate(strings.TrimSuffix("fault.house-silent.heals."+string(tt.want), ".")); a.SelfHealingText != want {
				t.Errorf("the fault says %q, want %q", a.SelfHealingText, want)
			}
			if isDone := tt.want == status.RepairDone; a.NeedsNoAction != isDone || isDone && !r.IsFullyReplicated() {
				t.Errorf("needs no action: %v, fully replicated: %v", a.NeedsNoAction, r.IsFullyReplicated())
			}
		})
	}
}

// TestSilence_ReplacementInheritsNoHistory puts an empty new box into the house of a silent box that
// was complete a moment ago.
func TestSilence_ReplacementInheritsNoHistory(t *testing.T) {
	f, earlier := silentHouseFacts(), healthtest.HealthyFacts(3)
	earlier.Now = f.Now.Add(-time.Second)
	f.ReplicationHistory = rules.History{}.Advance(earlier)
	f.Circle.Boxes[3].HouseID, f.Circle.Houses = healthtest.HouseID(3), f.Circle.Houses[:3]
	f.BoxStatuses[0].Shards[1].Members[3] = raftnode.MemberStatus{ReplicaID: 4, Box: healthtest.BoxID(4), Online: true, HasMissingChunks: true}
	f.Circle.RemovalPetitions = []status.Petition{{ID: healthtest.BoxID(3), HouseName: "Hill Farm", SignaturesNeeded: 1}}
	r, tr := rules.BuildReport(f), i18n.English()
	if want := tr.Translate("summary.safe", "n", 2) + " " + tr.Translate("summary.third"); r.SummaryText != want {
		t.Errorf("summary %q, want %q", r.SummaryText, want)
	}
	if !slices.ContainsFunc(r.Faults, func(f status.Fault) bool { return f.SelfHealingText == tr.Translate("fault.gone-waits.heals.running") }) {
		t.Errorf("no fault says that the copy does not wait for the confirmation: %+v", r.Faults)
	}
}
