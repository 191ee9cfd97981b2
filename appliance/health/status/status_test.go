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

// later is what a box sees after it had seen something else, an hour ago.
func later(f, earlier Facts) Facts {
	earlier.Now = f.Now.Add(-time.Hour)
	f.Past = Past{}.after(earlier, newTally(earlier))
	return f
}

// TestEverythingInOneSentence: what a box says of all spaces, from what it sees and saw.
func TestEverythingInOneSentence(t *testing.T) {
	two, three := whole(2), whole(3)
	unled := func(f Facts) Facts { // as when too few are left to decide
		for i := range f.Boxes {
			for s := range f.Boxes[i].Shards {
				f.Boxes[i].Shards[s].Leads = false
			}
		}
		return f
	}
	burnt := whole(1)
	started := later(unled(away(whole(2), 2)), two)
	started.Started, started.Boxes[0].Boxes[0].Last = noon.Add(-time.Minute), 0
	for _, tc := range []struct {
		name  string
		facts Facts
		want  Verdict
		says  string
	}{
		{"three houses, all complete", three, Yes, "Backed up in 3 houses."},
		{"two houses, all complete", two, Yes, "Backed up in 2 houses."},
		{"one house", whole(1), NotYet, "Everything is here. A friend’s house makes it safe."},
		{"one of three away", later(away(whole(3), 2), three), Yes, "Backed up in 2 houses. Mill Lane has been offline since 10:00."},
		{"one of two away", later(unled(away(whole(2), 2)), two), NotYet, "Only one copy can be reached right now, here. Mill Lane has been offline since 10:00."},
		{"one of two burnt", later(burnt, two), No, "Everything is in one house only: Oak Street."},
		{"just started, and nobody answers", started, NotYet, "Everything was in 2 houses at 11:00. Mill Lane has been offline since 10:00. Newer changes may be missing here."},
		{"a copy is behind", later(edit(behind), three), Yes, "Backed up in 2 houses. A third house is being filled."},
		{"a fresh copy has no say", edit(func(s *raftnode.ShardStatus) { s.Members[1].Voter = false }), Yes, "Backed up in 3 houses."},
		{"a third copy is not there yet", edit(func(s *raftnode.ShardStatus) { s.Members = s.Members[:2] }), Yes, "Backed up in 2 houses."},
		{"somebody's second copy is not there yet", edit(func(s *raftnode.ShardStatus) {
			s.Members[1].Owes, s.Members = true, s.Members[:2]
		}), NotYet, "Everything is here, and on its way to Mill Lane."},
		{"a write waits", edit(func(s *raftnode.ShardStatus) { s.Pending, s.Journaled = 2, 1 }), NotYet, "One change is in one house only. The rest is backed up in 3 houses."},
		{"nobody leads", unled(whole(3)), NotYet, "The backup cannot be checked right now."},
		{"nobody leads since a moment ago", later(unled(whole(3)), three), Yes, "Backed up in 3 houses."},
	} {
		if got := Build(tc.facts); got.Safe != tc.want || got.Sentence != tc.says {
			t.Errorf("%s: %q, %q; want %q, %q", tc.name, got.Safe, got.Sentence, tc.want, tc.says)
		}
	}
}

// TestTheWorstKeptIsNamed: of several people those are named whose files are less safe.
func TestTheWorstKeptIsNamed(t *testing.T) {
	f := whole(3)
	f.Circle.Spaces = append(f.Circle.Spaces, SpaceFacts{ID: ada + 1, Name: "ben", Owner: "Ben Carter", Copies: 3})
	sh := f.Boxes[0].Shards[1]
	sh.Shard, sh.Members = ada+1, []raftnode.MemberStatus{sh.Members[0], sh.Members[1]}
	sh.Members[1].Owes = true
	f.Boxes[0].Shards = append(f.Boxes[0].Shards, sh)
	r := Build(f)
	if want := "Everything of Ben Carter is here, and on its way to Mill Lane."; r.Sentence != want || r.Safe != NotYet {
		t.Errorf("%s: %q, want %q", r.Safe, r.Sentence, want)
	}
	for name, want := range map[string]string{"ada": "Backed up in 3 houses.", "ben": "All yours is here, and on its way to Mill Lane.", "": r.Sentence} {
		if got := r.Mine(nil, name, true); got.Text != want {
			t.Errorf("%q reads %q, want %q", name, got.Text, want)
		}
	}
}

