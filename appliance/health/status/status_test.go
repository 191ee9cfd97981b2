package status

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// withEarlierFacts returns f with a history in which the box observed the facts earlier one hour
// before.
func withEarlierFacts(f, earlier Facts) Facts {
	earlier.Now = f.Now.Add(-time.Hour)
	f.ReplicationHistory = History{}.advance(earlier, newFactIndex(earlier))
	return f
}

// TestSummary_AllSpaces checks the summary of all spaces for various current and earlier facts.
func TestSummary_AllSpaces(t *testing.T) {
	two, three := healthyFacts(2), healthyFacts(3)
	leaderless := func(f Facts) Facts { // as if there were no quorum
		for i := range f.BoxStatuses {
			for s := range f.BoxStatuses[i].Shards {
				f.BoxStatuses[i].Shards[s].IsLeader = false
			}
		}
		return f
	}
	burnt := healthyFacts(1)
	started := withEarlierFacts(leaderless(withOfflineBox(healthyFacts(2), 2)), two)
	started.StartedAt, started.BoxStatuses[0].Boxes[0].LastSeen = testNoon.Add(-time.Minute), 0
	for _, tc := range []struct {
		name     string
		facts    Facts
		want     Verdict
		wantText string
	}{
		{"three houses, all complete", three, VerdictSafe, "Backed up in 3 houses."},
		{"two houses, all complete", two, VerdictSafe, "Backed up in 2 houses."},
		{"one house", healthyFacts(1), VerdictNotYetSafe, "Everything is here. A friend’s house makes it safe."},
		{"one of three away", withEarlierFacts(withOfflineBox(healthyFacts(3), 2), three), VerdictSafe, "Backed up in 2 houses. Mill Lane has been offline since 10:00."},
		{"one of two away", withEarlierFacts(leaderless(withOfflineBox(healthyFacts(2), 2)), two), VerdictNotYetSafe, "Only one copy can be reached right now, here. Mill Lane has been offline since 10:00."},
		{"one of two burnt", withEarlierFacts(burnt, two), VerdictUnsafe, "Everything is in one house only: Oak Street."},
		{"just started, and nobody answers", started, VerdictNotYetSafe, "Everything was in 2 houses at 11:00. Mill Lane has been offline since 10:00. Newer changes may be missing here."},
		{"a copy is behind", withEarlierFacts(factsWithLeaderChange(makeFollowerLag), three), VerdictSafe, "Backed up in 2 houses. A third house is being filled."},
		{"a fresh copy has no say", factsWithLeaderChange(func(s *raftnode.ShardStatus) { s.Members[1].IsVoter = false }), VerdictSafe, "Backed up in 3 houses."},
		{"a third copy is not there yet", factsWithLeaderChange(func(s *raftnode.ShardStatus) { s.Members = s.Members[:2] }), VerdictSafe, "Backed up in 2 houses."},
		{"somebody's second copy is not there yet", factsWithLeaderChange(func(s *raftnode.ShardStatus) {
			s.Members[1].HasMissingChunks, s.Members = true, s.Members[:2]
		}), VerdictNotYetSafe, "Everything is here, and on its way to Mill Lane."},
		{"a write waits", factsWithLeaderChange(func(s *raftnode.ShardStatus) { s.PendingWrites, s.JournaledWrites = 2, 1 }), VerdictNotYetSafe, "One change is in one house only. The rest is backed up in 3 houses."},
		{"nobody leads", leaderless(healthyFacts(3)), VerdictNotYetSafe, "The backup cannot be checked right now."},
		{"nobody leads since a moment ago", withEarlierFacts(leaderless(healthyFacts(3)), three), VerdictSafe, "Backed up in 3 houses."},
	} {
		if got := BuildReport(tc.facts); got.SafetyVerdict != tc.want || got.SummaryText != tc.wantText {
			t.Errorf("%s: %q, %q; want %q, %q", tc.name, got.SafetyVerdict, got.SummaryText, tc.want, tc.wantText)
		}
	}
}

