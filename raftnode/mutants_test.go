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

// mutant is one mistake that somebody could make. It belongs to the statement below the comment "mutant: NAME", wherever
// that stands. It is planted into a copy of the source, which the compiler takes instead (go build -overlay): the
// program itself has no switch for it. All are planted at once and sleep; REDHEN_MISTAKE wakes one.
type mutant struct {
	name  string
	does  string // skip, always, or code that runs before the statement
	story string // the test that has to fail: of one of the random stories, seed after seed
	in    string // the package of that test, from raftnode/; empty: this one
	quick bool   // caught within seconds: .ci/run tries it, not only the night job
}

const (
	skip   = "the statement is left out"
	always = "the condition of the if holds"
)

const (
	circles = "TestRandomCircles"
	two     = "TestRandomTwoHouses"
	rot     = "TestRandomRot"
)

var mutants = []mutant{
	{name: "skip the fsync of the log", story: two, quick: true, does: skip},
	{name: "take a box with chunks for new", story: "TestABoxIsNewOnlyWhenNothingIsThere", in: "../appliance", does: skip},
	{name: "let a box without records be claimed", story: "TestABoxIsNewOnlyWhenNothingIsThere", in: "../appliance", does: `return c.Claimed()`},
	{name: "make a new key beside old data", story: "TestABoxIsNewOnlyWhenNothingIsThere", in: "../appliance", does: always},
	{name: "leave the doors of a stuck box open", story: "TestABoxWithoutItsRecords", in: "../appliance", does: skip},
	{name: "take writes without a key", story: "TestABoxWithoutItsKey", in: "../appliance",
		does: `if why.Readable() && r.Method == "PUT" { open.ServeHTTP(w, r); return }`},
	{name: "vote again under forgotten numbers", story: "TestOneOfTwoLosesAllItsStates", in: "../appliance/appliancetest", does: always},
	{name: "skip the fsync of a chunk", story: circles, does: `return name, nil`},
	{name: "skip the fsync of the journal", story: two, does: skip},
	{name: "cut the log above the second copy", story: rot, does: skip},
	{name: "go back to the second copy without the log", story: rot,
		does: `e = &pb.Entry{Index: e.Index, Term: e.Term}`},
	{name: "never check the second copy", story: rot, does: skip},
	{name: "a missing state was never there", story: rot, does: always},
	{name: "forget dedup", story: circles, does: `again = false`},
	{name: "dedup by highest sequence", story: circles,
		does: `for range tx.Scan(incarnationKey(tableOutcomes, w.ID), writeKey(tableOutcomes, w.ID)) { return Outcome{Status: Done, Version: w.ID, Index: index}, nil }`},
	{name: "base as a number", story: circles,
		does: `if e.Version.Seq <= t.base.Seq { break }`},
	{name: "overwrite the rival", story: two, quick: true,
		does: `if there { t.putContent(e.Node, *t.op.Content); e.Size, e.Version = t.op.Content.Size, t.w.ID; t.rewrite(e); return t.at(Done, e) }`},
	{name: "the earlier change wins", story: circles, quick: true,
		does: `if e.Version != t.base { t.w.Promised, t.w.Accepted = true, 1 }`},
	{name: "one replica switches one entry too late", story: circles, quick: true,
		does: `if w.Level > (catalog.View{Reader: tx}).Level() && firstTime(w.ID) { w = w.For(1) }`},
	{name: "forget what was promised", story: two,
		does: `w.Promised = false; return w.For(level)`},
	{name: "a folder's digest without what waits here", story: two, does: `open = catalog.Digest{}`},
	{name: "a branch gives back what the others took", story: two, does: skip},
	{name: "Has ignores the open writes", story: two, does: skip},
	{name: "Has ignores the index", story: circles, does: skip},
	{name: "a mark without the open writes", story: two, does: skip},
	{name: "a later era has all of an earlier one", story: "TestAMarkOfWhatATakeoverLost", does: always},
	{name: "no mark is ever lost", story: "TestAMarkOfWritesThatAreGoneIsLost", does: `if _, err = covers(); err != nil { return ErrBehind }`},
	{name: "reads go back behind what was vouched for", story: "TestReadsDoNotGoBackWithTheLog", does: skip},
	{name: "another holder goes back behind what was vouched for", story: "TestReadsDoNotGoBackWithTheHolder", does: skip},
	{name: "a mark is a term and an index", story: "TestAMarkOfWhatACardForgot", does: always},
	{name: "a holder that lags passes the barrier", story: "TestABarrierAtABoxWithoutAReplica", does: skip},
	{name: "a makeshift passes a barrier", story: "TestAMakeshiftPassesNoBarrier", does: skip},
	{name: "a start believes any wall", story: "TestRandomClocks", does: skip},
	{name: "a folder takes the unseen along", story: "TestAFolderTakesNothingUnseenAlong", does: `return false`},
	{name: "no promises at level 1", story: "TestAPromiseIsKeptAtLevel1", does: always},
	{name: "a journal without seals", story: "TestADamagedJournalIsReadAndGivenUp", does: skip},
	{name: "a missing journal was never there", story: "TestAJournalOutlivesItsDirectory",
		does: `if suffix != statedir.DotDB { continue }`},
	{name: "the catalog's time by the wall", story: "TestRandomClocks", does: `w.Now = w.Time`},
	{name: "fence off", story: "TestMessagesThatNoBoxMaySendAreRefused", does: `m.To = new(uint64(g.id))`},
	{name: "believe whoever has committed more", story: "TestWhatAnOldCardPartedComesHome", does: always},
	{name: "take a snapshot unseen", story: "TestRandomCards", does: always},
	{name: "give way without a branch", story: "TestRandomCards", does: `return nil`},
	{name: "a floor above what a branch has", story: "TestRandomCards", does: always},
	{name: "a number at two boxes stays so", story: "TestANumberThatBothSidesGaveOut", does: skip},
	{name: "complete without comparing", story: "TestAStateThatDiffersByItselfGivesWayToTheOthers", does: `return true`},
	{name: "vote below the count", story: "TestNobodyIsElectedBelowTheCount", does: `return true`},
	{name: "drop what raft takes back", story: "TestAWriteThatRaftTakesBackIsOfferedAgain", does: skip},
	{name: "promote with missing chunks", story: "TestOnlyAWholeReplicaIsPromoted", does: skip},
	{name: "let a voter go whose chunks nobody has", story: "TestAVoterStaysWhileItIsNeeded", does: always},
	{name: "part before the votes have moved", story: "TestRandomPartings", does: skip},
	{name: "records change while they are handed over", story: "TestRandomMarriages", does: skip},
	{name: "a twin waits for the voters of before", story: "TestATwinGoesOnWithoutTheVotersOfBefore", does: `return true`},
	{name: "a refusal takes the copy at once", story: "TestRandomRefusals", does: `return nil`},
	{name: "a notice by the clock on the wall", story: "TestRandomRefusals",
		does: `if n.Said != 0 && !n.Over() { r.ran = time.Duration(ns.now().UnixMilli()-n.Said)*time.Millisecond - time.Duration(n.Hours)*ns.cfg.NoticeHour }`},
	{name: "a copy that has begun counts as whole", story: "TestNoCopyGoesForOneThatIsStillFetching", does: always},
	{name: "an old notice holds for the last copy", story: "TestAFireBeginsTheNoticeAgain", does: `told = true`},
	{name: "a copy that comes back is thrown away", story: "TestALostSpaceComesBackWithItsBox",
		does: `loss = &directory.Vacancy{Refused: []ident.BoxID{sw.cfg.Box}}`},
	{name: "leave a lost space with a branch lost", story: "TestMerge_RestoresSpaceThatOnlyTheBranchHas", does: skip},
	{name: "wait for a voter that was replaced", story: "TestMerge_RightAfterTakeoverBeginsAnEra", does: `replaced = false`},
	{name: "a tick comes too late", story: "TestATickSavesTheLastCopy", in: "fsm/circlestate", does: skip},
	{name: "an offline house counts as a backup", story: circles, does: `return !h.Gone && !h.Had.IsZero()`},
	{name: "follow a leader that has left the circle", story: "TestStolenLeader_IsReplaced", does: skip},
	{name: "listen to a stolen box", story: "TestStolenLeader_IsReplaced", does: skip},
	{name: "simultaneous signatures stay apart", story: "TestStolenLeader_IsReplaced", does: always},
	{name: "credentials outlive the theft of their box", story: "TestStolen_RevokesAndQueuesCredentials", in: "../appliance/appliancetest", does: skip},
	{name: "take Digest hashes that a stolen box has", story: "TestStolen_RevokesAndQueuesCredentials", in: "../appliance/appliancetest", does: skip},
	{name: "an app password administers the box", story: "TestAccess_TableCoversAllRoutes", in: "../appliance/appliancetest", does: skip},
	{name: "serve plain HTTP to the internet", story: "TestAccess_PlainHTTPFromTheInternetIsRefused", in: "../appliance/appliancetest", does: skip},
	{name: "answer before catching up", story: "TestDAV_WaitsForTheBoxToCatchUp", in: "../appliance/appliancetest", does: always},
	{name: "the fingerprint ignores lost history", story: "TestFingerprint_ChangesWhenHistoryMayBeLost", in: "../appliance/appliancetest", does: always},
	{name: "a restored box keeps its fingerprint", story: "TestFingerprint_ChangesWhenHistoryMayBeLost", in: "../appliance/appliancetest", does: `alone = false`},
	{name: "the newer edit replaces the older one", story: "TestMerge_KeepsBothEdits", in: "../appliance/feature/organizer", does: `merged, conflict = a, false`},
	{name: "two voters in a house", story: circles, does: always},
	{name: "the name before the bytes", story: circles, does: `return m.Voters(), nil`},
	{name: "acknowledge before the second house", story: circles,
		does: `if !s.apart() { return catalog.Outcome{Status: catalog.Done, Version: p.ID}, 2, nil }`},
	{name: "read without ReadIndex", story: circles,
		does: `if s.here() != nil { return nil }`},
	{name: "lose the vote on restart", story: "TestAVoteOutlivesARestart", does: `h.vote = 0`},
	{name: "takeover without the log's tail", story: "TestWhatWasKeptIsReadWhereOneHouseIsLeft", does: skip},
	{name: "go on without asking after a lost log", story: "TestALearnerVouchesForTheOnlyVoter", does: skip},
	{name: "garbage collection ignores journals", story: "TestWhatWaitsIsNoGarbage", does: skip},
	{name: "garbage collection ignores logs", story: "TestWhatWaitsIsNoGarbage", does: skip},
	{name: "garbage goes while chunks are missing", story: "TestNothingGoesMeanwhile", does: skip},
	{name: "clear without asking the others", story: "TestClearingLeavesWhatIsOnItsWay", does: skip},
	{name: "clear without a barrier", story: "TestClearingLeavesWhatWasPushed", does: skip},
	{name: "what other boxes send passes the keeper's word", story: "TestRandomRoom", does: `return rs.cfg.Chunks.PutNamed(h, b)`},
	{name: "others fill the keeper's part", story: "TestTheKeeperEatsFirst", does: skip},
	{name: "the plan hears no sizes", story: "TestACopyMovesToAHouseWithRoom", does: skip},
	{name: "the plan goes by a figure from before", story: "TestACopyMovesToAHouseWithRoom", does: always},
	{name: "a figure from before holds unconfirmed", story: "TestACopyMovesToAHouseWithRoom", does: always},
	{name: "a copy that was given up goes unconfirmed", story: "TestWhatWasGivenUpGoesOnlyOnTheWordOfTwo", does: skip},
	{name: "a person's room bounds no upload", story: "TestAPersonPastTheirRoom", does: always},
	{name: "trust what a disk confirmed", story: "TestWhatADiskOnlyConfirmedIsFetchedAgain", does: skip},
	{name: "garbage collection ignores uploads", story: "TestOnlyGarbageGoes", does: skip},
	{name: "garbage collection ignores catalogs", story: "TestOnlyGarbageGoes", does: skip},
}