// edit is three houses with one thing changed at the leader of ada's files.
func edit(change func(*raftnode.ShardStatus)) Facts {
	f := whole(3)
	change(&f.Boxes[0].Shards[1])
	return f
}

// TestYesMeansTwoHouses: whatever the facts, a box that remembers nothing says yes only
// while two houses in reach have every byte of everybody's files.
func TestYesMeansTwoHouses(t *testing.T) {
	yes := 0
	f := whole(3)
	for bits := range 1 << 6 {
		for m := range f.Boxes[0].Shards[1].Members {
			f.Boxes[0].Shards[1].Members[m].Owes = bits>>(2*m)&1 == 1
			f.Boxes[0].Shards[1].Members[m].Alive = m == 0 || bits>>(2*m+1)&1 == 0
		}
		r := Build(f)
		if enough := len(r.Spaces[1].Houses) >= 2; enough != (r.Safe == Yes) {
			t.Fatalf("bits %b: %s with %d houses", bits, r.Safe, len(r.Spaces[1].Houses))
		} else if enough {
			yes++
		}
	}
	if yes == 0 {
		t.Error("never yes")
	}
}

func TestReachedInWords(t *testing.T) {
	f := away(whole(4), 4)
	f.Links[1] = p2p.Link{Box: boxID(3), State: p2p.Relayed, Via: boxID(2), Since: noon.Add(-time.Minute)}
	r := Build(f)
	var got []string
	for _, h := range r.Houses {
		got = append(got, h.Name+": "+h.Reached.Words)
	}
	want := []string{"Oak Street: this house", "Hill Farm: through box 2", "Mill Lane: direct", "Quay: not since 10:00"}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
	if q := r.Houses[3].Boxes[0]; q.Known || !q.LastSeen.Equal(noon) { // the others hear it still
		t.Errorf("known %v, last seen %v", q.Known, q.LastSeen)
	}
}

// TestHousesThatDecide: each of two, an odd number of more, at most five; and a circle is
// settled only then, while the calm line is about copies alone.
func TestHousesThatDecide(t *testing.T) {
	for houses, want := range map[int]int{1: 1, 2: 2, 3: 3, 4: 3} {
		f := whole(houses)
		for s := range f.Boxes[0].Shards {
			for m := range f.Boxes[0].Shards[s].Members {
				f.Boxes[0].Shards[s].Members[m].Voter = m < want
			}
		}
		r := Build(f)
		if sp := r.Spaces[0]; sp.Deciding != want || sp.Deciders != want || r.Settled() != (houses > 1) {
			t.Errorf("%d houses: %d of %d decide, safe: %s", houses, sp.Deciding, sp.Deciders, r.Safe)
		}
		f.Boxes[0].Shards[0].Members[want-1].Voter = false
		if r := Build(f); r.Settled() || houses > 1 && r.Safe != Yes {
			t.Errorf("%d houses: settled with %d that decide, or not safe: %s", houses, want-1, r.Sentence)
		}
	}
}

