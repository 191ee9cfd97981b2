package status

import (
	"context"
	"testing"
	"time"

	"redhen/raftnode"
)

// A background poller queries other boxes only if something has happened locally, another box was
// busy, or several minutes have passed.
func TestMonitor_QueriesPeersOnlyOnActivity(t *testing.T) {
	for _, tc := range []struct {
		name                string
		before, localChange func([]raftnode.Status) []raftnode.Status
		elapsed             time.Duration
		wantQuery           bool
	}{
		{name: "nothing", elapsed: 4 * time.Minute},
		{name: "nothing for long", elapsed: idleStatusMaxAge, wantQuery: true},
		{name: "a beat", localChange: func(s []raftnode.Status) []raftnode.Status { s[0].Boxes[0].LastSeen++; return s }},
		{name: "a write", localChange: func(s []raftnode.Status) []raftnode.Status { s[0].Shards[1].AppliedIndex++; return s }, wantQuery: true},
		{name: "a box goes", localChange: func(s []raftnode.Status) []raftnode.Status { s[0].Boxes[0].Online = false; return s }, wantQuery: true},
		{name: "a friend misses chunks", before: func(s []raftnode.Status) []raftnode.Status { s[1].Shards[1].HasMissingChunks = true; return s }, wantQuery: true},
		{name: "a friend did not answer", before: func(s []raftnode.Status) []raftnode.Status { return s[:2] }, wantQuery: true},
	} {
		c, next, now := &fakeNode{statuses: healthyFacts(3).BoxStatuses}, healthyFacts(3).BoxStatuses, testNoon
		if tc.before != nil {
			c.statuses = tc.before(c.statuses)
		}
		if tc.localChange != nil {
			next = tc.localChange(next)
		}
		next[0].Time += tc.elapsed.Milliseconds()
		m, err := New(Config{
			Box: boxID(1), RaftNode: c, Now: func() time.Time { return now },
			LocalStatus: func(context.Context) (raftnode.Status, error) { return next[0], nil },
		})
		if err != nil {
			t.Fatal(err)
		}
		if _, queried, err := m.boxStatuses(t.Context(), idleStatusMaxAge); !queried || err != nil {
			t.Fatalf("at first: asked %v, %v", queried, err)
		}
		now = now.Add(tc.elapsed)
		got, queried, err := m.boxStatuses(t.Context(), idleStatusMaxAge)
		if queried != tc.wantQuery || err != nil {
			t.Errorf("%s: asked %v, %v", tc.name, queried, err)
		}
		if got[1].Time != got[0].Time {
			t.Errorf("%s: a friend's clock seems to be off by %d ms", tc.name, got[1].Time-got[0].Time)
		}
	}
}
