//go:build long

package raftnode_test

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/provision/testtier"
	"redhen/raftnode/raftnodetest/seeded"
)

// mutant is one deliberate bug for mutation testing. It applies to the statement below the comment
// "mutant: NAME", wherever that comment is.
//
// Mutants are injected into a copy of the source that the compiler uses instead of the original (go
// build -overlay), so the real program has no switch for them. All mutants are compiled in at once
// and are inactive. The environment variable REDHEN_MISTAKE activates one of them.
type mutant struct {
	name        string
	mutation    string // skipStatement, forceCondition, or code to run before the statement
	failingTest string // the test that must fail; a random scenario is tried seed by seed
	testPackage string // relative to raftnode/; empty means this package
	isQuick     bool   // caught within seconds, so .ci/run tries it as well as the night job
}

const (
	skipStatement  = "the statement is left out"
	forceCondition = "the condition of the if holds"
)

const (
	circlesScenario    = "TestRandomCircles"
	twoHousesScenario  = "TestRandomTwoHouses"
	corruptionScenario = "TestRandomRot"
)

var mutants = []mutant{
	{name: "skip the fsync of the log", failingTest: twoHousesScenario, isQuick: true, mutation: skipStatement},
	{name: "take a box with chunks for new", failingTest: "TestOpen_TreatsBoxAsNewOnlyWithoutCircleData", testPackage: "../appliance", mutation: skipStatement},
	{name: "let a box without records be claimed", failingTest: "TestOpen_TreatsBoxAsNewOnlyWithoutCircleData", testPackage: "../appliance", mutation: `return c.Claimed()`},
	{name: "make a new key beside old data", failingTest: "TestOpen_TreatsBoxAsNewOnlyWithoutCircleData", testPackage: "../appliance", mutation: forceCondition},
	{name: "leave the doors of a stuck box open", failingTest: "TestDegraded_WithoutCircleState", testPackage: "../appliance", mutation: skipStatement},
	{name: "take writes without a key", failingTest: "TestDegraded_WithoutKey", testPackage: "../appliance",
		mutation: `if why.Readable() && r.Method == "PUT" { open.ServeHTTP(w, r); return }`},
	{name: "vote again under forgotten numbers", failingTest: "TestRecovery_OneOfTwoBoxesLosesAllStates", testPackage: "../appliance/appliancetest", mutation: forceCondition},
	{name: "skip the fsync of a chunk", failingTest: circlesScenario, mutation: `return name, nil`},
	{name: "skip the fsync of the journal", failingTest: twoHousesScenario, mutation: skipStatement},
	{name: "cut the log above the second copy", failingTest: corruptionScenario, mutation: skipStatement},
	{name: "go back to the second copy without the log", failingTest: corruptionScenario,
		mutation: `e = &pb.Entry{Index: e.Index, Term: e.Term}`},
	{name: "never check the second copy", failingTest: corruptionScenario, mutation: skipStatement},
	{name: "a missing state was never there", failingTest: corruptionScenario, mutation: forceCondition},
	{name: "forget dedup", failingTest: circlesScenario, mutation: `again = false`},
	{name: "dedup by highest sequence", failingTest: circlesScenario,
		mutation: `for range tx.Scan(incarnationKey(tableOutcomes, w.ID), writeKey(tableOutcomes, w.ID)) { return Outcome{Status: Done, Version: w.ID, Index: index}, nil }`},
	{name: "base as a number", failingTest: circlesScenario,
		mutation: `if e.Version.Seq <= t.base.Seq { break }`},
	{name: "overwrite the rival", failingTest: twoHousesScenario, isQuick: true,
		mutation: `if there { t.putContent(e.Node, *t.op.Content); e.Size, e.Version = t.op.Content.Size, t.w.ID; t.rewrite(e); return t.at(Done, e) }`},
	{name: "the earlier change wins", failingTest: circlesScenario, isQuick: true,
		mutation: `if e.Version != t.base { t.w.Promised, t.w.Accepted = true, 1 }`},
	{name: "one replica switches one entry too late", failingTest: circlesScenario, isQuick: true,
		mutation: `if w.Level > (catalog.View{Reader: tx}).Level() && firstTime(w.ID) { w = w.For(1) }`},
	{name: "forget what was promised", failingTest: twoHousesScenario,
		mutation: `w.Promised = false; return w.For(level)`},
	{name: "a folder's digest without what waits here", failingTest: twoHousesScenario, mutation: `open = catalog.Digest{}`},
	{name: "a branch gives back what the others took", failingTest: twoHousesScenario, mutation: skipStatement},
	{name: "Has ignores the open writes", failingTest: twoHousesScenario, mutation: skipStatement},
	{name: "Has ignores the index", failingTest: circlesScenario, mutation: skipStatement},
	{name: "a mark without the open writes", failingTest: twoHousesScenario, mutation: skipStatement},
	{name: "a later era has all of an earlier one", failingTest: "TestReadToken_LostWhenTakeoverDropsEntries", mutation: forceCondition},
	{name: "no mark is ever lost", failingTest: "TestReadToken_LostWithUncommittedWrites", mutation: `if _, err = covers(); err != nil { return ErrBehind }`},
	{name: "reads go back behind what was vouched for", failingTest: "TestRead_MonotonicWhenLogIsTruncated", mutation: skipStatement},
	{name: "another holder goes back behind what was vouched for", failingTest: "TestRead_MonotonicWhenHolderChanges", mutation: skipStatement},
	{name: "a mark is a term and an index", failingTest: "TestReadToken_LostAfterDiskRollback", mutation: forceCondition},
	{name: "a holder that lags passes the barrier", failingTest: "TestBarrier_AtBoxWithoutReplica", mutation: skipStatement},
	{name: "a makeshift passes a barrier", failingTest: "TestBarrier_FailsWhileServingStaleState", mutation: skipStatement},
	{name: "a start believes any wall", failingTest: "TestRandomClocks", mutation: skipStatement},
	{name: "a folder takes the unseen along", failingTest: "TestRemoveFolder_KeepsUnseenFiles", mutation: `return false`},
	{name: "no promises at level 1", failingTest: "TestEarlyAck_HoldsAtLevel1", mutation: forceCondition},
	{name: "a journal without seals", failingTest: "TestJournal_SalvagesReadableWrites", mutation: skipStatement},
	{name: "a missing journal was never there", failingTest: "TestJournal_SurvivesLossOfItsDirectory",
		mutation: `if suffix != statedir.DotDB { continue }`},
	{name: "the catalog's time by the wall", failingTest: "TestRandomClocks", mutation: `w.Now = w.Time`},
	{name: "fence off", failingTest: "TestLoop_RejectsInvalidRaftMessages", mutation: `m.To = new(uint64(g.id))`},
	{name: "believe whoever has committed more", failingTest: "TestRollback_DivergedWritesAreMergedBack", mutation: forceCondition},
	{name: "take a snapshot unseen", failingTest: "TestRandomCards", mutation: forceCondition},
	{name: "give way without a branch", failingTest: "TestRandomCards", mutation: `return nil`},
	{name: "a floor above what a branch has", failingTest: "TestRandomCards", mutation: forceCondition},
	{name: "a number at two boxes stays so", failingTest: "TestDivergence_ResolvesDuplicateReplicaID", mutation: skipStatement},
	{name: "complete without comparing", failingTest: "TestDivergence_OutlierAdoptsPeerState", mutation: `return true`},
	{name: "vote below the count", failingTest: "TestRollback_NoElectionBelowWatermark", mutation: `return true`},
	{name: "drop what raft takes back", failingTest: "TestRollback_TruncatedWriteIsProposedAgain", mutation: skipStatement},
	{name: "promote with missing chunks", failingTest: "TestPromotion_RequiresAllChunks", mutation: skipStatement},
	{name: "let a voter go whose chunks nobody has", failingTest: "TestVoterSwap_WaitsUntilChunksAreReplicated", mutation: forceCondition},
	{name: "part before the votes have moved", failingTest: "TestRandomPartings", mutation: skipStatement},
	{name: "records change while they are handed over", failingTest: "TestRandomMarriages", mutation: skipStatement},
	{name: "a twin waits for the voters of before", failingTest: "TestCircleMerge_SharedSpaceIgnoresFormerVoters", mutation: `return true`},
	{name: "a refusal takes the copy at once", failingTest: "TestRandomRefusals", mutation: `return nil`},
	{name: "a notice by the clock on the wall", failingTest: "TestRandomRefusals",
		mutation: `if n.Said != 0 && !n.Over() { r.ran = time.Duration(ns.cfg.Now().UnixMilli()-n.Said)*time.Millisecond - time.Duration(n.Hours)*ns.cfg.NoticeHour }`},
	{name: "a copy that has begun counts as whole", failingTest: "TestRefusal_KeepsCopyUntilReplacementIsComplete", mutation: forceCondition},
	{name: "an old notice holds for the last copy", failingTest: "TestRefusal_HouseLossRestartsNoticePeriod", mutation: `told = true`},
	{name: "a copy that comes back is thrown away", failingTest: "TestLostSpace_RestoredByReturningBox",
		mutation: `loss = &directory.Vacancy{Refused: []ident.BoxID{sw.cfg.Box}}`},
	{name: "leave a lost space with a branch lost", failingTest: "TestMerge_RestoresSpaceThatOnlyTheBranchHas", mutation: skipStatement},
	{name: "wait for a voter that was replaced", failingTest: "TestMerge_RightAfterTakeoverBeginsAnEra", mutation: `replaced = false`},
	{name: "a tick comes too late", failingTest: "TestMarkSpaceLost_WillingBoxSavesLastCopy", testPackage: "fsm/circlestate", mutation: skipStatement},
	{name: "an offline house counts as a backup", failingTest: circlesScenario, mutation: `return !h.IsLost && !h.LastCompleteAt.IsZero()`},
	{name: "follow a leader that has left the circle", failingTest: "TestStolenLeader_IsReplaced", mutation: skipStatement},
	{name: "listen to a stolen box", failingTest: "TestStolenLeader_IsReplaced", mutation: skipStatement},
	{name: "simultaneous signatures stay apart", failingTest: "TestStolenLeader_IsReplaced", mutation: forceCondition},
	{name: "credentials outlive the theft of their box", failingTest: "TestStolen_RevokesAndQueuesCredentials", testPackage: "../appliance/appliancetest", mutation: skipStatement},
	{name: "take Digest hashes that a stolen box has", failingTest: "TestStolen_RevokesAndQueuesCredentials", testPackage: "../appliance/appliancetest", mutation: skipStatement},
	{name: "an app password administers the box", failingTest: "TestAccess_TableCoversAllRoutes", testPackage: "../appliance/appliancetest", mutation: skipStatement},
	{name: "serve plain HTTP to the internet", failingTest: "TestAccess_PlainHTTPFromTheInternetIsRefused", testPackage: "../appliance/appliancetest", mutation: skipStatement},
	{name: "answer before catching up", failingTest: "TestDAV_WaitsForTheBoxToCatchUp", testPackage: "../appliance/appliancetest", mutation: forceCondition},
	{name: "the fingerprint ignores lost history", failingTest: "TestFingerprint_ChangesWhenHistoryMayBeLost", testPackage: "../appliance/appliancetest", mutation: forceCondition},
	{name: "a restored box keeps its fingerprint", failingTest: "TestFingerprint_ChangesWhenHistoryMayBeLost", testPackage: "../appliance/appliancetest", mutation: `alone = false`},
	{name: "the newer edit replaces the older one", failingTest: "TestMerge_KeepsBothEdits", testPackage: "../appliance/feature/organizer", mutation: `merged, conflict = a, false`},
	{name: "two voters in a house", failingTest: circlesScenario, mutation: forceCondition},
	{name: "the name before the bytes", failingTest: circlesScenario, mutation: `return m.Voters(), nil`},
	{name: "acknowledge before the second house", failingTest: circlesScenario,
		mutation: `if !s.apart() { return catalog.Outcome{Status: catalog.Done, Version: p.ID}, 2, nil }`},
	{name: "read without ReadIndex", failingTest: circlesScenario,
		mutation: `if s.here() != nil { return nil }`},
	{name: "lose the vote on restart", failingTest: "TestVote_SurvivesPowerCut", mutation: `h.vote = 0`},
	{name: "takeover without the log's tail", failingTest: "TestPartition_DurableWriteIsReadableAtLastHouse", mutation: skipStatement},
	{name: "go on without asking after a lost log", failingTest: "TestVouch_LearnerVouchesForSoleVoter", mutation: skipStatement},
	{name: "garbage collection ignores journals", failingTest: "TestGC_KeepsChunksOfPendingWrites", mutation: skipStatement},
	{name: "garbage collection ignores logs", failingTest: "TestGC_KeepsChunksOfPendingWrites", mutation: skipStatement},
	{name: "garbage goes while chunks are missing", failingTest: "TestGC_BlockedBySnapshotsAndMissingChunks", mutation: skipStatement},
	{name: "clear without asking the others", failingTest: "TestImmediateGC_KeepsChunksOfActiveUploads", mutation: skipStatement},
	{name: "clear without a barrier", failingTest: "TestImmediateGC_KeepsPushedChunks", mutation: skipStatement},
	{name: "what other boxes send passes the keeper's word", failingTest: "TestRandomRoom", mutation: `return rs.cfg.Chunks.PutNamed(h, b)`},
	{name: "others fill the keeper's part", failingTest: "TestQuota_ReservesSpaceForKeeper", mutation: skipStatement},
	{name: "the plan hears no sizes", failingTest: "TestQuota_CopyMovesToHouseWithFreeSpace", mutation: skipStatement},
	{name: "the plan goes by a figure from before", failingTest: "TestQuota_CopyMovesToHouseWithFreeSpace", mutation: forceCondition},
	{name: "a figure from before holds unconfirmed", failingTest: "TestQuota_CopyMovesToHouseWithFreeSpace", mutation: forceCondition},
	{name: "a copy that was given up goes unconfirmed", failingTest: "TestQuota_FormerCopyDeletedOnlyIfTwoHousesConfirm", mutation: skipStatement},
	{name: "a person's room bounds no upload", failingTest: "TestQuota_RejectsUserOverLimit", mutation: forceCondition},
	{name: "trust what a disk confirmed", failingTest: "TestRestart_RefetchesChunksLostByLyingDisk", mutation: skipStatement},
	{name: "garbage collection ignores uploads", failingTest: "TestGC_RemovesExactlyTheGarbage", mutation: skipStatement},
	{name: "garbage collection ignores catalogs", failingTest: "TestGC_RemovesExactlyTheGarbage", mutation: skipStatement},
}