var mutantFlag = flag.String("mutant", "", "the name of the only mutant that TestMutants tries")

// TestMutantsFit guards that every mistake can still be planted.
func TestMutantsFit(t *testing.T) {
	if _, err := planted(); err != nil {
		t.Fatal(err)
	}
}

// buildMutants compiles a package's tests with all mistakes planted.
func buildMutants(t *testing.T, pkg string) (binary string) {
	t.Helper()
	files, err := planted()
	if err != nil {
		t.Fatal(err)
	}
	tags, sources := "long", map[string]string{}
	if pkg == "" { // the random stories are here: the same seed catches a mistake every time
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

// TestMutants guards that the checkers bite: each mistake makes its test fail, within
// a number of seeds that is printed. One that wakes no mistake is no mutant: it passes.
func TestMutants(t *testing.T) {
	seeds := cmp.Or(*seedsFlag, 200)
	binaries := map[string]string{"": buildMutants(t, "")}
	if out, err := runMutant(t, binaries[""], mutant{name: "none", story: two}, 2); err != nil {
		t.Fatalf("without a mistake: %v\n%s", err, out)
	}
	tried := 0
	for _, m := range mutants {
		if *mutantFlag != m.name && (*mutantFlag != "" || !m.quick && !testtier.Night) {
			continue
		}
		tried++
		if binaries[m.in] == "" {
			binaries[m.in] = buildMutants(t, m.in)
		}
		binary := binaries[m.in]
		t.Run(strings.ReplaceAll(m.name, " ", "-"), func(t *testing.T) {
			t.Parallel()
			began := time.Now()
			out, err := runMutant(t, binary, m, seeds)
			if err == nil {
				t.Fatalf("not caught by %d seeds", seeds)
			}
			seed, why := verdict(out)
			fmt.Printf("mutant: %-45s caught by %s, seed %s, after %.0f s: %s\n", m.name, m.story, seed, time.Since(began).Seconds(), why)
		})
	}
	if tried == 0 {
		t.Fatalf("no mistake is called %q", *mutantFlag)
	}
}

// runMutant runs a mutant's test until it fails.
func runMutant(t *testing.T, binary string, m mutant, seeds uint64) (string, error) {
	ctx, end := context.WithTimeout(t.Context(), 20*time.Minute)
	defer end()
	run := exec.CommandContext(ctx, binary, "-test.run", "^"+m.story+"$", "-test.v", "-test.failfast")
	if run.Dir = m.in; m.in == "" {
		run.Args = append(run.Args, "-seeds", fmt.Sprint(seeds))
	}
	run.Env = append(os.Environ(), "REDHEN_MISTAKE="+m.name)
	out, err := run.CombinedOutput()
	return string(out), err
}

// verdict finds the seed that failed, the last one begun, and what it failed by.
func verdict(out string) (seed, why string) {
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
