package rules_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/health/eventlog"
	"redhen/appliance/health/facts"
	"redhen/appliance/health/healthtest"
	"redhen/appliance/health/rules"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/pair"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// withEarlierFacts returns f with a history in which the box observed the facts earlier one hour
// before.
func withEarlierFacts(f, earlier rules.Facts) rules.Facts {
	earlier.Now = f.Now.Add(-time.Hour)
	f.ReplicationHistory = rules.History{}.Advance(earlier)
	return f
}

// TestSummary_AllSpaces checks the summary of all spaces for various current and earlier facts.
func TestSummary_AllSpaces(t *testing.T) {
	two, three := healthtest.HealthyFacts(2), healthtest.HealthyFacts(3)
	leaderless := func(f rules.Facts) rules.Facts { // as if there were no quorum
		for i := range f.BoxStatuses {
			for s := range f.BoxStatuses[i].Shards {
				f.BoxStatuses[i].Shards[s].IsLeader = false
			}
		}
		return f
	}
	burnt := healthtest.HealthyFacts(1)
	started := withEarlierFacts(leaderless(healthtest.WithOfflineBox(healthtest.HealthyFacts(2), 2)), two)
	started.StartedAt, started.BoxStatuses[0].OtherBoxes[0].LastSeen = healthtest.Noon.Add(-time.Minute), 0
	for _, tc := range []struct {
		name     string
		facts    rules.Facts
		want     status.SafetyVerdict
		wantText string
	}{
		{"three houses, all complete", three, status.VerdictSafe, "Stored in 3 houses."},
		{"two houses, all complete", two, status.VerdictSafe, "Stored in 2 houses."},
		{"one house", healthtest.HealthyFacts(1), status.VerdictNotYetSafe, "All files are only stored here. Add a friend’s box for a second copy."},
		{"one of three away", withEarlierFacts(healthtest.WithOfflineBox(healthtest.HealthyFacts(3), 2), three), status.VerdictSafe, "Stored in 2 houses. Mill Lane has been offline since 10:00."},
		{"one of two away", withEarlierFacts(leaderless(healthtest.WithOfflineBox(healthtest.HealthyFacts(2), 2)), two), status.VerdictNotYetSafe, "Mill Lane is offline. Files that were already copied are still stored here. Only one copy is available right now. Mill Lane has been offline since 10:00."},
		{"one of two burnt", withEarlierFacts(burnt, two), status.VerdictUnsafe, "All files are only stored at Oak Street."},
		{"just started, and nobody answers", started, status.VerdictNotYetSafe, "All files were stored in 2 houses as of 11:00. Mill Lane has been offline since 10:00. Recent changes may be missing here."},
		{"a copy is behind", withEarlierFacts(healthtest.FactsWithModifiedLeaderStatus(healthtest.MakeFollowerLag), three), status.VerdictSafe, "Stored in 2 houses. Copying to a third house."},
		{"a fresh copy has no say", healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) { s.Members[1].IsVoter = false }), status.VerdictSafe, "Stored in 3 houses."},
		{"a third copy is not there yet", healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) { s.Members = s.Members[:2] }), status.VerdictSafe, "Stored in 2 houses."},
		{"somebody's second copy is not there yet", healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) {
			s.Members[1].HasMissingChunks, s.Members = true, s.Members[:2]
		}), status.VerdictNotYetSafe, "All files are stored here. The copy at Mill Lane isn’t complete yet."},
		{"a write waits", healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) { s.PendingWriteCount, s.JournaledWriteCount = 2, 1 }), status.VerdictNotYetSafe, "1 change is only stored in one house so far. Everything else is stored in 3 houses."},
		{"nobody leads", leaderless(healthtest.HealthyFacts(3)), status.VerdictNotYetSafe, "Can’t check the copies right now."},
		{"nobody leads since a moment ago", withEarlierFacts(leaderless(healthtest.HealthyFacts(3)), three), status.VerdictSafe, "Stored in 3 houses."},
	} {
		if got := rules.BuildReport(tc.facts); got.SafetyVerdict != tc.want || got.SummaryText != tc.wantText {
			t.Errorf("%s: %q, %q; want %q, %q", tc.name, got.SafetyVerdict, got.SummaryText, tc.want, tc.wantText)
		}
	}
}

