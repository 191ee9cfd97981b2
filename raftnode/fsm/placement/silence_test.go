package placement

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"redhen/provision/ident"
)

// parseAbsentBoxes is like parseBoxes, with the further options !offline, !silent and !returned.
func parseAbsentBoxes(t *testing.T, text string) (boxes []Box) {
	t.Helper()
	for f := range strings.FieldsSeq(text) {
		b := parseBoxes(t, strings.NewReplacer("!offline", "", "!silent", "", "!returned", "").Replace(f))[0]
		b.IsSilent, b.HasReturned = strings.Contains(f, "!silent"), strings.Contains(f, "!returned")
		b.IsOffline = b.IsSilent || strings.Contains(f, "!offline")
		boxes = append(boxes, b)
	}
	return boxes
}

func TestPlan_RestoresCopiesOfSilentBoxes(t *testing.T) {
	for _, tt := range []struct {
		name, boxes   string
		space         Space
		current, want string // want is "" if nothing should change
	}{
		{"an offline holder still counts", "a@1 b@2 c@3!offline d@4", Space{}, "1a* 2b* 3c*", ""},
		{"an offline box gets no replica", "a@1 b@2 c@3!offline d@4", Space{}, "1a* 2b*", "1a* 2b* 7d*"},
		{"not even as the only spare", "a@1 b@2 c@3!offline", Space{}, "1a* 2b*", ""},
		{"a silent holder stays as a learner", "a@1 b@2 c@3!silent d@4", Space{}, "1a* 2b* 3c*", "1a* 2b* 3c 8d*"},
		{"the owner's box too", "a@1!keeps=P!silent b@2 c@3 d@4", Space{}, "1a* 2b* 3c*", "1a 2b* 3c* 8d*"},
		{"it keeps its vote without a spare", "a@1 b@2 c@3!silent", Space{}, "1a* 2b* 3c*", ""},
		{"or with a spare that refuses", "a@1 b@2 c@3!silent d@4!refuses=P", Space{}, "1a* 2b* 3c*", ""},
		{"or that is too small", "a@1 b@2 c@3!silent d@4!given=5", Space{ReplicaSizeBytes: 9}, "1a* 2b* 3c*", ""},
		{"a new box in its house takes the vote", "a@1!keeps=P!silent b@2 c@3 d@4 n@1!keeps=P", Space{}, "1a* 2b* 3c*", "1a 2b* 3c* 8n*"},
		{"a spare in another holder's house does not vote", "a@1 b@2 c@3!silent n@1", Space{}, "1a* 2b* 3c*", "1a* 2b* 3c* 8n"},
		{"two silent holders do not make five voters", "a@1 b@2!silent c@3!silent d@4 e@5", Space{}, "1a* 2b* 3c 4d*", "1a* 2b 3c 4d* 9e*"},
		{"a learner takes the vote", "a@1 b@2 c@3!silent d@4", Space{DesiredReplicaCount: 4}, "1a* 2b* 3c* 4d", "1a* 2b* 3c 4d*"},
		{"a silent learner gets no vote", "a@1 b@2 c@3!silent d@4!gone", Space{}, "1a* 2b* 3c 4d*", "1a* 2b* 3c"},
		{"one house", "a@1 b@1 c@1!silent d@1", Space{}, "1a* 2b* 3c*", "1a* 2b* 3c 8d*"},
		{"two voters have no majority", "a@1 b@2!silent c@3", Space{DesiredReplicaCount: 2}, "1a* 2b*", ""},
		{"unless a leader is known", "a@1 b@2!silent c@3", Space{DesiredReplicaCount: 2, HasLeader: true}, "1a* 2b*", "1a* 2b 7c*"},
		{"the only copy has no source", "a@1!silent b@2", Space{DesiredReplicaCount: 1}, "1a*", ""},
		{"an unfinished copy is made elsewhere", "a@1 b@2 c@3!offline d@4", Space{UnfinishedBoxes: parseBoxIDs("c")}, "1a* 2b* 3c*", "1a* 2b* 3c 8d*"},
		{"a holder retires meanwhile", "a@1!leaves b@2 c@3!silent d@4 e@5", Space{}, "1a* 2b* 3c 4d*", "2b* 3c 4d* 9e*"},
		{"removal ends the replica", "a@1 b@2 c@3!gone d@4", Space{}, "1a* 2b* 3c 4d*", "1a* 2b* 4d*"},
		{"a circle merge forgot the silence", "a@1!keeps=P!offline b@2 c@3 d@4", Space{}, "1a 2b* 3c* 4d*", ""},
		{"the last copy waits for an offline box", "a@1!refuses=P b@2!silent", Space{NoticeExpiredBoxes: parseBoxIDs("a")}, "1a*", ""},

		{"the surplus stays while nothing is known", "a@1 b@2 c@3!returned d@4", Space{}, "1a* 2b* 3c 4d*", ""},
		{"the finished spare stays", "a@1 b@2 c@3!returned d@4", Space{CaughtUpBoxes: parseBoxIDs("a b d")}, "1a* 2b* 3c 4d*", "1a* 2b* 4d*"},
		{"the unfinished spare is cancelled", "a@1 b@2 c@3!returned d@4", Space{CaughtUpBoxes: parseBoxIDs("a b c")}, "1a* 2b* 3c 4d*", "1a* 2b* 3c*"},
		{"the owner's box must catch up", "a@1!keeps=P!returned b@2 c@3 d@4", Space{CaughtUpBoxes: parseBoxIDs("b c d")}, "1a 2b* 3c* 4d*", ""},
		{"and then the spare goes", "a@1!keeps=P!returned b@2 c@3 d@4", Space{CaughtUpBoxes: parseBoxIDs("a b c d")}, "1a 2b* 3c* 4d*", "1a* 2b* 3c*"},
		{"the box is offline again", "a@1 b@2 c@3!returned!offline d@4", Space{CaughtUpBoxes: parseBoxIDs("a b d")}, "1a* 2b* 3c 4d*", ""},

		{"circle shard: the vote moves", "a@1 b@2 c@3!silent d@4", Space{ID: ident.CircleShard}, "1a* 2b* 3c* 4d", "1a* 2b* 3c 4d*"},
		{"circle shard: within the house", "a@1!silent b@2 c@3 n@1", Space{ID: ident.CircleShard}, "1a* 2b* 3c* 4n", "1a 2b* 3c* 4n*"},
		{"circle shard: five voters stay five", "a@1 b@2 c@3!silent d@4 e@5", Space{ID: ident.CircleShard}, "1a* 2b* 3c* 4d* 5e*", ""},
		{"circle shard: a silent box is no fifth voter", "a@1 b@2 c@3!silent d@4 e@5", Space{ID: ident.CircleShard}, "1a* 2b* 3c 4d* 5e", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s, boxes := tt.space, parseAbsentBoxes(t, tt.boxes)
			if !strings.HasPrefix(tt.name, "circle shard") {
				s.ID = testSpaceID
			}
			s.OwnerAccountID, s.Replicas = "P", parseReplicas(t, tt.current)
			s.NextReplicaID = nextReplicaIDAfter(s.Replicas)
			got := ""
			for _, c := range Plan(boxes, []Space{s}) {
				got, s.Replicas, s.NextReplicaID = "["+formatReplicas(c.Replicas)+"]", c.Replicas, c.NextReplicaID
			}
			if want := "[" + tt.want + "]"; got != want && got+tt.want != "" || got == "[]" {
				t.Errorf("plan = %q, want %q", got, tt.want)
			}
			s.CaughtUpBoxes, s.UnfinishedBoxes, s.HasLeader = nil, nil, false
			if again := Plan(boxes, []Space{s}); len(again) > 0 {
				t.Errorf("a leader that has no status yet changes the plan to %q", formatReplicas(again[0].Replicas))
			}
		})
	}
}

