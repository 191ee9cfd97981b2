package raftnode_test

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// mutant is one mistake that somebody could make. It is planted into a copy of the
// source, which the compiler takes instead of it (go build -overlay): the program itself
// has no switch for it. All are planted at once and sleep; REDHEN_MISTAKE wakes one.
type mutant struct {
	name   string
	file   string // below raftnode/
	before string // stands in it exactly once; who changes it changes it here, too
	after  string // may ask mistaken(NAME)
	story  string // the test that has to fail: of one of the random stories, seed after seed
	in     string // the package of that test, from raftnode/; empty: this one
	quick  bool   // caught within seconds: part of make test
}

const (
	circles = "TestRandomCircles"
	two     = "TestRandomTwoHouses"
	rot     = "TestRandomRot"
)

var mutants = []mutant{{
	name: "skip the fsync of the log", story: circles, quick: true, file: "raftlog/write.go",
	before: "	if err := s.file.Sync(); err != nil {",
	after:  "	sync := s.file.Sync\n	if mistaken(NAME) {\n		sync = func() error { return nil }\n	}\n	if err := sync(); err != nil {",
}, {
	name: "take a box with chunks for new", story: "TestABoxIsNewOnlyWhenNothingIsThere", in: "../appliance", file: "remains.go",
	before: "\tfor range chunks.All() {",
	after:  "\tfor range chunks.All() {\n\t\tif mistaken(NAME) {\n\t\t\tbreak\n\t\t}",
}, {
	name: "let a box without records be claimed", story: "TestABoxIsNewOnlyWhenNothingIsThere", in: "../appliance", file: "../appliance/circle/circle.go",
	before: "c.belonged.Load() || ",
	after:  "c.belonged.Load() && !mistaken(NAME) || ",
}, {
	name: "make a new key beside old data", story: "TestABoxIsNewOnlyWhenNothingIsThere", in: "../appliance", file: "../appliance/identity.go",
	before: "a.remains == raftnode.OfNothing ||",
	after:  "mistaken(NAME) || a.remains == raftnode.OfNothing ||",
}, {
	name: "leave the doors of a stuck box open", story: "TestABoxWithoutItsRecords", in: "../appliance", file: "../appliance/lacking.go",
	before: "why := a.Stuck(); !why.IsZero() {",
	after:  "why := a.Stuck(); !why.IsZero() && !mistaken(NAME) {",
}, {
	name: "take writes without a key", story: "TestABoxWithoutItsKey", in: "../appliance", file: "../appliance/lacking.go",
	before: "&& fetchesFiles(r):",
	after:  "&& (fetchesFiles(r) || mistaken(NAME) && r.Method == \"PUT\"):",
}, {
	name: "vote again under forgotten numbers", story: "TestOneOfTwoLosesAllItsStates", in: "../appliance/appliancetest", file: "numberless.go",
	before: "if n.replica(shard) != nil {",
	after:  "if n.replica(shard) != nil || mistaken(NAME) {",
}, {
	name: "skip the fsync of a chunk", story: circles, file: "chunk/chunk.go",
	before: "	return name, file.Sync()",
	after:  "	if mistaken(NAME) {\n		return name, nil\n	}\n	return name, file.Sync()",
}, {
	name: "skip the fsync of the journal", story: two, file: "journal/file.go",
	before: "	if err := cs.Sync(); err != nil {\n		return f.stop(err)\n	}",
	after:  "	if !mistaken(NAME) {\n		if err := cs.Sync(); err != nil {\n			return f.stop(err)\n		}\n	}",
}, {
	name: "cut the log above the second copy", story: rot, file: "replica.go",
	before: "	to = min(to, r.secondNeeds())\n",
	after:  "	if !mistaken(NAME) {\n		to = min(to, r.secondNeeds())\n	}\n",
}, {
	name: "go back to the second copy without the log", story: rot, file: "restore.go",
	before: "			_, _, err = o.applyOne(e)\n",
	after:  "			if mistaken(NAME) {\n				e = &pb.Entry{Index: e.Index, Term: e.Term}\n			}\n			_, _, err = o.applyOne(e)\n",
}, {
	name: "never check the second copy", story: rot, file: "mend.go",
	before: "	if err == nil {\n		err = r.checkSecond(ctx)",
	after:  "	if err == nil && !mistaken(NAME) {\n		err = r.checkSecond(ctx)",
}, {
	name: "a missing state was never there", story: rot, file: "restore.go",
	before: "	if id == 0 {\n",
	after:  "	if id == 0 || mistaken(NAME) {\n",
}, {
	name: "forget dedup", story: circles, file: "catalog/apply.go",
	before: "	before, again := t.Outcome(w.ID)",
	after:  "	before, again := t.Outcome(w.ID)\n	again = again && !mistaken(NAME)",
}, {
	name: "dedup by highest sequence", story: circles, file: "catalog/apply.go",
	before: "	for _, id := range w.After {\n		if !t.Decided(id) {",
	after: "	if mistaken(NAME) {\n		for range tx.Scan(incarnationKey(tableOutcomes, w.ID), writeKey(tableOutcomes, w.ID)) {\n" +
		"			return Outcome{Status: Done, Version: w.ID, Index: index}, nil\n		}\n	}\n" +
		"	for _, id := range w.After {\n		if !t.Decided(id) {",
}, {
	name: "base as a number", story: circles, file: "catalog/put.go",
	before: "	case e.Version != t.base && !same:",
	after:  "	case e.Version != t.base && !same && !(mistaken(NAME) && e.Version.Seq <= t.base.Seq):",
}, {
	name: "overwrite the rival", story: two, quick: true, file: "catalog/put.go",
	before: "		return t.putBeside(e, at)",
	after: "		if mistaken(NAME) && there {\n			t.putContent(e.Node, *t.op.Content)\n			e.Size, e.Version = t.op.Content.Size, t.w.ID\n" +
		"			t.rewrite(e)\n			return t.at(Done, e)\n		}\n		return t.putBeside(e, at)",
}, {
	name: "one replica switches one entry too late", story: circles, quick: true, file: "settle.go",
	before: "		out, err := catalog.Apply(tx, index, w,",
	after: "		if mistaken(NAME) && r.id%3 == 0 && w.Level > r.level() && !r.readable {\n			w, r.readable = w.For(1), true // once\n		}\n" +
		"		out, err := catalog.Apply(tx, index, w,",
}, {
	name: "forget what was promised", story: two, file: "promise.go",
	before: "	w.Promised = p.promised\n",
	after:  "	w.Promised = p.promised && !mistaken(NAME)\n",
}, {
	name: "a folder's digest without what waits here", story: two, file: "read.go",
	before: "		where = binary",
	after:  "		if mistaken(NAME) {\n			open = catalog.Digest{}\n		}\n		where = binary",
}, {
	name: "a start believes any wall", story: "TestRandomClocks", file: "catalog/clock.go",
	before: "date-c.Date > Keep {",
	after:  "date-c.Date > Keep && !mistaken(NAME) {",
}, {
	name: "a folder takes the unseen along", story: "TestAFolderTakesNothingUnseenAlong", file: "catalog/arrival.go",
	before: "t.op.Saw != 0 &&",
	after:  "t.op.Saw != 0 && !mistaken(NAME) &&",
}, {
	name: "no promises at level 1", story: "TestAPromiseIsKeptAtLevel1", file: "promise.go",
	before: "|| !s.binds(p) {",
	after:  "|| !s.binds(p) || mistaken(NAME) {",
}, {
	name: "a journal without seals", story: "TestADamagedJournalIsReadAndGivenUp", file: "journal/file.go",
	before: "\tif len(ws) > 0 {",
	after:  "\tif len(ws) > 0 && !mistaken(NAME) {",
}, {
	name: "a missing journal was never there", story: "TestAJournalOutlivesItsDirectory", file: "journals.go",
	before: "ours && err == nil {",
	after:  "ours && err == nil && (dir == n.journalDir() || !mistaken(NAME)) {",
}, {
	name: "the catalog's time by the wall", story: "TestRandomClocks", file: "reckon.go",
	before: "	w.Now = g.rep.clock().Time\n",
	after:  "	w.Now = g.rep.clock().Time\n	if mistaken(NAME) {\n		w.Now = w.Time\n	}\n",
}, {
	name: "fence off", story: "TestMessagesThatNoBoxMaySendAreRefused", file: "group.go",
	before: "	if m.GetTo() != uint64(g.id) {\n",
	after:  "	if mistaken(NAME) {\n		m.To = proto.Uint64(uint64(g.id))\n	}\n	if m.GetTo() != uint64(g.id) {\n",
}, {
	name: "believe whoever has committed more", story: "TestWhatAnOldCardPartedComesHome", file: "compare.go",
	before: "	if m.GetTerm() < st.GetTerm() ||",
	after:  "	if mistaken(NAME) || m.GetTerm() < st.GetTerm() ||",
}, {
	name: "take a snapshot unseen", story: "TestRandomCards", file: "compare.go",
	before: "	if appliedIndex(r.state) <= 1 {",
	after:  "	if mistaken(NAME) || appliedIndex(r.state) <= 1 {",
}, {
	name: "give way without a branch", story: "TestRandomCards", file: "part.go",
	before: "	id := newNumberAfter(rep.id)\n",
	after:  "	if mistaken(NAME) {\n		return nil\n	}\n	id := newNumberAfter(rep.id)\n",
}, {
	name: "a floor above what a branch has", story: "TestRandomCards", file: "catalog/apply.go",
	before: "	if t.old() {\n		return keys, end.Seq",
	after:  "	if t.old() || mistaken(NAME) {\n		return keys, end.Seq",
}, {
	name: "complete without comparing", story: "TestAStateThatDiffersByItselfGivesWayToTheOthers", file: "compare.go",
	before: "	return id == g.id || g.like[id].same",
	after:  "	return mistaken(NAME) || id == g.id || g.like[id].same",
}, {
	name: "vote below the count", story: "TestNobodyIsElectedBelowTheCount", file: "behind.go",
	before: "	return !behind ||",
	after:  "	return mistaken(NAME) || !behind ||",
}, {
	name: "drop what raft takes back", story: "TestAWriteThatRaftTakesBackIsOfferedAgain", file: "part.go",
	before: "	if len(ws) > 0 {",
	after:  "	if len(ws) > 0 && !mistaken(NAME) {",
}, {
	name: "promote with debt", story: "TestOnlyAWholeReplicaIsPromoted", file: "reconcile.go",
	before: "	if w := g.whole[id]; g.shard",
	after:  "	if w := g.whole[id]; !mistaken(NAME) && g.shard",
}, {
	name: "let a voter go whose chunks nobody has", story: "TestAVoterStaysWhileItIsNeeded", file: "swap.go",
	before: "	if g.shard == ident.CircleShard {\n		return true",
	after:  "	if g.shard == ident.CircleShard || mistaken(NAME) {\n		return true",
}, {
	name: "two voters in a house", story: circles, file: "placement/choose.go",
	before: "		house := p.boxes[rs[i].Box].House\n		if _, ok := byHouse[house]; !ok {",
	after:  "		house := p.boxes[rs[i].Box].House\n		if _, ok := byHouse[house]; !ok || mistaken(NAME) {",
}, {
	name: "the name before the bytes", story: circles, file: "write.go",
	before: "	if s.n.hasAll(hs) { // of a copy, this box may owe them",
	after:  "	if mistaken(NAME) {\n		return m.voters(), nil\n	}\n	if s.n.hasAll(hs) { // of a copy, this box may owe them",
}, {
	name: "acknowledge before the second house", story: circles, file: "write.go",
	before: "	s.n.spawn(func(life context.Context) { s.send(life, p) })\n	return s.answer(ctx, p, insist)",
	after: "	s.n.spawn(func(life context.Context) { s.send(life, p) })\n	if mistaken(NAME) && !s.apart() {\n" +
		"		return catalog.Outcome{Status: catalog.Done, Version: p.write.ID}, 2, nil\n	}\n	return s.answer(ctx, p, insist)",
}, {
	name: "read without ReadIndex", story: circles, file: "read.go",
	before: "func (s *Space) Barrier(ctx context.Context) error { return s.n.barrier(ctx, s.id) }",
	after: "func (s *Space) Barrier(ctx context.Context) error {\n	if mistaken(NAME) && s.here() != nil {\n		return nil\n	}\n" +
		"	return s.n.barrier(ctx, s.id)\n}",
}, {
	name: "lose the vote on restart", story: "TestAVoteOutlivesARestart", file: "raftlog/storage.go",
	before: "	h := s.hard\n",
	after:  "	h := s.hard\n	if mistaken(NAME) {\n		h.vote = 0\n	}\n",
}, {
	name: "takeover without the log's tail", story: "TestWhatWasKeptIsReadWhereOneHouseIsLeft", file: "era.go",
	before: "		steps = []func() error{r.applyTail, ",
	after:  "		steps = []func() error{func() error {\n			if mistaken(NAME) {\n				return nil\n			}\n			return r.applyTail()\n		}, ",
}, {
	name: "go on without asking after a lost log", story: "TestALearnerVouchesForTheOnlyVoter", file: "vouch.go",
	before: "	for _, box := range n.sortedByRTT(n.everybody()) {",
	after:  "	for _, box := range n.sortedByRTT(n.everybody()) {\n		if mistaken(NAME) {\n			break\n		}",
}, {
	name: "garbage collection ignores journals", story: "TestWhatWaitsIsNoGarbage", file: "roots.go",
	before: "	if err := n.neededByJournals(ctx, of(rootJournals)); err != nil {",
	after:  "	if mistaken(NAME) {\n		forgets = rootJournals\n	}\n	if err := n.neededByJournals(ctx, of(rootJournals)); err != nil {",
}, {
	name: "garbage collection ignores logs", story: "TestWhatWaitsIsNoGarbage", file: "roots.go",
	before: "		if err := rep.neededByLog(ctx, of(rootLogs)); err != nil {",
	after:  "		if mistaken(NAME) {\n			forgets = rootLogs\n		}\n		if err := rep.neededByLog(ctx, of(rootLogs)); err != nil {",
}, {
	name: "garbage goes while chunks are owed", story: "TestNothingGoesMeanwhile", file: "roots.go",
	before: "		if why := rep.unsettled(); why != \"\" {",
	after:  "		if why := rep.unsettled(); why != \"\" && !mistaken(NAME) {",
}, {
	name: "clear without asking the others", story: "TestClearingLeavesWhatIsOnItsWay", file: "survey.go",
	before: "	silent = n.askRelied(ctx, tell)",
	after:  "	if !mistaken(NAME) {\n		silent = n.askRelied(ctx, tell)\n	}",
}, {
	name: "clear without a barrier", story: "TestClearingLeavesWhatWasPushed", file: "survey.go",
	before: "	if err := n.upToDate(ctx, reps); err != nil {",
	after:  "	if mistaken(NAME) {\n	} else if err := n.upToDate(ctx, reps); err != nil {",
}, {
	name: "trust what a disk confirmed", story: "TestWhatADiskOnlyConfirmedIsFetchedAgain", file: "care.go",
	before: "	for _, h := range n.cfg.Chunks.Newest(newestFor) {",
	after:  "	for _, h := range n.cfg.Chunks.Newest(newestFor) {\n		if mistaken(NAME) {\n			break\n		}",
}}