// TestSummary_NamesLeastSafeUser checks that the overall summary names the users whose files are
// least safe.
func TestSummary_NamesLeastSafeUser(t *testing.T) {
	f := healthtest.HealthyFacts(3)
	f.Circle.Spaces = append(f.Circle.Spaces, facts.Space{ID: healthtest.AdaShard + 1, Name: "ben", OwnerName: "Ben Carter", WantedCopies: 3})
	sh := f.BoxStatuses[0].Shards[1]
	sh.Shard, sh.Members = healthtest.AdaShard+1, []raftnode.MemberStatus{sh.Members[0], sh.Members[1]}
	sh.Members[1].HasMissingChunks = true
	f.BoxStatuses[0].Shards = append(f.BoxStatuses[0].Shards, sh)
	r := rules.BuildReport(f)
	if want := "Files belonging to Ben Carter are stored here. The copy at Mill Lane isn’t complete yet."; r.SummaryText != want || r.SafetyVerdict != status.VerdictNotYetSafe {
		t.Errorf("%s: %q, want %q", r.SafetyVerdict, r.SummaryText, want)
	}
	for name, want := range map[string]string{"ada": "Stored in 3 houses.", "ben": "Your files are stored here. The copy at Mill Lane isn’t complete yet.", "": r.SummaryText} {
		if got := r.SummaryFor(nil, name, true); got.Text != want {
			t.Errorf("%q reads %q, want %q", name, got.Text, want)
		}
	}
}

