package watermark

import (
	"slices"
	"testing"

	"redhen/raftnode/fsm/entry"
)

func TestWhatAFriendRemembersOfAReplica(t *testing.T) {
	first := Count{Shard: 7, Replica: 2, At: entry.Position{Term: 3, Index: 50}}
	later := Count{Shard: 7, Replica: 2, At: entry.Position{Term: 4, Index: 51}}
	other := Count{Shard: 7, Replica: 5, At: entry.Position{Term: 1, Index: 1}}
	for name, tt := range map[string]struct {
		next      Count   // told in its second run
		now, then []Count // told back in that run, and in the third
	}{
		"less":           {Count{Shard: 7, Replica: 2, At: entry.Position{Term: 3, Index: 40}}, []Count{first}, []Count{first}},
		"more":           {later, nil, []Count{later}},
		"another number": {other, nil, []Count{other}},
		"given up":       {Count{Shard: 7}, nil, nil},
	} {
		friend := New(9)
		friend.keep("box", 1, first)
		friend.keep("box", 2, tt.next)
		if now, then := friend.toldBefore("box", 2), friend.toldBefore("box", 3); !slices.Equal(now, tt.now) || !slices.Equal(then, tt.then) {
			t.Errorf("%s: got %v, then %v", name, now, then)
		}
	}
}