// TestSummary_NamesLeastSafeUser checks that the overall summary names the users whose files are
// least safe.
func TestSummary_NamesLeastSafeUser(t *testing.T) {
	f := healthyFacts(3)
	f.Circle.Spaces = append(f.Circle.Spaces, SpaceFacts{ID: adaShard + 1, Name: "ben", OwnerName: "Ben Carter", WantedCopies: 3})
	sh := f.BoxStatuses[0].Shards[1]
	sh.Shard, sh.Members = adaShard+1, []raftnode.MemberStatus{sh.Members[0], sh.Members[1]}
	sh.Members[1].HasMissingChunks = true
	f.BoxStatuses[0].Shards = append(f.BoxStatuses[0].Shards, sh)
	r := BuildReport(f)
	if want := "Everything of Ben Carter is here, and on its way to Mill Lane."; r.SummaryText != want || r.SafetyVerdict != VerdictNotYetSafe {
		t.Errorf("%s: %q, want %q", r.SafetyVerdict, r.SummaryText, want)
	}
	for name, want := range map[string]string{"ada": "Backed up in 3 houses.", "ben": "All yours is here, and on its way to Mill Lane.", "": r.SummaryText} {
		if got := r.SummaryFor(nil, name, true); got.Text != want {
			t.Errorf("%q reads %q, want %q", name, got.Text, want)
		}
	}
}

// factsWithLeaderChange returns the facts of three healthy houses, with change applied to the
// leader's status of ada's space.
func factsWithLeaderChange(change func(*raftnode.ShardStatus)) Facts {
	f := healthyFacts(3)
	change(&f.BoxStatuses[0].Shards[1])
	return f
}

// TestVerdict_SafeRequiresTwoHouses checks that a box without history reports VerdictSafe exactly
// if two reachable houses have all data of all users.
func TestVerdict_SafeRequiresTwoHouses(t *testing.T) {
	yes := 0
	f := healthyFacts(3)
	for bits := range 1 << 6 {
		for m := range f.BoxStatuses[0].Shards[1].Members {
			f.BoxStatuses[0].Shards[1].Members[m].HasMissingChunks = bits>>(2*m)&1 == 1
			f.BoxStatuses[0].Shards[1].Members[m].Online = m == 0 || bits>>(2*m+1)&1 == 0
		}
		r := BuildReport(f)
		if enough := len(r.Spaces[1].HousesWithCompleteCopy) >= 2; enough != (r.SafetyVerdict == VerdictSafe) {
			t.Fatalf("bits %b: %s with %d houses", bits, r.SafetyVerdict, len(r.Spaces[1].HousesWithCompleteCopy))
		} else if enough {
			yes++
		}
	}
	if yes == 0 {
		t.Error("never yes")
	}
}

func TestConnection_Descriptions(t *testing.T) {
	f := withOfflineBox(healthyFacts(4), 4)
	f.PeerLinks[1] = p2p.Link{Box: boxID(3), State: p2p.LinkRelayed, RelayBox: boxID(2), StateChangedAt: testNoon.Add(-time.Minute)}
	r := BuildReport(f)
	var got []string
	for _, h := range r.Houses {
		got = append(got, h.Name+": "+h.Connection.Description)
	}
	want := []string{"Oak Street: this house", "Hill Farm: through box 2", "Mill Lane: direct", "Quay: not since 10:00"}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
	if q := r.Houses[3].Boxes[0]; q.StatusKnown || !q.LastSeen.Equal(testNoon) { // the other boxes still hear from it
		t.Errorf("known %v, last seen %v", q.StatusKnown, q.LastSeen)
	}
}

// TestReport_CountsVotingHouses checks the planned number of voting houses: both of two, and
// otherwise an odd number of at most five. A circle is fully replicated only with all of those
// voters, whereas the status summary depends only on the replicas.
func TestReport_CountsVotingHouses(t *testing.T) {
	for houses, want := range map[int]int{1: 1, 2: 2, 3: 3, 4: 3} {
		f := healthyFacts(houses)
		for s := range f.BoxStatuses[0].Shards {
			for m := range f.BoxStatuses[0].Shards[s].Members {
				f.BoxStatuses[0].Shards[s].Members[m].IsVoter = m < want
			}
		}
		r := BuildReport(f)
		if sp := r.Spaces[0]; sp.VotingHouseCount != want || sp.PlannedVotingHouseCount != want || r.IsFullyReplicated() != (houses > 1) {
			t.Errorf("%d houses: %d of %d decide, safe: %s", houses, sp.VotingHouseCount, sp.PlannedVotingHouseCount, r.SafetyVerdict)
		}
		f.BoxStatuses[0].Shards[0].Members[want-1].IsVoter = false
		if r := BuildReport(f); r.IsFullyReplicated() || houses > 1 && r.SafetyVerdict != VerdictSafe {
			t.Errorf("%d houses: settled with %d that decide, or not safe: %s", houses, want-1, r.SummaryText)
		}
	}
}

