package watermark

import (
	"slices"
	"testing"

	"redhen/raftnode/fsm/entry"
)

func TestTracker_RemembersPeerWatermarksAcrossRuns(t *testing.T) {
	first := Watermark{Shard: 7, ReplicaID: 2, Position: entry.Position{Term: 3, Index: 50}}
	later := Watermark{Shard: 7, ReplicaID: 2, Position: entry.Position{Term: 4, Index: 51}}
	other := Watermark{Shard: 7, ReplicaID: 5, Position: entry.Position{Term: 1, Index: 1}}
	for name, tt := range map[string]struct {
		next                Watermark   // the commit position that the peer reports after its first restart
		secondRun, thirdRun []Watermark // the positions sent back to the peer after its first and its second restart
	}{
		"less":           {Watermark{Shard: 7, ReplicaID: 2, Position: entry.Position{Term: 3, Index: 40}}, []Watermark{first}, []Watermark{first}},
		"more":           {later, nil, []Watermark{later}},
		"another number": {other, nil, []Watermark{other}},
		"given up":       {Watermark{Shard: 7}, nil, nil},
	} {
		tracker := New(9)
		tracker.storePeerWatermark("box", 1, first)
		tracker.storePeerWatermark("box", 2, tt.next)
		if secondRun, thirdRun := tracker.watermarksFromEarlierRuns("box", 2), tracker.watermarksFromEarlierRuns("box", 3); !slices.Equal(secondRun, tt.secondRun) || !slices.Equal(thirdRun, tt.thirdRun) {
			t.Errorf("%s: got %v, then %v", name, secondRun, thirdRun)
		}
	}
}
