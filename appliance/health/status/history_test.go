package status

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"redhen/provision/atomicfile"
)

// simulateHours simulates one poll per hour for the given number of hours. It returns the resulting
// history and the facts at the end.
func simulateHours(p History, f Facts, hours int) (History, Facts) {
	for range hours {
		f.Now = f.Now.Add(time.Hour)
		for i := range f.BoxStatuses {
			f.BoxStatuses[i].Time = f.Now.UnixMilli()
		}
		p = p.advance(f, newFactIndex(f))
	}
	f.ReplicationHistory = p
	return p, f
}

// An offline house does not count as a backup. The safety level stays uncertain for a week and then
// becomes critical.
func TestSummary_OfflineHouseBecomesCriticalAfterAWeek(t *testing.T) {
	_, f := simulateHours(History{}, healthyFacts(2), 1)
	history, now := f.ReplicationHistory, f.Now
	f = withOfflineBox(f, 2)
	f.Circle.HouseOfflineSince = map[string]time.Time{"Mill Lane": now}
	for s := range f.BoxStatuses[0].Shards {
		f.BoxStatuses[0].Shards[s].IsLeader = false
	}
	for _, step := range []struct {
		hours int
		want  SafetyLevel
	}{{1, LevelUncertain}, {24, LevelUncertain}, {5 * 24, LevelUncertain}, {2 * 24, LevelCritical}} {
		if history, f = simulateHours(history, f, step.hours); BuildReport(f).Summary.Safety != step.want {
			t.Errorf("after %v: %+v, want %s", f.Now.Sub(now), BuildReport(f).Summary, step.want)
		}
	}
}

// TestSummary_ReportsLossOnlyAfterStall checks that data that every house lacks counts as lost once
// no house makes progress. The data does not count as lost while a transfer is running or a house
// is offline.
func TestSummary_ReportsLossOnlyAfterStall(t *testing.T) {
	lacking := func() Facts {
		f := healthyFacts(2)
		for i := range f.BoxStatuses[0].Shards[1].Members {
			f.BoxStatuses[0].Shards[1].Members[i].HasMissingChunks = true
		}
		return f
	}
	_, f := simulateHours(History{}, lacking(), 2)
	if visible := BuildReport(f).VisibleFaults(false); BuildReport(f).Summary.Text != "Some files are lost." || len(visible) != 1 || !strings.HasPrefix(visible[0].DataLossText, "All houses are there, and none has them") {
		t.Errorf("nobody has it: %+v, %+v", BuildReport(f).Summary, visible)
	}
	var history History
	if history, f = simulateHours(History{}, lacking(), 1); len(BuildReport(f).VisibleFaults(true)) != 1 { // the one fault is "too few houses"
		t.Errorf("a moment without it is told: %+v", BuildReport(f).VisibleFaults(true))
	}
	f.BoxStatuses[1].ChunkBytes += 1000
	if _, f = simulateHours(history, f, 1); BuildReport(f).Summary.Safety == LevelCritical {
		t.Errorf("it is on its way: %+v", BuildReport(f).Summary)
	}
	if _, f = simulateHours(History{}, withOfflineBox(lacking(), 2), 2); BuildReport(f).Summary.Safety == LevelCritical {
		t.Errorf("a silent house may have it: %+v", BuildReport(f).Summary)
	}
}

// TestHistory_NewDiskStartsEmpty checks that the history belongs to a replica and not to the name
// of its house.
func TestHistory_NewDiskStartsEmpty(t *testing.T) {
	history, f := simulateHours(History{}, healthyFacts(2), 1)
	for s := range f.BoxStatuses[0].Shards {
		f.BoxStatuses[0].Shards[s].Members[1].Replica, f.BoxStatuses[0].Shards[s].Members[1].HasMissingChunks = 9, true
	}
	if _, f = simulateHours(history, f, 1); BuildReport(f).SummaryText != "Everything is here, and on its way to Mill Lane." {
		t.Errorf("%q", BuildReport(f).SummaryText)
	}
}

