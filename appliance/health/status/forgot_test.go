package status

import (
	"slices"
	"testing"
	"time"

	"redhen/raftnode"
)

func TestCopiesThatDifferDoNotCountAsThoseTheyWere(t *testing.T) {
	for code, tc := range map[Code]struct {
		card card
		want Verdict
	}{
		CodeCardBehind: {card{Forgot: true, Behind: true}, NotYet},
		CodeDiffers:    {card{Parted: true, Branch: true}, NotYet},
		CodeCardForgot: {card{Forgot: true}, Yes},
		CodeCardLost:   {card{Forgot: true, Nowhere: true}, Yes},
		CodeDiffered:   {card{Parted: true}, Yes},
	} {
		f := whole(2)
		f.Boxes[1].Shards = []raftnode.ShardStatus{{Shard: ada, Card: tc.card}}
		r := Build(later(f, whole(2)))
		if r.Safe != tc.want || !slices.ContainsFunc(r.Faults, func(f Fault) bool { return f.Code == code }) {
			t.Errorf("%s: %s, %+v", code, r.Safe, r.Faults)
		}
	}
}

func estranged() Facts {
	f := away(whole(2), 2)
	f.Links[0].Ignored = 3 * time.Minute
	return f
}

func TestAHouseThatDoesNotKnowThisOneKeepsNothingSafe(t *testing.T) {
	if r := Build(later(estranged(), whole(2))); r.Safe == Yes {
		t.Errorf("safe: %s", r.Safe)
	}
}