// faultScenarios returns facts that trigger each fault rule, by fault code.
func faultScenarios() map[FaultCode]Facts {
	waits, salvaged := withOfflineBox(healthyFacts(2), 2), healthyFacts(1)
	waits.BoxStatuses[0].Shards[1].FailureReason = raftnode.ErrLogLost.Error()
	salvaged.BoxStatuses[0].Shards[1].Repairs, salvaged.BoxStatuses[0].Shards[1].LogRepairs, salvaged.BoxStatuses[0].Shards[1].SalvagedLogs = 1, 1, 1
	f := map[FaultCode]Facts{
		CodeIsolated:     withOfflineBox(healthyFacts(2), 2),
		CodeHouseOffline: withOfflineBox(healthyFacts(3), 2),
		CodeSingleHouse:  healthyFacts(1),
		CodeTooFewHouses: healthyFacts(2),
		CodePartitioned: factsWithLeaderChange(func(s *raftnode.ShardStatus) {
			s.IsLeader, s.Partitioned = false, true
		}),
		CodeWritesUnreplicated:   factsWithLeaderChange(func(s *raftnode.ShardStatus) { s.PendingWrites, s.JournaledWrites = 3, 3 }),
		CodeReplicasSyncing:      factsWithLeaderChange(func(s *raftnode.ShardStatus) { s.Members[1].EntriesBehind, s.Members[2].HasMissingChunks = 12, true }),
		CodeReplicasNotVoting:    factsWithLeaderChange(func(s *raftnode.ShardStatus) { s.Members[2].IsVoter = false }),
		CodeReplicationUnknown:   factsWithLeaderChange(func(s *raftnode.ShardStatus) { s.IsLeader = false }),
		CodeStoppedOnNewerFormat: factsWithLeaderChange(func(s *raftnode.ShardStatus) { s.FailureReason = "entry 9: directory: command of an unknown kind" }),
		CodeStoppedOnDamage:      factsWithLeaderChange(func(s *raftnode.ShardStatus) { s.FailureReason = raftnode.ErrStateCorrupt.Error() }),
		CodeLogDamaged:           factsWithLeaderChange(func(s *raftnode.ShardStatus) { s.FailureReason = raftnode.ErrLogLost.Error() }),
		CodeLogRepairBlocked:     waits,
		CodeCatalogLoss:          factsWithLeaderChange(func(s *raftnode.ShardStatus) { s.QuarantinedFile = "x.loss" }),
		CodeLogSalvaged:          salvaged,
		CodeReplicaStopped:       factsWithLeaderChange(func(s *raftnode.ShardStatus) { s.FailureReason = "entry 9: unexpected end" }),
		CodeMaintenanceError:     factsWithLeaderChange(func(s *raftnode.ShardStatus) { s.HousekeepingError = "copy state: input/output error" }),
		CodeStateCorrupt: factsWithLeaderChange(func(s *raftnode.ShardStatus) {
			s.HousekeepingError = raftnode.ErrStateCorruptNoPeer.Error() + ": checksum"
		}),
		CodeJournalDamaged:      factsWithLeaderChange(func(s *raftnode.ShardStatus) { s.QuarantinedFile, s.HousekeepingError = "x", "the disk is full" }),
		CodeJournalRepaired:     factsWithLeaderChange(func(s *raftnode.ShardStatus) { s.JournalRepaired = true }),
		CodeChunksRepaired:      factsWithLeaderChange(func(s *raftnode.ShardStatus) { s.Repairs = 2 }),
		CodeRollbackNotCaughtUp: factsWithLeaderChange(func(s *raftnode.ShardStatus) { s.DiskRollback = rollbackStatus{RolledBack: true, StillBehind: true} }),
		CodeIgnoredByPeer:       ignoredByPeerFacts(),
		CodeRollbackDataLost:    factsWithLeaderChange(func(s *raftnode.ShardStatus) { s.DiskRollback = rollbackStatus{RolledBack: true, Unrecoverable: true} }),
		CodeRollbackRecovered:   factsWithLeaderChange(func(s *raftnode.ShardStatus) { s.DiskRollback = rollbackStatus{RolledBack: true} }),
		CodeReplicaDiverged: factsWithLeaderChange(func(s *raftnode.ShardStatus) {
			s.DiskRollback = rollbackStatus{Diverged: true, HasUnmergedBranch: true}
		}),
		CodeDivergenceResolved:      factsWithLeaderChange(func(s *raftnode.ShardStatus) { s.DiskRollback = rollbackStatus{Diverged: true} }),
		CodeStateRebuilt:            factsWithLeaderChange(func(s *raftnode.ShardStatus) { s.Repairs, s.StateRepairs = 1, 1 }),
		CodeLogRepaired:             factsWithLeaderChange(func(s *raftnode.ShardStatus) { s.Repairs, s.LogRepairs = 1, 1 }),
		CodeDataMissing:             withEarlierFacts(factsAllLackingChunks(), factsAllLackingChunks()),
		CodeNoCopyLeft:              withNoReachableReplica(healthyFacts(2), 3),
		CodeLastCopy:                withFirstReplicas(factsRefusedBy(2, 3), 1),
		CodeEvictionPending:         withNoticeAge(factsRefusedBy(2, 3), 60),
		CodeLastCopyEvictionPending: withNoticeAge(factsRefusedBy(1, 2, 3), 60),
		CodeReplicasRefused:         factsRefusedBy(3),
		CodeNoSpaceForSecondCopy:    factsWithFullBoxes(2, 3),
		CodeNoSpaceForCopy:          factsWithFullBoxes(3),
	}
	full, low, clock, gone, outside, unchecked := healthyFacts(3), healthyFacts(3), healthyFacts(3), healthyFacts(3), withOfflineBox(healthyFacts(3), 3), healthyFacts(3)
	unchecked.BoxStatuses[1].Maintenance.Scrub.LastPass.FinishedAt = testNoon.Add(-50 * 24 * time.Hour).UnixMilli()
	f[CodeScrubOverdue] = unchecked
	maps.Copy(f, outdatedScenarios())
	drilled := healthyFacts(3)
	drilled.Circle.LastDrill = lastDrill([]circlestate.Event{{Type: eventDrill, Time: testNoon.Add(-3 * time.Hour).UnixMilli(), Attrs: map[string]string{"house": "Mill Lane", "by": "Ben", "good": "no"}}})
	f[CodeDrillFailed] = drilled
	silent := withOfflineBox(healthyFacts(3), 2)
	silent.Circle.HouseOfflineSince = offlineSinceFromLog([]circlestate.Event{
		newEvent(eventHouseOffline, "", "house", "Mill Lane", "since", fmt.Sprint(testNoon.Add(-9*24*time.Hour).UnixMilli())),
		newEvent(eventHouseBackOnline, "", "house", "Mill Lane", "since", "1"),
		newEvent(eventHouseBackOnline, "", "house", "Hill Farm", "since", "1"),
	})
	f[CodeHouseLongOffline] = silent
	near := healthyFacts(2)
	near.LANBoxes = []ident.BoxID{boxID(2)}
	f[CodeSameHouse] = near
	lost, back := withOfflineBox(healthyFacts(2), 2), healthyFacts(1)
	two := healthyFacts(1)
	two.SplitBrain = &SplitBrain{Since: testNoon.Add(-50 * time.Minute), ThisSideHouses: []string{"Oak Street"}, OtherSideHouses: []string{"Mill Lane"}}
	chosen := healthyFacts(1)
	chosen.SplitBrain = &SplitBrain{Since: testNoon.Add(-50 * time.Minute), ThisSideHouses: []string{"Oak Street"}, OtherSideHouses: []string{"Mill Lane"}, ChosenHouse: "Mill Lane"}
	lost.Expulsion = &Expulsion{Since: testNoon.Add(-30 * time.Hour), Box: "box 2", House: "Mill Lane"}
	back.RejoinRequests = []RejoinRequest{{Box: "box 2", House: "Mill Lane", Since: testNoon.Add(-time.Hour)}}
	f[CodeExpelled], f[CodeRejoinRequested], f[CodeSplitBrain], f[CodeSplitBrainSideChosen] = lost, back, two, chosen
	full.Disk = DiskSpace{Total: 32e9, Free: 3e6}
	low.Disk = DiskSpace{Total: 32e9, Free: 2e9}
	clock.BoxStatuses[2].Time += (26 * time.Hour).Milliseconds()
	gone.Circle.Petitions = []Petition{{Box: "box 2", House: "Mill Lane", SignedBy: []string{"Ada"}, PendingSigners: []User{{"c", "Cleo"}, {"d", "Dora"}}, Replacement: "box 3", SignaturesNeeded: 1, Since: testNoon.Add(-50 * time.Hour)}}
	stolen := healthyFacts(3)
	stolen.Circle.Thefts = []Theft{{Box: "box 4", House: "Quay", Since: testNoon.Add(-50 * time.Hour)}}
	out := withOfflineBox(healthyFacts(2), 2)
	out.Departure = &Departure{Since: testNoon.Add(-time.Hour)}
	f[CodeBoxStolen], f[CodeDeparted] = stolen, out
	outside.AnyBoxInternetReachable = false
	for code, facts := range hardwareScenarios() {
		f[code] = facts
	}
	for code, facts := range publicNameScenarios() {
		f[code] = facts
	}
	f[CodeDiskFull], f[CodeDiskNearlyFull], f[CodeClockSkew], f[CodePetitionPending], f[CodeNotInternetReachable] = full, low, clock, gone, outside
	return f
}