// TestVerdict_SafeRequiresTwoHouses checks that a box without history reports VerdictSafe exactly
// if two reachable houses have all data of all users.
func TestVerdict_SafeRequiresTwoHouses(t *testing.T) {
	yes := 0
	f := healthtest.HealthyFacts(3)
	for bits := range 1 << 6 {
		for m := range f.BoxStatuses[0].Shards[1].Members {
			f.BoxStatuses[0].Shards[1].Members[m].HasMissingChunks = bits>>(2*m)&1 == 1
			f.BoxStatuses[0].Shards[1].Members[m].Online = m == 0 || bits>>(2*m+1)&1 == 0
		}
		r := rules.BuildReport(f)
		if enough := len(r.Spaces[1].HousesWithCompleteCopy) >= 2; enough != (r.SafetyVerdict == status.VerdictSafe) {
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
	f := healthtest.WithOfflineBox(healthtest.HealthyFacts(4), 4)
	f.PeerLinks[1] = p2papi.LinkStatus{Box: healthtest.BoxID(3), State: p2papi.LinkRelayed, RelayBox: healthtest.BoxID(2), StateChangedAt: healthtest.Noon.Add(-time.Minute)}
	r := rules.BuildReport(f)
	var got []string
	for _, h := range r.Houses {
		got = append(got, h.Name+": "+h.Connection.Description)
	}
	want := []string{"Oak Street: this house", "Hill Farm: online via box 2", "Mill Lane: online", "Quay: offline since 10:00"}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
	if q := r.Houses[3].Boxes[0]; q.StatusKnown || !q.LastSeen.Equal(healthtest.Noon) { // this box gets no status from the fourth box, but the other boxes still hear from it
		t.Errorf("known %v, last seen %v", q.StatusKnown, q.LastSeen)
	}
}

// TestReport_CountsVotingHouses checks the planned number of voting houses: both of two, and
// otherwise an odd number of at most five. A circle is fully replicated only with all of those
// voters, whereas the status summary depends only on the replicas.
func TestReport_CountsVotingHouses(t *testing.T) {
	for houses, want := range map[int]int{1: 1, 2: 2, 3: 3, 4: 3} {
		f := healthtest.HealthyFacts(houses)
		for s := range f.BoxStatuses[0].Shards {
			for m := range f.BoxStatuses[0].Shards[s].Members {
				f.BoxStatuses[0].Shards[s].Members[m].IsVoter = m < want
			}
		}
		r := rules.BuildReport(f)
		if sp := r.Spaces[0]; sp.VotingHouseCount != want || sp.PlannedVotingHouseCount != want || r.IsFullyReplicated() != (houses > 1) {
			t.Errorf("%d houses: %d of %d decide, safe: %s", houses, sp.VotingHouseCount, sp.PlannedVotingHouseCount, r.SafetyVerdict)
		}
		f.BoxStatuses[0].Shards[0].Members[want-1].IsVoter = false
		if r := rules.BuildReport(f); r.IsFullyReplicated() || houses > 1 && r.SafetyVerdict != status.VerdictSafe {
			t.Errorf("%d houses: settled with %d that decide, or not safe: %s", houses, want-1, r.SummaryText)
		}
	}
}

// faultScenarios returns facts that trigger each fault rule, by fault code.
func faultScenarios() map[status.FaultCode]rules.Facts {
	waits, salvaged := healthtest.WithOfflineBox(healthtest.HealthyFacts(2), 2), healthtest.HealthyFacts(1)
	waits.BoxStatuses[0].Shards[1].FailureReason = raftnode.ErrLogLost.Error()
	salvaged.BoxStatuses[0].Shards[1].RepairCount, salvaged.BoxStatuses[0].Shards[1].LogRepairCount, salvaged.BoxStatuses[0].Shards[1].LossyLogRepairCount = 1, 1, 1
	f := map[status.FaultCode]rules.Facts{
		status.CodeIsolated:     healthtest.WithOfflineBox(healthtest.HealthyFacts(2), 2),
		status.CodeHouseOffline: healthtest.WithOfflineBox(healthtest.HealthyFacts(3), 2),
		status.CodeSingleHouse:  healthtest.HealthyFacts(1),
		status.CodeTooFewHouses: healthtest.HealthyFacts(2),
		status.CodePartitioned: healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) {
			s.IsLeader, s.Partitioned = false, true
		}),
		status.CodeWritesStranded:       factsWithStrandedWrites(),
		status.CodeWritesUnreplicated:   healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) { s.PendingWriteCount, s.JournaledWriteCount = 3, 3 }),
		status.CodeReplicasSyncing:      healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) { s.Members[1].EntriesBehind, s.Members[2].HasMissingChunks = 12, true }),
		status.CodeReplicasNotVoting:    healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) { s.Members[2].IsVoter = false }),
		status.CodeReplicationUnknown:   healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) { s.IsLeader = false }),
		status.CodeStoppedOnNewerFormat: healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) { s.FailureReason = "entry 9: directory: command of an unknown kind" }),
		status.CodeStoppedOnDamage:      healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) { s.FailureReason = raftnode.ErrStateCorrupt.Error() }),
		status.CodeRaftLogDamaged:       healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) { s.FailureReason = raftnode.ErrLogLost.Error() }),
		status.CodeRaftLogRepairBlocked: waits,
		status.CodeCatalogLoss:          healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) { s.QuarantinedJournalName = "x.loss" }),
		status.CodeRaftLogSalvaged:      salvaged,
		status.CodeReplicaStopped:       healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) { s.FailureReason = "entry 9: unexpected end" }),
		status.CodeMaintenanceError:     healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) { s.HousekeepingError = "copy state: input/output error" }),
		status.CodeStateCorrupt: healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) {
			s.HousekeepingError = raftnode.ErrStateCorruptNoPeer.Error() + ": checksum"
		}),
		status.CodeJournalDamaged:  healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) { s.QuarantinedJournalName, s.HousekeepingError = "x", "the disk is full" }),
		status.CodeJournalRepaired: healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) { s.JournalRepaired = true }),
		status.CodeChunksRepaired:  healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) { s.RepairCount = 2 }),
		status.CodeRollbackNotCaughtUp: healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) {
			s.DiskRollback = raftnode.RollbackStatus{RolledBack: true, StillBehind: true}
		}),
		status.CodeIgnoredByPeer: ignoredByPeerFacts(),
		status.CodeRollbackDataLost: healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) {
			s.DiskRollback = raftnode.RollbackStatus{RolledBack: true, Unrecoverable: true}
		}),
		status.CodeRollbackRecovered: healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) { s.DiskRollback = raftnode.RollbackStatus{RolledBack: true} }),
		status.CodeReplicaDiverged: healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) {
			s.DiskRollback = raftnode.RollbackStatus{Diverged: true, HasUnmergedBranch: true}
		}),
		status.CodeDivergenceResolved:      healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) { s.DiskRollback = raftnode.RollbackStatus{Diverged: true} }),
		status.CodeStateRebuilt:            healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) { s.RepairCount, s.StateRepairCount = 1, 1 }),
		status.CodeRaftLogRepaired:         healthtest.FactsWithModifiedLeaderStatus(func(s *raftnode.ShardStatus) { s.RepairCount, s.LogRepairCount = 1, 1 }),
		status.CodeDataMissing:             withEarlierFacts(factsAllLackingChunks(), factsAllLackingChunks()),
		status.CodeNoCopyLeft:              withNoReachableReplica(healthtest.HealthyFacts(2), 3),
		status.CodeLastCopy:                withFirstReplicas(factsRefusedBy(2, 3), 1),
		status.CodeEvictionPending:         withNoticeAge(factsRefusedBy(2, 3), 60),
		status.CodeLastCopyEvictionPending: withNoticeAge(factsRefusedBy(1, 2, 3), 60),
		status.CodeReplicasRefused:         factsRefusedBy(3),
		status.CodeNoSpaceForSecondCopy:    factsWithFullBoxes(2, 3),
		status.CodeNoSpaceForCopy:          factsWithFullBoxes(3),
	}
	full, low, clock, gone, outside, unchecked := healthtest.HealthyFacts(3), healthtest.HealthyFacts(3), healthtest.HealthyFacts(3), healthtest.HealthyFacts(3), healthtest.WithOfflineBox(healthtest.HealthyFacts(3), 3), healthtest.HealthyFacts(3)
	unchecked.BoxStatuses[1].Maintenance.Scrub.LastPass.FinishedAt = healthtest.Noon.Add(-50 * 24 * time.Hour).UnixMilli()
	f[status.CodeScrubOverdue] = unchecked
	maps.Copy(f, outdatedScenarios())
	maps.Copy(f, backupScenarios())
	drilled := healthtest.HealthyFacts(3)
	drilled.Circle.LastDrill = eventlog.LastDrill([]circlestate.Event{{Type: "fire-drill", Time: healthtest.Noon.Add(-3 * time.Hour).UnixMilli(), Attrs: map[string]string{"house": "Mill Lane", "by": "Ben", "good": "no"}}})
	f[status.CodeDrillFailed] = drilled
	silent := healthtest.WithOfflineBox(healthtest.HealthyFacts(3), 2)
	silent.Circle.HouseOfflineSince = eventlog.OfflineSinceByHouse([]circlestate.Event{
		{Type: "house-away", Attrs: map[string]string{"house": "Mill Lane", "since": fmt.Sprint(healthtest.Noon.Add(-9 * 24 * time.Hour).UnixMilli())}},
		{Type: "house-back", Attrs: map[string]string{"house": "Mill Lane", "since": "1"}},
		{Type: "house-back", Attrs: map[string]string{"house": "Hill Farm", "since": "1"}},
	})
	f[status.CodeHouseLongOffline] = silent
	near := healthtest.HealthyFacts(2)
	near.LANBoxes = []ident.BoxID{healthtest.BoxID(2)}
	f[status.CodeBoxesSeemInSameHouse] = near
	lost, back := healthtest.WithOfflineBox(healthtest.HealthyFacts(2), 2), healthtest.HealthyFacts(1)
	two := healthtest.HealthyFacts(1)
	two.SplitBrain = &facts.SplitBrain{Since: healthtest.Noon.Add(-50 * time.Minute), ThisSideHouses: []string{"Oak Street"}, OtherSideHouses: []string{"Mill Lane"}}
	chosen := healthtest.HealthyFacts(1)
	chosen.SplitBrain = &facts.SplitBrain{Since: healthtest.Noon.Add(-50 * time.Minute), ThisSideHouses: []string{"Oak Street"}, OtherSideHouses: []string{"Mill Lane"}, ChosenHouse: "Mill Lane"}
	lost.Expulsion = &facts.Expulsion{Since: healthtest.Noon.Add(-30 * time.Hour), ReadmitAtBoxName: "box 2", ReadmitAtHouseName: "Mill Lane"}
	back.RejoinRequests = []facts.RejoinRequest{{BoxName: "box 2", HouseName: "Mill Lane", Since: healthtest.Noon.Add(-time.Hour)}}
	f[status.CodeThisBoxExpelled], f[status.CodeRejoinRequested], f[status.CodeSplitBrain], f[status.CodeSplitBrainSideChosen] = lost, back, two, chosen
	full.DiskSpace = facts.DiskSpace{Total: 32e9, Free: 3e6}
	low.DiskSpace = facts.DiskSpace{Total: 32e9, Free: 2e9}
	clock.BoxStatuses[2].Time += (26 * time.Hour).Milliseconds()
	gone.Circle.RemovalPetitions = []status.Petition{{BoxName: "box 2", HouseName: "Mill Lane", SignedBy: []string{"Ada"}, PendingSigners: []status.User{{ID: "c", Name: "Cleo"}, {ID: "d", Name: "Dora"}}, ReplacementBoxName: "box 3", SignaturesNeeded: 1, Since: healthtest.Noon.Add(-50 * time.Hour)}}
	stolen := healthtest.HealthyFacts(3)
	stolen.Circle.StolenBoxes = []facts.Theft{{BoxName: "box 4", HouseName: "Quay", DeclaredAt: healthtest.Noon.Add(-50 * time.Hour)}}
	out := healthtest.WithOfflineBox(healthtest.HealthyFacts(2), 2)
	out.Departure = &facts.Departure{Since: healthtest.Noon.Add(-time.Hour)}
	f[status.CodeLastWritesUnknown] = factsWithLostBox(50 * time.Hour)
	f[status.CodeBoxStolen], f[status.CodeThisBoxDeparted] = stolen, out
	locked := healthtest.WithOfflineBox(healthtest.HealthyFacts(3), 2)
	locked.UnlockRequests = []facts.UnlockRequest{{Box: locked.Circle.Boxes[1].ID, BoxName: "box 2", HouseName: "Mill Lane", Cause: "other-router"}}
	unprotected := healthtest.HealthyFacts(3)
	unprotected.UnprotectedBoxes = []string{"box 2", "box 3"}
	f[status.CodeUnlockApproval], f[status.CodeBoxUnprotected] = locked, unprotected
	outside = withoutEarlierContact(outside, 3)
	outside.AnyBoxInternetReachable = false
	for code, scenario := range hardwareScenarios() {
		f[code] = scenario
	}
	for code, scenario := range publicNameScenarios() {
		f[code] = scenario
	}
	f[status.CodeDiskFull], f[status.CodeDiskNearlyFull], f[status.CodeClockSkew], f[status.CodeRemovalPetitionPending], f[status.CodeNotInternetReachable] = full, low, clock, gone, outside
	return f
}

