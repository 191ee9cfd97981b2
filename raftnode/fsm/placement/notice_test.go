package placement

import (
	"strings"
	"testing"

	"redhen/provision/ident"
)

func boxIDs(names string) (list []ident.BoxID) {
	for name := range strings.FieldsSeq(names) {
		list = append(list, ident.BoxID(name))
	}
	return list
}

func TestARefusedCopyGoesOnlyWithNoticeOrWhenTwoHaveAll(t *testing.T) {
	const no, same, ends = "!refuses=P", "", "ends"
	for _, tt := range []struct {
		name, boxes            string
		copies                 int
		now, whole, over, want string
	}{
		{"two willing have all", "a@1 b@2 c@3" + no, 0, "1a* 2b* 3c*", "a b c", "", "1a* 2b*"},
		{"one of them lacks something", "a@1 b@2 c@3" + no, 0, "1a* 2b* 3c*", "a c", "", same},
		{"both stand in one house", "a@1 b@1 c@3" + no, 0, "1a* 2b 3c*", "a b c", "", same},
		{"two refuse", "a@1 b@2" + no + " c@3" + no, 0, "1a* 2b* 3c*", "a b c", "", same},
		{"another house fetches meanwhile", "a@1 b@2" + no + " d@4", 0, "1a* 2b*", "a b", "", "1a* 2b* 7d*"},
		{"one copy is wanted, and has moved", "a@1 b@2" + no, 1, "1a* 2b*", "a b", "", "1a*"},
		{"one notice is over", "a@1 b@2" + no + " c@3" + no, 0, "1a* 2b* 3c*", "a b c", "b", "1a* 3c*"},
		{"over, and the willing one is silent", "a@1 b@2" + no, 0, "1a* 2b*", "b", "b", same},
		{"over, and a house has just become willing", "a@1 b@2" + no, 0, "2b*", "b", "b", "2b* 7a*"},
		{"over at one of the last two", "a@1" + no + " b@2" + no, 0, "1a* 2b*", "a b", "a", "2b*"},
		{"over at the last two", "a@1" + no + " b@2" + no, 0, "1a* 2b*", "", "a b", ends},
		{"over, and the willing one is leaving", "a@1!leaves b@2" + no, 0, "1a* 2b*", "a b", "b", "2b*"},
		{"ticked again", "a@1", 0, "1a*", "a", "a", same},
	} {
		now := parseReplicas(t, tt.now)
		s := Space{ID: anySpace, Owner: "P", Copies: tt.copies, Replicas: now, Next: nextOf(now), Whole: boxIDs(tt.whole), Released: boxIDs(tt.over)}
		got := same
		for _, c := range Plan(parseBoxes(t, tt.boxes), []Space{s}) {
			if got = format(c.Replicas); len(c.Replicas) == 0 {
				got = ends
			}
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