// TestFaults_GoldenText compares the text of every fault, as a user reads it, with a golden file.
// Set REDHEN_UPDATE=1 to rewrite the file.
func TestFaults_GoldenText(t *testing.T) {
	var got strings.Builder
	scenarios := faultScenarios()
	for _, rule := range faultRules() {
		f, ok := scenarios[rule.code]
		if !ok {
			t.Errorf("%s: no scene makes it happen", rule.code)
			continue
		}
		faults := BuildReport(f).Faults
		i := slices.IndexFunc(faults, func(x Fault) bool { return x.Code == rule.code })
		if i < 0 {
			t.Errorf("%s: not found in its scene", rule.code)
			continue
		}
		x := faults[i]
		fmt.Fprintf(&got, "%s (%s)\n  What:  %s\n  Lost:  %s\n  Heals: %s\n  Do:    %s\n  Help:  %s\n\n",
			x.Code, x.Severity, x.Description, x.DataLossText, x.SelfHealingText, x.Action, x.WhoCanHelpText)
	}
	checkGolden(t, "faults.golden", got.String())
}

func checkGolden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if os.Getenv("REDHEN_UPDATE") != "" {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(string(want), got); d != "" {
		t.Error(d)
	}
}

// TestFaults_AvoidJargon checks that every fault text is a sentence, uses no internal terms and has
// no unfilled placeholder.
func TestFaults_AvoidJargon(t *testing.T) {
	banned := []string{"node", "quorum", "raft", "shard", "replica", "term", "peer", "cluster", "device", "error", "{", "}", "%!"}
	for code, f := range faultScenarios() {
		for _, x := range BuildReport(f).Faults {
			for _, text := range []string{x.Description, x.DataLossText, x.SelfHealingText, x.Action, x.WhoCanHelpText} {
				if text == "" || !strings.ContainsAny(text[len(text)-1:], ".!?”") {
					t.Errorf("%s: %s: not a sentence: %q", code, x.Code, text)
				}
				for _, word := range strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return r == ' ' || r == ',' || r == '.' || r == ':' }) {
					if slices.ContainsFunc(banned, func(b string) bool { return word == b || word == b+"s" || len(b) < 3 && strings.Contains(word, b) }) {
						t.Errorf("%s: %q has %q", x.Code, text, word)
					}
				}
			}
		}
	}
}