// TestFaults_GoldenText compares the text of every fault, as a user reads it, with a golden file.
// Set REDHEN_UPDATE=1 to rewrite the file.
func TestFaults_GoldenText(t *testing.T) {
	var got strings.Builder
	scenarios := faultScenarios()
	for _, kind := range rules.FaultCatalog(nil) {
		f, ok := scenarios[kind.Code]
		if !ok {
			t.Errorf("%s: no scene makes it happen", kind.Code)
			continue
		}
		faults := rules.BuildReport(f).Faults
		i := slices.IndexFunc(faults, func(x status.Fault) bool { return x.Code == kind.Code })
		if i < 0 {
			t.Errorf("%s: not found in its scene", kind.Code)
			continue
		}
		x := faults[i]
		fmt.Fprintf(&got, "%s (%s)\n  What:  %s\n  Lost:  %s\n  Heals: %s\n  Do:    %s\n  Help:  %s\n\n",
			x.Code, x.Severity, x.Description, x.DataLossText, x.SelfHealingText, x.SuggestedAction, x.WhoCanHelpText)
	}
	healthtest.CheckGolden(t, "faults.golden", got.String())
}

// TestFaults_AvoidJargon checks that every fault text is a sentence, uses no internal terms and has
// no unfilled placeholder.
func TestFaults_AvoidJargon(t *testing.T) {
	banned := []string{"node", "quorum", "raft", "shard", "replica", "term", "peer", "cluster", "device", "error", "{", "}", "%!"}
	for code, f := range faultScenarios() {
		for _, x := range rules.BuildReport(f).Faults {
			for _, text := range []string{x.Description, x.DataLossText, x.SelfHealingText, x.SuggestedAction, x.WhoCanHelpText} {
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
// the circle is safe without it. It also checks that a pending request to declare a box stolen,
// which still needs keepers' signatures, is described as a theft and not as a loss.
func TestFaults_StolenBoxIsReportedForAMonth(t *testing.T) {
	f := healthtest.HealthyFacts(3)
	f.Circle.StolenBoxes = []facts.Theft{{BoxName: "Quay", HouseName: "Quay", DeclaredAt: healthtest.Noon.Add(-29 * 24 * time.Hour)}}
	r := rules.BuildReport(f)
	if r.SafetyVerdict != status.VerdictSafe || len(r.Faults) != 1 || !strings.HasPrefix(r.Faults[0].Description, "Quay was reported as stolen on 14 Oct and is permanently blocked.") {
		t.Errorf("safe %s, faults %+v", r.SafetyVerdict, r.Faults)
	}
	f.Now = healthtest.Noon.Add(24 * time.Hour)
	if got := rules.BuildReport(f).Faults; len(got) != 0 {
		t.Errorf("after a month: %+v", got)
	}
	f = healthtest.HealthyFacts(3)
	f.Circle.RemovalPetitions = []status.Petition{{BoxName: "box 2", HouseName: "Mill Lane", SignedBy: []string{"Ada"}, DeclaresStolen: true, SignaturesNeeded: 1, Since: healthtest.Noon}}
	if what := rules.BuildReport(f).Faults[0].Description; !strings.Contains(what, "Ada reported box 2 at Mill Lane as stolen. One more keeper") {
		t.Errorf("%q", what)
	}
}

func TestAlerts_UnlockRequestReachesKeepersImmediately(t *testing.T) {
	_, alerts := faultScenarios()[status.CodeUnlockApproval].ReportAndAlerts(nil)
	i := slices.IndexFunc(alerts, func(a status.Alert) bool { return a.Code == status.CodeUnlockApproval })
	if i < 0 || alerts[i].Policy != status.PolicyImmediate || alerts[i].LocalOnly || alerts[i].ForAllUsers {
		t.Errorf("alerts: %+v", alerts)
	}
}

func TestFaults_NoneInHealthyCircle(t *testing.T) {
	if got := rules.BuildReport(healthtest.HealthyFacts(3)).Faults; len(got) != 0 {
		t.Errorf("faults: %+v", got)
	}
}

// TestReport_JSONFieldNames pins the JSON field names of a report, because scripts read them.
func TestReport_JSONFieldNames(t *testing.T) {
	b, err := json.MarshalIndent(rules.BuildReport(healthtest.WithOfflineBox(healthtest.HealthyFacts(3), 2)), "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	healthtest.CheckGolden(t, "report.golden", string(b)+"\n")
}

// TestNeighbours_EitherKeeperCanConfirm checks that a confirmation by either keeper that two boxes
// are in different houses counts for both boxes.
func TestNeighbours_EitherKeeperCanConfirm(t *testing.T) {
	f := healthtest.HealthyFacts(2)
	f.LANBoxes = []ident.BoxID{healthtest.BoxID(2)}
	if got := f.SuspectedSameHouseBoxes(); len(got) != 1 {
		t.Fatalf("%d neighbours without an answer", len(got))
	}
	for i := range f.Circle.Boxes {
		f.Circle.Boxes[i].LANBoxesInOtherHouses = nil
		if f.Circle.Boxes[i].ID == healthtest.BoxID(2) {
			f.Circle.Boxes[i].LANBoxesInOtherHouses = []ident.BoxID{f.LocalBoxID}
		}
	}
	if got := f.SuspectedSameHouseBoxes(); len(got) != 0 {
		t.Errorf("asked again: %v", got)
	}
}

// outdatedScenarios returns facts that trigger each fault about an outdated release, by fault code.
func outdatedScenarios() map[status.FaultCode]rules.Facts {
	box, here, back, joiner, gift := healthtest.HealthyFacts(3), healthtest.HealthyFacts(3), healthtest.HealthyFacts(3), healthtest.HealthyFacts(3), healthtest.HealthyFacts(3)
	box.Circle.Boxes[1].FormatLevel, box.Circle.Boxes[1].HasOutdatedSoftware = 1, true
	here.Expulsion = &facts.Expulsion{Since: healthtest.Noon, ReadmitAtBoxName: "box 2", ReadmitAtHouseName: "Mill Lane", NeedsUpdate: true}
	back.RejoinRequests = []facts.RejoinRequest{{BoxName: "box 4", HouseName: "Quay", Since: healthtest.Noon, NeedsUpdate: true}}
	joiner.IssuedTickets = []pair.IssuedTicket{{}, {OutdatedBox: &pair.OutdatedBox{BoxName: "box 4", HouseName: "Quay", LastJoinAttemptAt: healthtest.Noon}}}
	gift.IssuedTickets = []pair.IssuedTicket{{OutdatedBox: &pair.OutdatedBox{BoxName: "box 4", HouseName: "Quay", LastJoinAttemptAt: healthtest.Noon, IsGift: true}}}
	return map[status.FaultCode]rules.Facts{status.CodeBoxOutdated: box, status.CodeSelfTooOldToRejoin: here, status.CodeRejoinerOutdated: back, status.CodeJoinerOutdated: joiner, status.CodeGiftBoxOutdated: gift}
}

func TestFaults_BoxWithoutLevelIsOutdatedOnlyWhenOffline(t *testing.T) {
	for want, f := range map[bool]rules.Facts{false: healthtest.HealthyFacts(2), true: healthtest.WithOfflineBox(healthtest.HealthyFacts(2), 2)} {
		f.Circle.Boxes[1].HasOutdatedSoftware = true
		if got := slices.ContainsFunc(rules.BuildReport(f).Faults, func(f status.Fault) bool { return f.Code == status.CodeBoxOutdated }); got != want {
			t.Errorf("away %t: called old %t", want, got)
		}
	}
}

// publicNameScenarios returns facts that trigger each fault of the public name, by fault code.
func publicNameScenarios() map[status.FaultCode]rules.Facts {
	named := func(change func(*facts.PublicName)) rules.Facts {
		f := healthtest.HealthyFacts(3)
		f.PublicName = &facts.PublicName{
			Domain: "hens.dedyn.io", DNSProviderName: "desec.io", ProblemSince: healthtest.Noon.Add(-3 * time.Hour),
			CertExpiry: healthtest.Noon.AddDate(0, 2, 0), ConfiguredAt: healthtest.Noon.AddDate(0, -1, 0),
		}
		f.StartedAt = healthtest.Noon.Add(-time.Hour)
		change(f.PublicName)
		return f
	}
	withProblem := func(t string) rules.Facts { return named(func(n *facts.PublicName) { n.ProblemCode = t }) }
	nearLimit := healthtest.HealthyFacts(3)
	nearLimit.Relays = []facts.Relay{{Name: "relay.example.org", DailyLimitBytes: 50e9, IsPaused: true}}
	withHold := func(hold circlestate.TrafficHold) rules.Facts {
		f := healthtest.HealthyFacts(3)
		f.Circle.Boxes[1].TrafficCap = circlestate.TrafficCap{MonthlyBytes: 50e9, ResetDay: 3, Hold: hold}
		return f
	}
	serviceDown := healthtest.HealthyFacts(3)
	serviceDown.Circle.Spaces[1].Name, serviceDown.DownServices = "wiki", []string{"wiki"}
	serviceUnsaved := serviceDown
	serviceUnsaved.DownServices, serviceUnsaved.UnsavedServices = nil, []string{"wiki"}
	withProgram := func(p facts.Program) rules.Facts {
		f := healthtest.HealthyFacts(3)
		p.Name = "wiki"
		f.Circle.Spaces[1].Name = p.Name
		f.Programs = []facts.Program{p}
		return f
	}
	burst := healthtest.HealthyFacts(3)
	burst.Bursts = []facts.Burst{{SpaceName: burst.Circle.Spaces[1].Name, Start: healthtest.Noon, FileCount: 2000}}
	stopped := healthtest.HealthyFacts(3)
	stopped.StoppedDevices = []facts.StoppedDevice{{Name: "My phone", OwnerLogin: stopped.Circle.Spaces[1].Name, Since: healthtest.Noon}}
	return map[status.FaultCode]rules.Facts{
		status.CodeProgramNearlyFull: withProgram(facts.Program{IsNearlyFull: true}),
		status.CodeContainerFailing:  withProgram(facts.Program{FailingContainers: []string{"db"}, HasSeveralContainers: true}),
		status.CodeProgramNoStandby:  withProgram(facts.Program{LacksStandby: true}),
		status.CodeProgramOneHouse:   withProgram(facts.Program{IsBoundToOneHouse: true}),

		status.CodeDeviceStopped:    stopped,
		status.CodeManyFilesChanged: burst,
		status.CodeServiceUnsaved:   serviceUnsaved,
		status.CodeServiceDown:      serviceDown,
		status.CodeRelayNearLimit:   nearLimit,
		status.CodeTrafficCapNear:   withHold(circlestate.HoldExtraCopies), status.CodeTrafficCapReached: withHold(circlestate.HoldNewContent),
		status.CodeDNSTokenRefused: withProblem("token"), status.CodeDNSTokenStolen: withProblem("stolen"), status.CodeDNSUpdateFailed: withProblem("server"),
		status.CodeDomainUnreachable: withProblem("nobody"), status.CodeDomainPointsElsewhere: withProblem("elsewhere"),
		status.CodeUnknownCertificate: named(func(n *facts.PublicName) {
			n.CertificateAlarms = []facts.CertificateAlarm{{Domain: n.Domain, UnknownKey: "8bd1da95", IssuedAt: healthtest.Noon}}
		}),
		status.CodeCAAChanged: named(func(n *facts.PublicName) {
			n.CertificateAlarms = []facts.CertificateAlarm{{Domain: n.Domain, IsCAAChanged: true}}
		}),
		status.CodeCertRenewalOverdue: named(func(n *facts.PublicName) {
			n.CertExpiry, n.IsCertRenewalOverdue = healthtest.Noon.AddDate(0, 0, 9), true
		}),
		status.CodeNoCertificate: named(func(n *facts.PublicName) { n.CertExpiry = time.Time{} }),
	}
}

func TestFaults_LowDiskMentionsUpdatesOnlyWithOutdatedBox(t *testing.T) {
	for code, free := range map[status.FaultCode]int64{status.CodeDiskFull: 75e6, status.CodeDiskNearlyFull: 200e6} {
		for _, old := range []bool{false, true} {
			f := healthtest.HealthyFacts(2)
			f.DiskSpace, f.Circle.Boxes[1].HasOutdatedSoftware = facts.DiskSpace{Total: 32e9, Free: free}, old
			faults := rules.BuildReport(f).Faults
			got := faults[slices.IndexFunc(faults, func(f status.Fault) bool { return f.Code == code })]
			if strings.Contains(got.SelfHealingText, "Until all boxes are updated") != old || strings.Contains(got.SuggestedAction, "clear them from “Recently deleted”") == old {
				t.Errorf("a box is old: %t; %+v", old, got)
			}
		}
	}
}

// Every fault that is more than informational raises an alert, and the alert has the same key in
// all languages.
func TestAlerts_RaisedForEverySevereFault(t *testing.T) {
	conditional := []status.FaultCode{status.CodeSingleHouse, status.CodeReplicasNotVoting, status.CodeReplicasSyncing, status.CodeWritesUnreplicated, status.CodeReplicationUnknown} // these raise an alert only if data is not safe
	for code, f := range faultScenarios() {
		r, english := f.ReportAndAlerts(i18n.English())
		_, german := f.ReportAndAlerts(i18n.ForLanguage("de"))
		if !slices.EqualFunc(english, german, func(a, b status.Alert) bool {
			return a.Key == b.Key && a.LocalOnly == b.LocalOnly && a.Description != b.Description
		}) {
			t.Errorf("%s: %+v, and in German %+v", code, english, german)
		}
		severe := slices.ContainsFunc(r.Faults, func(f status.Fault) bool { return f.Code == code && f.Severity > status.SeverityInfo })
		if severe && !slices.Contains(conditional, code) && !slices.ContainsFunc(english, func(a status.Alert) bool { return a.Code == code }) {
			t.Errorf("%s raises no alarm", code)
		}
	}
}

func TestAlerts_MarksLocalOnlyFaults(t *testing.T) {
	for code, want := range map[status.FaultCode]bool{status.CodeDiskFull: true, status.CodeThisBoxExpelled: true, status.CodeHouseOffline: false, status.CodeLastCopy: false} {
		_, list := faultScenarios()[code].ReportAndAlerts(i18n.English())
		if i := slices.IndexFunc(list, func(a status.Alert) bool { return a.Code == code }); i < 0 || list[i].LocalOnly != want {
			t.Errorf("%s: %+v; want own: %v", code, list, want)
		}
	}
}