func TestPlan_RepairsSpaceWithFewestCopiesFirst(t *testing.T) {
	boxes := parseAbsentBoxes(t, "a@1 b@2 c@3!silent d@4 e@5!given=120")
	space := func(id ident.ShardID, copies int, replicas string) Space {
		return Space{ID: id, OwnerAccountID: "P", DesiredReplicaCount: copies, ReplicaSizeBytes: 100, Replicas: parseReplicas(t, replicas), NextReplicaID: 9}
	}
	spaces := []Space{space(7, 4, "1a* 2b* 3c 4d*"), space(8, 3, "1a* 2b* 3c*")}
	boxes[3].OthersQuota = 120
	changes := Plan(boxes, spaces)
	if len(changes) != 1 || changes[0].Shard != 8 || formatReplicas(changes[0].Replicas) != "1a* 2b* 3c 9e*" {
		t.Errorf("plan = %+v, want the only free disk to go to the space with two copies", changes)
	}
}

// TestPlan_SilenceKeepsReplicasAndVotes lets random boxes go silent and return.
func TestPlan_SilenceKeepsReplicasAndVotes(t *testing.T) {
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 1))
		boxes := parseBoxes(t, "a@1!keeps=P b@2 c@3 d@4 e@5 f@1!keeps=P g@6")[:3+rng.IntN(5)]
		s := Space{ID: []ident.ShardID{ident.CircleShard, testSpaceID}[seed%2], OwnerAccountID: "P", DesiredReplicaCount: 1 + rng.IntN(5), NextReplicaID: 1}
		first := Plan(boxes, []Space{s})[0]
		s.Replicas, s.NextReplicaID = first.Replicas, first.NextReplicaID
		for range 20 {
			b := &boxes[rng.IntN(len(boxes))]
			b.IsSilent, b.IsOffline, b.HasReturned = !b.IsSilent, !b.IsSilent, b.IsSilent
			s.CaughtUpBoxes = nil
			for _, o := range boxes {
				if _, holds := s.replicaOnBox(o.ID); holds && !o.IsSilent && rng.IntN(4) > 0 {
					s.CaughtUpBoxes = append(s.CaughtUpBoxes, o.ID)
				}
			}
			for _, c := range Plan(boxes, []Space{s}) {
				next := Space{Replicas: c.Replicas}
				var votingHouses []ident.HouseID
				for _, o := range boxes {
					_, held := s.replicaOnBox(o.ID)
					r, holds := next.replicaOnBox(o.ID)
					if o.IsSilent && held != holds || r.Role == Voter && slices.Contains(votingHouses, o.HouseID) {
						t.Fatalf("seed %d: box %+v: %q became %q", seed, o, formatReplicas(s.Replicas), formatReplicas(c.Replicas))
					}
					if r.Role == Voter {
						votingHouses = append(votingHouses, o.HouseID)
					}
				}
				if want := strings.Count(formatReplicas(first.Replicas), "*"); len(votingHouses) < want {
					t.Fatalf("seed %d: %+v: %q became %q, want %d voters", seed, boxes, formatReplicas(s.Replicas), formatReplicas(c.Replicas), want)
				}
				s.Replicas, s.NextReplicaID = c.Replicas, c.NextReplicaID
			}
		}
	}
}

func TestRebalance_SkipsSilentAndReturnedBoxes(t *testing.T) {
	for boxes, want := range map[string]bool{"a@1 b@2": true, "a@1 b@2!silent": false, "a@1 b@2!returned": false, "a@1!silent b@2": false} {
		var spaces []Space
		for id := range ident.ShardID(4) {
			spaces = append(spaces, Space{ID: testSpaceID + id, DesiredReplicaCount: 1, Replicas: parseReplicas(t, "1a*"), NextReplicaID: 2})
		}
		if _, got := Rebalance(parseAbsentBoxes(t, boxes), spaces); got != want {
			t.Errorf("%s: moves = %v, want %v", boxes, got, want)
		}
	}
}