var mutantsFlag = flag.String("mutants", "", "TestMutants tries these: all, quick, or the name of one; with -seeds so many seeds of each")

// TestMutantsFit guards that every mistake can still be planted.
func TestMutantsFit(t *testing.T) {
	if _, err := planted(); err != nil {
		t.Fatal(err)
	}
}

// planted returns the source files with all mistakes, by their names below raftnode/.
func planted() (map[string]string, error) {
	files := map[string]string{}
	for _, m := range mutants {
		text, ok := files[m.file]
		if !ok {
			b, err := os.ReadFile(m.file)
			if err != nil {
				return nil, err
			}
			text = string(b)
		}
		if n := strings.Count(text, m.before); n != 1 {
			return nil, fmt.Errorf("mistake %q: %s has its place %d times, want once; mend the table in mutants_test.go", m.name, m.file, n)
		}
		files[m.file] = strings.Replace(text, m.before, strings.ReplaceAll(m.after, "NAME", fmt.Sprintf("%q", m.name)), 1)
	}
	for name, text := range files {
		_, rest, _ := strings.Cut("\n"+text, "\npackage ")
		pkg, _, _ := strings.Cut(rest, "\n")
		files[filepath.Join(filepath.Dir(name), "mistaken.go")] = "package " + pkg +
			"\n\nimport \"os\"\n\nvar mistake = os.Getenv(\"REDHEN_MISTAKE\")\n\nfunc mistaken(name string) bool { return name == mistake }\n"
	}
	return files, nil
}