var mutantFlag = flag.String("mutant", "", "the name of the only mutant that TestMutants tries")

// TestMutantsFit checks that every mutant can still be injected into the source.
func TestMutantsFit(t *testing.T) {
	if _, err := injectAllMutants(); err != nil {
		t.Fatal(err)
	}
}

// buildMutants compiles the tests of a package with all mutants injected and returns the path of
// the binary.
func buildMutants(t *testing.T, pkg string) (binary string) {
	t.Helper()
	files, err := injectAllMutants()
	if err != nil {
		t.Fatal(err)
	}
	tags, sources := "long", map[string]string{}
	if pkg == "" { // the random scenarios are here; make each seed deterministic
		if sources, err = seeded.RuntimePatches(); err != nil {
			t.Fatal(err)
		}
		tags += ",seeded"
	}
	for name, text := range files {
		path, err := filepath.Abs(name)
		if err != nil {
			t.Fatal(err)
		}
		sources[path] = text
	}
	dir := t.TempDir()
	overlay, err := seeded.WriteOverlay(dir, sources)
	if err != nil {
		t.Fatal(err)
	}
	binary = filepath.Join(dir, "mutants.test")
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-tags", tags, "-overlay", overlay, "-o", binary, "./"+pkg)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the mutants: %v\n%s", err, out)
	}
	return binary
}