// faultScenes makes each fault of the table happen.
func faultScenes() map[Code]Facts {
	waits, salvaged := away(whole(2), 2), whole(1)
	waits.Boxes[0].Shards[1].Failed = raftnode.ErrLogLost.Error()
	salvaged.Boxes[0].Shards[1].Mended, salvaged.Boxes[0].Shards[1].Renumbered, salvaged.Boxes[0].Shards[1].Salvaged = 1, 1, 1
	f := map[Code]Facts{
		CodeAlone:     away(whole(2), 2),
		CodeHouseAway: away(whole(3), 2),
		CodeOneHouse:  whole(1),
		CodeFewHouses: whole(2),
		CodeApart: edit(func(s *raftnode.ShardStatus) {
			s.Leads, s.Apart = false, true
		}),
		CodeWaiting:        edit(func(s *raftnode.ShardStatus) { s.Pending, s.Journaled = 3, 3 }),
		CodeGrowing:        edit(func(s *raftnode.ShardStatus) { s.Members[1].Behind, s.Members[2].Owes = 12, true }),
		CodeFresh:          edit(func(s *raftnode.ShardStatus) { s.Members[2].Voter = false }),
		CodeUnheard:        edit(func(s *raftnode.ShardStatus) { s.Leads = false }),
		CodeStoppedNewer:   edit(func(s *raftnode.ShardStatus) { s.Failed = "entry 9: directory: command of an unknown kind" }),
		CodeStoppedDamaged: edit(func(s *raftnode.ShardStatus) { s.Failed = raftnode.ErrStateDamaged.Error() }),
		CodeLogDamaged:     edit(func(s *raftnode.ShardStatus) { s.Failed = raftnode.ErrLogLost.Error() }),
		CodeLogWaits:       waits,
		CodeListLoss:       edit(func(s *raftnode.ShardStatus) { s.Damaged = "x.loss" }),
		CodeLogSalvaged:    salvaged,
		CodeStopped:        edit(func(s *raftnode.ShardStatus) { s.Failed = "entry 9: unexpected end" }),
		CodeTrouble:        edit(func(s *raftnode.ShardStatus) { s.Trouble = "copy state: input/output error" }),
		CodeListRotten:     edit(func(s *raftnode.ShardStatus) { s.Trouble = raftnode.ErrStateRotten.Error() + ": checksum" }),
		CodeJournalDamaged: edit(func(s *raftnode.ShardStatus) { s.Damaged, s.Trouble = "x", "the disk is full" }),
		CodeJournalMended:  edit(func(s *raftnode.ShardStatus) { s.Recopied = true }),
		CodeMended:         edit(func(s *raftnode.ShardStatus) { s.Mended = 2 }),
		CodeCardBehind:     edit(func(s *raftnode.ShardStatus) { s.Card = card{Forgot: true, Behind: true} }),
		CodeEstranged:      estranged(),
		CodeCardLost:       edit(func(s *raftnode.ShardStatus) { s.Card = card{Forgot: true, Nowhere: true} }),
		CodeCardForgot:     edit(func(s *raftnode.ShardStatus) { s.Card = card{Forgot: true} }),
		CodeDiffers:        edit(func(s *raftnode.ShardStatus) { s.Card = card{Parted: true, Branch: true} }),
		CodeDiffered:       edit(func(s *raftnode.ShardStatus) { s.Card = card{Parted: true} }),
		CodeListMended:     edit(func(s *raftnode.ShardStatus) { s.Mended, s.Rebuilt = 1, 1 }),
		CodeLogMended:      edit(func(s *raftnode.ShardStatus) { s.Mended, s.Renumbered = 1, 1 }),
		CodeBytesMissing:   later(allOwe(), allOwe()),
		CodeNoCopy:         stranded(whole(2), 3),
		CodeLastCopy:       leftAt(refusedBy(2, 3), 1),
		CodeNotice:         noticed(refusedBy(2, 3), 60),
		CodeLastNotice:     noticed(refusedBy(1, 2, 3), 60),
		CodeRefused:        refusedBy(3),
		CodeLastRoom:       fullAt(2, 3),
		CodeNoRoom:         fullAt(3),
	}
	full, low, clock, gone, outside, unchecked := whole(3), whole(3), whole(3), whole(3), away(whole(3), 3), whole(3)
	unchecked.Boxes[1].Care.Scrub.Last.Ended = noon.Add(-50 * 24 * time.Hour).UnixMilli()
	f[CodeUnchecked] = unchecked
	maps.Copy(f, oldScenes())
	drilled := whole(3)
	drilled.Circle.Drill = lastDrill([]circlestate.Entry{{What: whatDrill, Time: noon.Add(-3 * time.Hour).UnixMilli(), About: map[string]string{"house": "Mill Lane", "by": "Ben", "good": "no"}}})
	f[CodeDrill] = drilled
	silent := away(whole(3), 2)
	silent.Circle.AwaySince = awaySince([]circlestate.Entry{
		entry(whatAway, "", "house", "Mill Lane", "since", fmt.Sprint(noon.Add(-9*24*time.Hour).UnixMilli())),
		entry(whatBack, "", "house", "Mill Lane", "since", "1"),
		entry(whatBack, "", "house", "Hill Farm", "since", "1"),
	})
	f[CodeSilent] = silent
	near := whole(2)
	near.Near = []ident.BoxID{boxID(2)}
	f[CodeSameHouse] = near
	lost, back := away(whole(2), 2), whole(1)
	two := whole(1)
	two.Parted = &Parted{Since: noon.Add(-50 * time.Minute), Here: []string{"Oak Street"}, There: []string{"Mill Lane"}}
	chosen := whole(1)
	chosen.Parted = &Parted{Since: noon.Add(-50 * time.Minute), Here: []string{"Oak Street"}, There: []string{"Mill Lane"}, Picked: "Mill Lane"}
	lost.Outcast = &Outcast{Since: noon.Add(-30 * time.Hour), Box: "box 2", House: "Mill Lane"}
	back.Returns = []Return{{Box: "box 2", House: "Mill Lane", Since: noon.Add(-time.Hour)}}
	f[CodeGivenUp], f[CodeReturned], f[CodeParted], f[CodePicked] = lost, back, two, chosen
	full.Disk = Disk{Total: 32e9, Free: 3e6}
	low.Disk = Disk{Total: 32e9, Free: 2e9}
	clock.Boxes[2].Time += (26 * time.Hour).Milliseconds()
	gone.Circle.Petitions = []Petition{{Box: "box 2", House: "Mill Lane", By: []string{"Ada"}, Asked: []Person{{"c", "Cleo"}, {"d", "Dora"}}, Replacement: "box 3", Needs: 1, Since: noon.Add(-50 * time.Hour)}}
	stolen := whole(3)
	stolen.Circle.Stolen = []Theft{{Box: "box 4", House: "Quay", Since: noon.Add(-50 * time.Hour)}}
	out := away(whole(2), 2)
	out.Out = &Out{Since: noon.Add(-time.Hour)}
	f[CodeStolen], f[CodeOut] = stolen, out
	outside.Outside = false
	for code, facts := range machineScenes() {
		f[code] = facts
	}
	for code, facts := range publicScenes() {
		f[code] = facts
	}
	f[CodeDiskFull], f[CodeDiskNearlyFull], f[CodeClock], f[CodePetition], f[CodeOutside] = full, low, clock, gone, outside
	return f
}

