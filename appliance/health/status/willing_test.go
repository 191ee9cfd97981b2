package status

import (
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// refusedBy is three houses, of which some have just refused ada.
func refusedBy(boxes ...int) Facts {
	f := whole(3)
	f.Circle.Spaces[1].Account, f.Circle.Spaces[1].Placed = "aa", []ident.BoxID{boxID(1), boxID(2), boxID(3)}
	for _, n := range boxes {
		f.Circle.Boxes[n-1].Refuses = []ident.AccountID{"aa"}
	}
	return f
}

// noticed has so many days pass of all notices for ada.
func noticed(f Facts, days int64) Facts {
	for i := range f.Circle.Boxes {
		f.Circle.Boxes[i].Notices = map[ident.AccountID]circlestate.Refusal{"aa": {Hours: 24 * days}}
	}
	return f
}

// leftAt leaves ada's files at the first n houses.
func leftAt(f Facts, n int) Facts {
	f.Circle.Spaces[1].Placed = f.Circle.Spaces[1].Placed[:n]
	f.Boxes[0].Shards[1].Members = f.Boxes[0].Shards[1].Members[:n]
	return f
}

// stranded has ada's files at no box in reach.
func stranded(f Facts, placed ...int) Facts {
	f.Circle.Spaces[1].Placed, f.Circle.Spaces[1].Bereaved = nil, true
	for _, n := range placed {
		f.Circle.Spaces[1].Placed = append(f.Circle.Spaces[1].Placed, boxID(n))
	}
	for i := range f.Boxes {
		f.Boxes[i].Shards = f.Boxes[i].Shards[:1]
	}
	return f
}

// fullAt is three houses, of which some have no room for what they lack.
func fullAt(boxes ...int) Facts {
	f := refusedBy()
	f.Free = map[ident.BoxID]int64{}
	for _, n := range boxes {
		f.Free[boxID(n)], f.Boxes[n-1].Shards[1].Owes, f.Boxes[0].Shards[1].Members[n-1].Owes = 0, true, true
	}
	return f
}

func allOwe() Facts {
	return edit(func(s *raftnode.ShardStatus) {
		for i := range s.Members {
			s.Members[i].Owes = true
		}
	})
}

func hasFault(list []Fault, c Code) bool {
	return slices.ContainsFunc(list, func(f Fault) bool { return f.Code == c })
}

func TestOnlyHousesCountThatWillAndCan(t *testing.T) {
	leaving, waiting := refusedBy(2), refusedBy()
	leaving.Circle.Boxes[2].Leaving = true
	waiting.Free, waiting.Boxes[0].Shards[1].Journaled = fullAt(2, 3).Free, 1
	for name, tc := range map[string]struct {
		facts Facts
		safe  Verdict
		code  Code
		says  string
	}{
		"one refuses":             {leftAt(refusedBy(3), 2), Yes, CodeRefused, "Hill Farm"},
		"two have just refused":   {refusedBy(2, 3), Yes, CodeNotice, "only when every box of the circle is updated"},
		"two have given notice":   {noticed(refusedBy(2, 3), 60), Yes, CodeNotice, "in 30 days"},
		"all have given notice":   {noticed(refusedBy(1, 2, 3), 0), No, CodeLastNotice, "30 days after their owner has read"},
		"a notice is over":        {noticed(refusedBy(2, 3), 90), Yes, CodeNotice, "as soon as another house has everything"},
		"two refused long ago":    {leftAt(refusedBy(2, 3), 1), No, CodeLastCopy, "Hill Farm and Mill Lane"},
		"all refuse":              {leftAt(refusedBy(1, 2, 3), 1), No, CodeLastNotice, "only when every box of the circle is updated"},
		"one refuses, one leaves": {leftAt(leaving, 1), No, CodeLastCopy, "Hill Farm is leaving"},
		"the last is away":        {stranded(away(refusedBy(1, 2), 3), 3), No, CodeLastCopy, "not in reach"},
		"ticked again too late":   {stranded(away(refusedBy(), 3), 1, 2, 3), No, CodeLastCopy, "not in reach"},
		"the last is gone":        {stranded(whole(2), 3), No, CodeNoCopy, "ada"},
		"one is full":             {later(fullAt(3), whole(3)), Yes, CodeNoRoom, "Hill Farm"},
		"two are full":            {fullAt(2, 3), No, CodeLastRoom, "Hill Farm and Mill Lane"},
		"all are full":            {later(fullAt(1, 2, 3), fullAt(1, 2, 3)), NotYet, CodeLastRoom, "Oak Street"},
		"a write finds no room":   {waiting, No, CodeLastRoom, "Hill Farm and Mill Lane"},
	} {
		r := Build(tc.facts)
		if told := r.ToldTo("ada", false); r.Safe != tc.safe || len(told) != 1 || told[0].Code != tc.code || !strings.Contains(told[0].What, tc.says) {
			t.Errorf("%s: safe: %s; ada reads %+v", name, r.Safe, told)
		}
		if !hasFault(r.ToldTo("ben", true), tc.code) || hasFault(r.ToldTo("eve", false), tc.code) {
			t.Errorf("%s: keepers are to be told, and nobody whom it does not concern", name)
		}
		for _, wrong := range []Code{CodeGrowing, CodeWaiting, CodeUnheard, CodeBytesMissing} {
			if hasFault(r.Faults, wrong) {
				t.Errorf("%s: %s is said", name, wrong)
			}
		}
	}
}

func TestWhoGivesUpTheLastButOneIsWarned(t *testing.T) {
	if got := Build(refusedBy(3)).IfLeft(nil); !strings.Contains(got, "ada") || Build(refusedBy()).IfLeft(nil) != "" {
		t.Errorf("before leaving: %q", got)
	}
	if b, _ := Build(noticed(refusedBy(1, 2), 0)).Brief(nil, boxID(3)); !strings.Contains(b.Lost, "only house that is willing to keep the files of ada") {
		t.Errorf("before the only willing one is said to be gone: %+v", b)
	}
	if b, _ := Build(stranded(away(refusedBy(1, 2), 3), 3)).Brief(nil, boxID(3)); len(b.Doubtful) != 1 || !strings.Contains(b.Lost, "only copy") {
		t.Errorf("before the last is said to be gone: %+v", b)
	}
}

func TestAtLevelOneTheLastCopyStaysUntilABoxIsUpdated(t *testing.T) {
	f := leftAt(refusedBy(1, 2, 3), 1)
	f.Circle.Boxes[1].Behind = true
	r := Build(f)
	if told := r.ToldTo("ada", false); len(told) != 1 || !strings.Contains(told[0].What, "the box at Mill Lane is updated") || !strings.Contains(told[0].Lost, "the last copy stays") {
		t.Errorf("ada reads %+v", told)
	}
	if line := r.Mine(nil, "ada", false); line.Egg != RedEgg || !strings.Contains(line.Text, "one house only") {
		t.Errorf("her line: %+v", line)
	}
}

// Each house lacks something else, and gets it.
func TestWhatIsUnderWayIsNotMissing(t *testing.T) {
	moved, slow := allOwe(), later(allOwe(), allOwe())
	moved.Boxes[1].Bytes++
	slow.Now = slow.Now.Add(-time.Hour + time.Minute)
	slow.Started = noon.Add(-2 * time.Hour)
	for i, f := range []Facts{allOwe(), later(moved, allOwe()), slow} {
		if r := Build(f); hasFault(r.Faults, CodeBytesMissing) || !hasFault(r.Faults, CodeGrowing) {
			t.Errorf("%d: %+v", i, r.Faults)
		}
	}
	if r := Build(later(away(allOwe(), 3), away(allOwe(), 3))); !hasFault(r.Faults, CodeBytesMissing) || hasFault(r.Faults, CodeGrowing) || r.Safe == No {
		t.Errorf("nothing comes while a house is away: %s, %+v", r.Safe, r.Faults)
	}
}