// TestMutants checks that the tests detect bugs. Each mutant must make its test fail, and the seed
// that caught it is printed. As a control, the binary must pass when no mutant is active.
func TestMutants(t *testing.T) {
	seeds := cmp.Or(*seedsFlag, 200)
	binaries := map[string]string{"": buildMutants(t, "")}
	if out, err := runMutant(t, binaries[""], mutant{name: "none", failingTest: twoHousesScenario}, 2); err != nil {
		t.Fatalf("without a mistake: %v\n%s", err, out)
	}
	tried := 0
	for _, m := range mutants {
		if *mutantFlag != m.name && (*mutantFlag != "" || !m.isQuick && !testtier.Night) {
			continue
		}
		tried++
		if binaries[m.testPackage] == "" {
			binaries[m.testPackage] = buildMutants(t, m.testPackage)
		}
		binary := binaries[m.testPackage]
		t.Run(strings.ReplaceAll(m.name, " ", "-"), func(t *testing.T) {
			t.Parallel()
			began := time.Now()
			out, err := runMutant(t, binary, m, seeds)
			if err == nil {
				t.Fatalf("not caught by %d seeds", seeds)
			}
			seed, why := parseFailure(out)
			fmt.Printf("mutant: %-45s caught by %s, seed %s, after %.0f s: %s\n", m.name, m.failingTest, seed, time.Since(began).Seconds(), why)
		})
	}
	if tried == 0 {
		t.Fatalf("no mistake is called %q", *mutantFlag)
	}
}