// buildMutants compiles a package's tests with all mistakes planted.
func buildMutants(t *testing.T, pkg string) (binary string) {
	t.Helper()
	files, err := planted()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	overlay := struct{ Replace map[string]string }{map[string]string{}}
	for name, text := range files {
		copied := filepath.Join(dir, strings.ReplaceAll(name, "/", "_"))
		real, err := filepath.Abs(name)
		if err == nil {
			err = os.WriteFile(copied, []byte(text), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		overlay.Replace[real] = copied
	}
	list, err := json.Marshal(overlay)
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "overlay.json"), list, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	binary = filepath.Join(dir, "mutants.test")
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-overlay", filepath.Join(dir, "overlay.json"), "-o", binary, "./"+pkg)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the mutants: %v\n%s", err, out)
	}
	return binary
}

// TestMutants guards that the checkers bite: each mistake makes its test fail, within
// a number of seeds that is printed. One that wakes no mistake is no mutant: it passes.
func TestMutants(t *testing.T) {
	if *mutantsFlag == "" {
		t.Skip("run by make sim and make mutants")
	}
	seeds := *seedsFlag
	if seeds == 0 {
		seeds = 100
	}
	binaries := map[string]string{"": buildMutants(t, "")}
	if out, err := runMutant(t, binaries[""], mutant{name: "none", story: two}, 2); err != nil {
		t.Fatalf("without a mistake: %v\n%s", err, out)
	}
	tried := 0
	for _, m := range mutants {
		if *mutantsFlag != "all" && *mutantsFlag != m.name && (*mutantsFlag != "quick" || !m.quick) {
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
		t.Fatalf("no mistake is called %q", *mutantsFlag)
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
		return strings.Contains(l, "_test.go:") && !strings.Contains(l, "again: ") && !strings.Contains(l, "boxes, ") ||
			strings.Contains(l, "box.go:") || strings.HasPrefix(l, "panic: ")
	})
	if i >= 0 {
		why = strings.TrimSpace(lines[i])
	}
	return seed, why[:min(len(why), 160)]
}