// TestMonitor_HistorySurvivesRestart checks that the monitor saves and reloads its history, and
// that it starts with an empty history if the file is corrupt.
func TestMonitor_HistorySurvivesRestart(t *testing.T) {
	c, now, file := newFakeNode(t), testNoon, filepath.Join(t.TempDir(), "copies")
	start := func() *Monitor {
		m, err := New(Config{Box: boxID(1), RaftNode: c, ReportMaxAge: time.Nanosecond, HistoryFile: file, Now: func() time.Time { return now }})
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	poll := func(m *Monitor) History {
		if _, err := m.Report(t.Context()); err != nil {
			t.Fatal(err)
		}
		return m.history
	}
	m := start()
	poll(m)
	if _, err := os.Stat(file); err == nil {
		t.Error("written at the first look")
	}
	now = now.Add(time.Minute)
	seen := poll(m)
	if got := start().history; len(got.replicas) == 0 || got.hasDifferentReplicas(seen) {
		t.Errorf("got %+v, want %+v", got, seen)
	}
	was, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	now = now.Add(59 * time.Minute)
	poll(m)
	if b, _ := os.ReadFile(file); string(b) != string(was) {
		t.Error("written within the hour, though there was no news")
	}
	now = now.Add(time.Minute)
	poll(m)
	if b, _ := os.ReadFile(file); string(b) == string(was) {
		t.Error("not written after an hour")
	}
	if err := atomicfile.Replace(file, was[:len(was)/2]); err != nil {
		t.Fatal(err)
	}
	if got := start().history; len(got.replicas) != 0 {
		t.Errorf("of a damaged file: %+v", got)
	}
}

// TestReport_RemainingHouseKeepsSpaceCount checks that the remaining house keeps its count of
// complete spaces while the other house is offline and there is no leader.
func TestReport_RemainingHouseKeepsSpaceCount(t *testing.T) {
	_, f := simulateHours(History{}, healthyFacts(2), 1)
	f = withOfflineBox(f, 2)
	for s := range f.BoxStatuses[0].Shards {
		f.BoxStatuses[0].Shards[s].IsLeader = false
	}
	_, f = simulateHours(f.ReplicationHistory, f, 1)
	if h := BuildReport(f).Houses; h[0].CompleteSpaceCount != 1 || h[1].CompleteSpaceCount != 0 {
		t.Errorf("%d here and %d there, want 1 and 0", h[0].CompleteSpaceCount, h[1].CompleteSpaceCount)
	}
}

// Under steady writes no poll finds a follower complete. The follower counts as a backup as long as
// it keeps up.
func TestSummary_CountsFollowerOnlyWhileItKeepsUp(t *testing.T) {
	history, f := simulateHours(History{}, healthyFacts(2), 1)
	leader := &f.BoxStatuses[0].Shards[1]
	for _, step := range []struct {
		applied, behind uint64
		want            Verdict
	}{{100, 2, VerdictSafe}, {200, 3, VerdictSafe}, {300, 1, VerdictSafe}, {400, 150, VerdictNotYetSafe}, {400, 0, VerdictSafe}} {
		leader.AppliedIndex, leader.Members[1].EntriesBehind = step.applied, step.behind
		f.Now = f.Now.Add(recordInterval)
		history = history.advance(f, newFactIndex(f))
		f.ReplicationHistory = history
		if r := BuildReport(f); r.SafetyVerdict != step.want {
			t.Errorf("%d applied, %d behind: %q, want %q", step.applied, step.behind, r.SummaryText, step.want)
		}
	}
}

// Writes that only one house has are named to their owner, and are remembered when that house goes
// offline.
func TestSummary_NamesUnreplicatedWrites(t *testing.T) {
	f := healthyFacts(3)
	f.BoxStatuses[0].Shards[1].JournaledWrites, f.BoxStatuses[0].Shards[1].UnsentFileNames = 1, []string{"tax.pdf"}
	if r := BuildReport(f); !strings.Contains(r.SummaryFor(nil, "ada", false).Note, "tax.pdf") || strings.Contains(r.SummaryText, "tax.pdf") {
		t.Errorf("the owner reads %+v, and everybody %q", r.SummaryFor(nil, "ada", false), r.SummaryText)
	}
	f = healthyFacts(3)
	f.BoxStatuses[1].Shards[1].JournaledWrites = 2
	history, f := simulateHours(History{}, f, 1)
	if _, f = simulateHours(history, withOfflineBox(f, 2), 1); !strings.HasPrefix(BuildReport(f).SummaryText, "2 changes are in one house only.") {
		t.Errorf("after that house went offline: %q", BuildReport(f).SummaryText)
	}
}

// No fault says "Nothing is lost" while a house is unreachable.
func TestFaults_PromiseNothingWhileAHouseIsOffline(t *testing.T) {
	f := withOfflineBox(healthyFacts(3), 2)
	f.RepairedStateFiles = []string{"copies"}
	faults := BuildReport(f).Faults
	if len(faults) < 2 {
		t.Fatalf("faults: %+v", faults)
	}
	for _, fault := range faults {
		if strings.Contains(fault.DataLossText, "Nothing is lost") {
			t.Errorf("%s: %q", fault.Code, fault.DataLossText)
		}
	}
}
