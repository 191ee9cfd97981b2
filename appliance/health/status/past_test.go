package status

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"redhen/provision/atomicfile"
)

// pass has a box look every hour, and returns what it remembers then.
func pass(p Past, f Facts, hours int) (Past, Facts) {
	for range hours {
		f.Now = f.Now.Add(time.Hour)
		for i := range f.Boxes {
			f.Boxes[i].Time = f.Now.UnixMilli()
		}
		p = p.after(f, newTally(f))
	}
	f.Past = p
	return p, f
}

// An offline house does not count. The line stays calm for a week, and then turns red.
func TestCalm_OfflineHouseTurnsRedAfterAWeek(t *testing.T) {
	_, f := pass(Past{}, whole(2), 1)
	past, now := f.Past, f.Now
	f = away(f, 2)
	f.Circle.AwaySince = map[string]time.Time{"Mill Lane": now}
	for s := range f.Boxes[0].Shards {
		f.Boxes[0].Shards[s].Leads = false
	}
	for _, step := range []struct {
		hours int
		want  Egg
	}{{1, DashedEgg}, {24, DashedEgg}, {5 * 24, DashedEgg}, {2 * 24, RedEgg}} {
		if past, f = pass(past, f, step.hours); Build(f).Calm.Egg != step.want {
			t.Errorf("after %v: %+v, want %s", f.Now.Sub(now), Build(f).Calm, step.want)
		}
	}
}

// TestWhatNoHouseHas: bytes that every house lacks are lost once nothing moves any more,
// and not while a copy is on its way or a house is silent.
func TestWhatNoHouseHas(t *testing.T) {
	lacking := func() Facts {
		f := whole(2)
		for i := range f.Boxes[0].Shards[1].Members {
			f.Boxes[0].Shards[1].Members[i].Owes = true
		}
		return f
	}
	_, f := pass(Past{}, lacking(), 2)
	if told := Build(f).Told(false); Build(f).Calm.Text != "Some files are lost." || len(told) != 1 || !strings.HasPrefix(told[0].Lost, "All houses are there, and none has them") {
		t.Errorf("nobody has it: %+v, %+v", Build(f).Calm, told)
	}
	var past Past
	if past, f = pass(Past{}, lacking(), 1); len(Build(f).Told(true)) != 1 { // too few houses
		t.Errorf("a moment without it is told: %+v", Build(f).Told(true))
	}
	f.Boxes[1].Bytes += 1000
	if _, f = pass(past, f, 1); Build(f).Calm.Egg == RedEgg {
		t.Errorf("it is on its way: %+v", Build(f).Calm)
	}
	if _, f = pass(Past{}, away(lacking(), 2), 2); Build(f).Calm.Egg == RedEgg {
		t.Errorf("a silent house may have it: %+v", Build(f).Calm)
	}
}

// TestANewDiskHasNothing: a house counts by its copy, not by its name.
func TestANewDiskHasNothing(t *testing.T) {
	past, f := pass(Past{}, whole(2), 1)
	for s := range f.Boxes[0].Shards {
		f.Boxes[0].Shards[s].Members[1].Replica, f.Boxes[0].Shards[s].Members[1].Owes = 9, true
	}
	if _, f = pass(past, f, 1); Build(f).Sentence != "Everything is here, and on its way to Mill Lane." {
		t.Errorf("%q", Build(f).Sentence)
	}
}