// TestFaults_StolenBoxIsReportedForAMonth checks that a stolen box is reported for a month and that
// the circle is safe without it. It also checks that a petition about a theft calls the box stolen
// and not lost.
func TestFaults_StolenBoxIsReportedForAMonth(t *testing.T) {
	f := healthyFacts(3)
	f.Circle.Thefts = []Theft{{Box: "Quay", House: "Quay", Since: testNoon.Add(-29 * 24 * time.Hour)}}
	r := BuildReport(f)
	if r.SafetyVerdict != VerdictSafe || len(r.Faults) != 1 || !strings.HasPrefix(r.Faults[0].Description, "Quay was marked as stolen on 14 Oct.") {
		t.Errorf("safe %s, faults %+v", r.SafetyVerdict, r.Faults)
	}
	f.Now = testNoon.Add(24 * time.Hour)
	if got := BuildReport(f).Faults; len(got) != 0 {
		t.Errorf("after a month: %+v", got)
	}
	f = healthyFacts(3)
	f.Circle.Petitions = []Petition{{Box: "box 2", House: "Mill Lane", SignedBy: []string{"Ada"}, Stolen: true, SignaturesNeeded: 1, Since: testNoon}}
	if what := BuildReport(f).Faults[0].Description; !strings.Contains(what, "Ada said that box 2 at Mill Lane was stolen. One more keeper") {
		t.Errorf("%q", what)
	}
}

