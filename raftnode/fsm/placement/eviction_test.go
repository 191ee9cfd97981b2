package placement

import (
	"strings"
	"testing"

	"redhen/provision/ident"
)

func parseBoxIDs(names string) (list []ident.BoxID) {
	for name := range strings.FieldsSeq(names) {
		list = append(list, ident.BoxID(name))
	}
	return list
}

func TestPlan_EvictsOnlyAfterNoticeOrWithTwoCompleteHouses(t *testing.T) {
	const refusing, unchanged, removed = "!refuses=P", "", "ends"
	for _, tt := range []struct {
		name, boxes                            string
		copies                                 int
		current, complete, noticeExpired, want string
	}{
		{"two willing have all", "a@1 b@2 c@3" + refusing, 0, "1a* 2b* 3c*", "a b c", "", "1a* 2b*"},
		{"one of them lacks something", "a@1 b@2 c@3" + refusing, 0, "1a* 2b* 3c*", "a c", "", unchanged},
		{"both stand in one house", "a@1 b@1 c@3" + refusing, 0, "1a* 2b 3c*", "a b c", "", unchanged},
		{"two refuse", "a@1 b@2" + refusing + " c@3" + refusing, 0, "1a* 2b* 3c*", "a b c", "", unchanged},
		{"another house fetches meanwhile", "a@1 b@2" + refusing + " d@4", 0, "1a* 2b*", "a b", "", "1a* 2b* 7d*"},
		{"one copy is wanted, and has moved", "a@1 b@2" + refusing, 1, "1a* 2b*", "a b", "", "1a*"},
		{"one notice is over", "a@1 b@2" + refusing + " c@3" + refusing, 0, "1a* 2b* 3c*", "a b c", "b", "1a* 3c*"},
		{"over, and the willing one is silent", "a@1 b@2" + refusing, 0, "1a* 2b*", "b", "b", unchanged},
		{"over, and a house has just become willing", "a@1 b@2" + refusing, 0, "2b*", "b", "b", "2b* 7a*"},
		{"over at one of the last two", "a@1" + refusing + " b@2" + refusing, 0, "1a* 2b*", "a b", "a", "2b*"},
		{"over at the last two", "a@1" + refusing + " b@2" + refusing, 0, "1a* 2b*", "", "a b", removed},
		{"over, and the willing one is leaving", "a@1!leaves b@2" + refusing, 0, "1a* 2b*", "a b", "b", "2b*"},
		{"ticked again", "a@1", 0, "1a*", "a", "a", unchanged},
	} {
		current := parseReplicas(t, tt.current)
		s := Space{ID: testSpaceID, OwnerAccountID: "P", DesiredReplicaCount: tt.copies, Replicas: current, NextReplicaID: nextReplicaIDAfter(current), BoxesWithCompleteCopy: parseBoxIDs(tt.complete), NoticeExpiredBoxes: parseBoxIDs(tt.noticeExpired)}
		got := unchanged
		for _, c := range Plan(parseBoxes(t, tt.boxes), []Space{s}) {
			if got = formatReplicas(c.Replicas); len(c.Replicas) == 0 {
				got = removed
			}
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