// TestFaultsInWords shows every row of the table as a person reads it. With
// REDHEN_UPDATE=1 the golden file is written anew.
func TestFaultsInWords(t *testing.T) {
	var got strings.Builder
	scenes := faultScenes()
	for _, row := range table() {
		f, ok := scenes[row.code]
		if !ok {
			t.Errorf("%s: no scene makes it happen", row.code)
			continue
		}
		faults := Build(f).Faults
		i := slices.IndexFunc(faults, func(x Fault) bool { return x.Code == row.code })
		if i < 0 {
			t.Errorf("%s: not found in its scene", row.code)
			continue
		}
		x := faults[i]
		fmt.Fprintf(&got, "%s (%s)\n  What:  %s\n  Lost:  %s\n  Heals: %s\n  Do:    %s\n  Help:  %s\n\n",
			x.Code, x.Weight, x.What, x.Lost, x.Heals, x.Do, x.Help)
	}
	golden(t, "faults.golden", got.String())
}

func golden(t *testing.T, name, got string) {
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

// TestWordsForPeople: no text of a fault says what only we say, and none is left open.
func TestWordsForPeople(t *testing.T) {
	banned := []string{"node", "quorum", "raft", "shard", "replica", "term", "peer", "cluster", "device", "error", "{", "}", "%!"}
	for code, f := range faultScenes() {
		for _, x := range Build(f).Faults {
			for _, text := range []string{x.What, x.Lost, x.Heals, x.Do, x.Help} {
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

// TestAStolenBoxIsToldOfForAMonth: a circle without it is safe all the same; and a box that
// is only said to be stolen is not called gone.
func TestAStolenBoxIsToldOfForAMonth(t *testing.T) {
	f := whole(3)
	f.Circle.Stolen = []Theft{{Box: "Quay", House: "Quay", Since: noon.Add(-29 * 24 * time.Hour)}}
	r := Build(f)
	if r.Safe != Yes || len(r.Faults) != 1 || !strings.HasPrefix(r.Faults[0].What, "Quay was marked as stolen on 14 Oct.") {
		t.Errorf("safe %s, faults %+v", r.Safe, r.Faults)
	}
	f.Now = noon.Add(24 * time.Hour)
	if got := Build(f).Faults; len(got) != 0 {
		t.Errorf("after a month: %+v", got)
	}
	f = whole(3)
	f.Circle.Petitions = []Petition{{Box: "box 2", House: "Mill Lane", By: []string{"Ada"}, Stolen: true, Needs: 1, Since: noon}}
	if what := Build(f).Faults[0].What; !strings.Contains(what, "Ada said that box 2 at Mill Lane was stolen. One more keeper") {
		t.Errorf("%q", what)
	}
}

func TestAQuietCircleHasNoFaults(t *testing.T) {
	if got := Build(whole(3)).Faults; len(got) != 0 {
		t.Errorf("faults: %+v", got)
	}
}

// TestFieldNames: scripts read these.
func TestFieldNames(t *testing.T) {
	b, err := json.MarshalIndent(Build(away(whole(3), 2)), "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	golden(t, "report.golden", string(b)+"\n")
}

func TestWhen(t *testing.T) {
	for _, tc := range []struct {
		t    time.Time
		want string
	}{
		{noon, "12:00"}, {noon.Add(-12 * time.Hour), "00:00"}, {noon.Add(-13 * time.Hour), "yesterday 23:00"},
		{noon.AddDate(0, 0, -2), "Tuesday 12:00"}, {noon.AddDate(0, 0, -20), "23 Oct"}, {noon.AddDate(-1, 0, 0), "12 Nov 2025"},
	} {
		if got := When(tc.t, noon); got != tc.want {
			t.Errorf("%v: %q, want %q", tc.t, got, tc.want)
		}
	}
}

func TestBytes(t *testing.T) {
	for n, want := range map[int64]string{0: "0 bytes", 1: "1 byte", 1500: "1.5 kB", 999_960: "1.0 MB", 32e9: "32 GB", 4_200_000_000: "4.2 GB"} {
		if got := Bytes(n); got != want {
			t.Errorf("%d: %q, want %q", n, got, want)
		}
	}
}

func TestWatchReportsAndGivesMetrics(t *testing.T) {
	c := newCircle(t)
	w, err := New(Config{Box: boxID(1), Node: c, Now: func() time.Time { return noon }, Disk: func() (Disk, error) { return DiskOf(t.TempDir()) }})
	if err != nil {
		t.Fatal(err)
	}
	r, err := w.Report(t.Context())
	if err != nil || r.Circle != "Riverside" || r.Box != "box 1" || r.House != "Oak Street" || r.Safe != NotYet {
		t.Fatalf("report: %+v, %v", r, err)
	}
	answer := httptest.NewRecorder()
	Metrics(w).ServeHTTP(answer, httptest.NewRequest("GET", "/metrics", nil))
	for _, want := range []string{"redhen_safe 0", `redhen_box_reached{box="box 1",house="Oak Street"} 1`, `redhen_fault{code="one-house",weight="care"} 1`, `redhen_fault{code="apart",weight="danger"} 0`} {
		if !strings.Contains(answer.Body.String(), want) {
			t.Errorf("metrics lack %s", want)
		}
	}
	if _, err := New(Config{}); err == nil {
		t.Error("an empty config is taken")
	}
}

// TestEitherKeeperAnswersForNeighbours: one "in another house" counts at both boxes.
func TestEitherKeeperAnswersForNeighbours(t *testing.T) {
	f := whole(2)
	f.Near = []ident.BoxID{boxID(2)}
	if got := f.Neighbours(); len(got) != 1 {
		t.Fatalf("%d neighbours without an answer", len(got))
	}
	for i := range f.Circle.Boxes {
		f.Circle.Boxes[i].Elsewhere = nil
		if f.Circle.Boxes[i].ID == boxID(2) {
			f.Circle.Boxes[i].Elsewhere = []ident.BoxID{f.Self}
		}
	}
	if got := f.Neighbours(); len(got) != 0 {
		t.Errorf("asked again: %v", got)
	}
}
