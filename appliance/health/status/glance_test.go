package status

import (
	"context"
	"testing"
	"time"

	"redhen/raftnode"
)

// Rule: who looks by itself asks other boxes only when something has happened here, is going on there, or after minutes.
func TestFriendsAreAskedWhenSomethingHappens(t *testing.T) {
	for _, tc := range []struct {
		name           string
		before, happen func([]raftnode.Status) []raftnode.Status
		after          time.Duration
		asks           bool
	}{
		{name: "nothing", after: 4 * time.Minute},
		{name: "nothing for long", after: answersHold, asks: true},
		{name: "a beat", happen: func(s []raftnode.Status) []raftnode.Status { s[0].Boxes[0].Last++; return s }},
		{name: "a write", happen: func(s []raftnode.Status) []raftnode.Status { s[0].Shards[1].Applied++; return s }, asks: true},
		{name: "a box goes", happen: func(s []raftnode.Status) []raftnode.Status { s[0].Boxes[0].Alive = false; return s }, asks: true},
		{name: "a friend misses chunks", before: func(s []raftnode.Status) []raftnode.Status { s[1].Shards[1].Owes = true; return s }, asks: true},
		{name: "a friend did not answer", before: func(s []raftnode.Status) []raftnode.Status { return s[:2] }, asks: true},
	} {
		c, next, now := &circle{statuses: whole(3).Boxes}, whole(3).Boxes, noon
		if tc.before != nil {
			c.statuses = tc.before(c.statuses)
		}
		if tc.happen != nil {
			next = tc.happen(next)
		}
		next[0].Time += tc.after.Milliseconds()
		w, err := New(Config{
			Box: boxID(1), Node: c, Now: func() time.Time { return now },
			Own: func(context.Context) (raftnode.Status, error) { return next[0], nil },
		})
		if err != nil {
			t.Fatal(err)
		}
		if _, asked, err := w.boxes(t.Context(), answersHold); !asked || err != nil {
			t.Fatalf("at first: asked %v, %v", asked, err)
		}
		now = now.Add(tc.after)
		got, asked, err := w.boxes(t.Context(), answersHold)
		if asked != tc.asks || err != nil {
			t.Errorf("%s: asked %v, %v", tc.name, asked, err)
		}
		if got[1].Time != got[0].Time {
			t.Errorf("%s: a friend's clock seems to be off by %d ms", tc.name, got[1].Time-got[0].Time)
		}
	}
}
