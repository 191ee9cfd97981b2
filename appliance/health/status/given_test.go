package status

import (
	"strings"
	"testing"

	"redhen/raftnode/fsm/placement"
	"redhen/raftnode/maintenance/quota"
)

func TestCopiesThatLackForRoomNameWhoCanHelp(t *testing.T) {
	unplaced := func(n int, byWord bool) Facts {
		f := leftAt(refusedBy(), n)
		for i := n + 1; i <= 3; i++ {
			f.Lacks = append(f.Lacks, placement.Lack{Shard: ada, Box: boxID(i), ByWord: byWord})
		}
		return f
	}
	bound := fullAt(3)
	bound.Free, bound.Boxes[2].Shards[1].Bound = nil, quota.Given
	for name, tc := range map[string]struct {
		facts   Facts
		safe    Verdict
		code    Code
		who, do string
	}{
		"a third disk is too small": {unplaced(2, false), Yes, CodeNoRoom, "Cleo", "larger disk"},
		"nobody else gives enough":  {unplaced(1, true), No, CodeLastRoom, "Ben and Cleo", "My box"},
		"a copy met its bound":      {later(bound, whole(3)), Yes, CodeNoRoom, "Cleo", "My box"},
	} {
		r := Build(tc.facts)
		told := r.ToldTo("ada", false)
		if r.Safe != tc.safe || r.Settled() || !strings.Contains(r.Sentence, tc.who+" can help") || hasFault(r.Faults, CodeGrowing) {
			t.Errorf("%s: safe: %s, %q, %+v", name, r.Safe, r.Sentence, r.Faults)
		}
		if len(told) != 1 || told[0].Code != tc.code || !strings.Contains(told[0].Help, tc.who) || !strings.Contains(told[0].Do, tc.do) {
			t.Errorf("%s: ada reads %+v", name, told)
		}
	}
}