func TestFaults_NoneInHealthyCircle(t *testing.T) {
	if got := BuildReport(healthyFacts(3)).Faults; len(got) != 0 {
		t.Errorf("faults: %+v", got)
	}
}

// TestReport_JSONFieldNames pins the JSON field names of a report, because scripts read them.
func TestReport_JSONFieldNames(t *testing.T) {
	b, err := json.MarshalIndent(BuildReport(withOfflineBox(healthyFacts(3), 2)), "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	checkGolden(t, "report.golden", string(b)+"\n")
}

func TestFormatRelativeTime(t *testing.T) {
	for _, tc := range []struct {
		t    time.Time
		want string
	}{
		{testNoon, "12:00"}, {testNoon.Add(-12 * time.Hour), "00:00"}, {testNoon.Add(-13 * time.Hour), "yesterday 23:00"},
		{testNoon.AddDate(0, 0, -2), "Tuesday 12:00"}, {testNoon.AddDate(0, 0, -20), "23 Oct"}, {testNoon.AddDate(-1, 0, 0), "12 Nov 2025"},
	} {
		if got := FormatRelativeTime(tc.t, testNoon); got != tc.want {
			t.Errorf("%v: %q, want %q", tc.t, got, tc.want)
		}
	}
}

func TestFormatBytes(t *testing.T) {
	for n, want := range map[int64]string{0: "0 bytes", 1: "1 byte", 1500: "1.5 kB", 999_960: "1.0 MB", 32e9: "32 GB", 4_200_000_000: "4.2 GB"} {
		if got := FormatBytes(n); got != want {
			t.Errorf("%d: %q, want %q", n, got, want)
		}
	}
}

func TestMonitor_ServesReportAndMetrics(t *testing.T) {
	c := newFakeNode(t)
	m, err := New(Config{Box: boxID(1), RaftNode: c, Now: func() time.Time { return testNoon }, Disk: func() (DiskSpace, error) { return ReadDiskSpace(t.TempDir()) }})
	if err != nil {
		t.Fatal(err)
	}
	r, err := m.Report(t.Context())
	if err != nil || r.Circle != "Riverside" || r.Box != "box 1" || r.House != "Oak Street" || r.SafetyVerdict != VerdictNotYetSafe {
		t.Fatalf("report: %+v, %v", r, err)
	}
	recorder := httptest.NewRecorder()
	MetricsHandler(m).ServeHTTP(recorder, httptest.NewRequest("GET", "/metrics", nil))
	for _, want := range []string{"redhen_safe 0", `redhen_box_reached{box="box 1",house="Oak Street"} 1`, `redhen_fault{code="one-house",weight="care"} 1`, `redhen_fault{code="apart",weight="danger"} 0`} {
		if !strings.Contains(recorder.Body.String(), want) {
			t.Errorf("metrics lack %s", want)
		}
	}
	if _, err := New(Config{}); err == nil {
		t.Error("an empty config is taken")
	}
}

// TestNeighbours_EitherKeeperCanConfirm checks that a confirmation by either keeper that two boxes
// are in different houses counts for both boxes.
func TestNeighbours_EitherKeeperCanConfirm(t *testing.T) {
	f := healthyFacts(2)
	f.LANBoxes = []ident.BoxID{boxID(2)}
	if got := f.SuspectedSameHouseBoxes(); len(got) != 1 {
		t.Fatalf("%d neighbours without an answer", len(got))
	}
	for i := range f.Circle.Boxes {
		f.Circle.Boxes[i].LANBoxesInOtherHouses = nil
		if f.Circle.Boxes[i].ID == boxID(2) {
			f.Circle.Boxes[i].LANBoxesInOtherHouses = []ident.BoxID{f.LocalBoxID}
		}
	}
	if got := f.SuspectedSameHouseBoxes(); len(got) != 0 {
		t.Errorf("asked again: %v", got)
	}
}