// TestTheWatchRemembersAcrossARestart, and begins without the file where it is damaged.
func TestTheWatchRemembersAcrossARestart(t *testing.T) {
	c, now, file := newCircle(t), noon, filepath.Join(t.TempDir(), "copies")
	start := func() *Watch {
		w, err := New(Config{Box: boxID(1), Node: c, Fresh: time.Nanosecond, File: file, Now: func() time.Time { return now }})
		if err != nil {
			t.Fatal(err)
		}
		return w
	}
	look := func(w *Watch) Past {
		if _, err := w.Report(t.Context()); err != nil {
			t.Fatal(err)
		}
		return w.past
	}
	w := start()
	look(w)
	if _, err := os.Stat(file); err == nil {
		t.Error("written at the first look")
	}
	now = now.Add(time.Minute)
	seen := look(w)
	if got := start().past; len(got.copies) == 0 || got.news(seen) {
		t.Errorf("got %+v, want %+v", got, seen)
	}
	was, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	now = now.Add(59 * time.Minute)
	look(w)
	if b, _ := os.ReadFile(file); string(b) != string(was) {
		t.Error("written within the hour, though there was no news")
	}
	now = now.Add(time.Minute)
	look(w)
	if b, _ := os.ReadFile(file); string(b) == string(was) {
		t.Error("not written after an hour")
	}
	if err := atomicfile.Replace(file, was[:len(was)/2]); err != nil {
		t.Fatal(err)
	}
	if got := start().past; len(got.copies) != 0 {
		t.Errorf("of a damaged file: %+v", got)
	}
}

// TestTheHouseThatIsLeftKeepsItsEggs: while the other one is off and nobody leads, it has what it had.
func TestTheHouseThatIsLeftKeepsItsEggs(t *testing.T) {
	_, f := pass(Past{}, whole(2), 1)
	f = away(f, 2)
	for s := range f.Boxes[0].Shards {
		f.Boxes[0].Shards[s].Leads = false
	}
	_, f = pass(f.Past, f, 1)
	if h := Build(f).Houses; h[0].Spaces != 1 || h[1].Spaces != 0 {
		t.Errorf("%d here and %d there, want 1 and 0", h[0].Spaces, h[1].Spaces)
	}
}

// Under steady writes no look finds a follower complete. It counts as long as it keeps up.
func TestCalm_CountsAFollowerOnlyWhileItKeepsUp(t *testing.T) {
	past, f := pass(Past{}, whole(2), 1)
	lead := &f.Boxes[0].Shards[1]
	for _, step := range []struct {
		applied, behind uint64
		want            Verdict
	}{{100, 2, Yes}, {200, 3, Yes}, {300, 1, Yes}, {400, 150, NotYet}, {400, 0, Yes}} {
		lead.Applied, lead.Members[1].Behind = step.applied, step.behind
		f.Now = f.Now.Add(recordEvery)
		past = past.after(f, newTally(f))
		f.Past = past
		if r := Build(f); r.Safe != step.want {
			t.Errorf("%d applied, %d behind: %q, want %q", step.applied, step.behind, r.Sentence, step.want)
		}
	}
}

// Writes that only one house has are named to their owner, and are remembered when it goes offline.
func TestCalm_NamesWritesInOneHouse(t *testing.T) {
	f := whole(3)
	f.Boxes[0].Shards[1].Journaled, f.Boxes[0].Shards[1].Unsent = 1, []string{"tax.pdf"}
	if r := Build(f); !strings.Contains(r.Mine(nil, "ada", false).Note, "tax.pdf") || strings.Contains(r.Sentence, "tax.pdf") {
		t.Errorf("the owner reads %+v, and everybody %q", r.Mine(nil, "ada", false), r.Sentence)
	}
	f = whole(3)
	f.Boxes[1].Shards[1].Journaled = 2
	past, f := pass(Past{}, f, 1)
	if _, f = pass(past, away(f, 2), 1); !strings.HasPrefix(Build(f).Sentence, "2 changes are in one house only.") {
		t.Errorf("after that house went offline: %q", Build(f).Sentence)
	}
}

// No fault says "Nothing is lost" while a house cannot be asked.
func TestFaults_PromiseNothingWhileAHouseIsOffline(t *testing.T) {
	f := away(whole(3), 2)
	f.MendedNotes = []string{"copies"}
	faults := Build(f).Faults
	if len(faults) < 2 {
		t.Fatalf("faults: %+v", faults)
	}
	for _, fault := range faults {
		if strings.Contains(fault.Lost, "Nothing is lost") {
			t.Errorf("%s: %q", fault.Code, fault.Lost)
		}
	}
}