// runMutant runs a mutant's test with that mutant active, stopping at the first failure. It returns
// the test's output.
func runMutant(t *testing.T, binary string, m mutant, seeds uint64) (string, error) {
	ctx, end := context.WithTimeout(t.Context(), 20*time.Minute)
	defer end()
	run := exec.CommandContext(ctx, binary, "-test.run", "^"+m.failingTest+"$", "-test.v", "-test.failfast")
	if run.Dir = m.testPackage; m.testPackage == "" {
		run.Args = append(run.Args, "-seeds", fmt.Sprint(seeds))
	}
	run.Env = append(os.Environ(), "REDHEN_MISTAKE="+m.name)
	out, err := run.CombinedOutput()
	return string(out), err
}

// parseFailure extracts the failing seed, which is the last one started, and the first failure
// message from the output of a test.
func parseFailure(out string) (seed, why string) {
	lines := strings.Split(out, "\n")
	seed, why = "-", "see its output"
	for _, l := range lines {
		if name, ok := strings.CutPrefix(l, "=== RUN   "); ok && strings.Contains(name, "/") {
			seed = name[strings.LastIndexByte(name, '/')+1:]
		}
	}
	i := slices.IndexFunc(lines, func(l string) bool {
		return strings.Contains(l, "_test.go:") && !strings.Contains(l, "network trace") && !strings.Contains(l, "to replay") && !strings.Contains(l, "boxes, ") ||
			strings.Contains(l, "box.go:") || strings.HasPrefix(l, "panic: ")
	})
	if i >= 0 {
		why = strings.TrimSpace(lines[i])
	}
	return seed, why[:min(len(why), 160)]
}
