package status

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"redhen/provision/onefile"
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

// TestADayOfSilence: a house that had everything counts for a day; then the other is the last
// one just now, and after a week an alarm.
func TestADayOfSilence(t *testing.T) {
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
	}{{23, WholeEgg}, {2, DashedEgg}, {5 * 24, DashedEgg}, {2 * 24, RedEgg}} {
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
	if err := onefile.Replace(file, was[:len(was)/2]); err != nil {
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
