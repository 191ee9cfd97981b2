package revocation

import (
	"slices"
	"testing"
	"time"

	"redhen/raftnode/fsm/circlestate"
)

func TestAFullListBringsNoSessionBack(t *testing.T) {
	now := time.Unix(1_790_000_000, 0)
	all := list{newEntry("ada", 1, now)}
	for i := range uint32(maxEntries + 50) {
		all = append(all, newEntry("ben", 1+i, now.Add(time.Duration(i)*time.Second)))
	}
	shared := all[:maxEntries].with(nil)
	l := shared.with(all)
	if len(l.encode()) > circlestate.MaxSealedValue || !slices.Equal(l.with(l), l) {
		t.Errorf("%d entries, or they do not come to rest", len(l))
	}
	for _, l := range []list{l, shared.with(l)} {
		if i := slices.IndexFunc(all, func(e entry) bool { return !l.ends(e) }); i >= 0 {
			t.Errorf("session %d is back", i)
		}
		if l.ends(newEntry("ada", 2, now)) || l.ends(newEntry("ben", 9999, now.Add(time.Hour))) {
			t.Error("a session ends that nobody ended")
		}
	}
}

func FuzzABadByteCostsOneEntry(f *testing.F) {
	for at := range uint8(entrySize) {
		f.Add(at, byte(1))
	}
	l := list{newEntry("ada", 1, time.Unix(5, 0)), newEntry("ben", 2, time.Unix(6, 0))}
	f.Fuzz(func(t *testing.T, at uint8, flip byte) {
		b := append(l.encode(), flip)
		b[at%entrySize] ^= flip | 1
		if got := decode(b); !slices.Equal(got, l[1:]) {
			t.Errorf("got %v", got)
		}
	})
}

// Rule: who has a cookie that was logged out cannot have all boxes write with it.
func TestALogoutCountsOnce(t *testing.T) {
	b := Open(Config{})
	b.End(t.Context(), "ada", 1, time.Unix(5, 0))
	first := b.list()
	if b.End(t.Context(), "ada", 1, time.Unix(6, 0)); len(first) != 1 || !slices.Equal(b.list(), first) {
		t.Errorf("got %v, then %v", first, b.list())
	}
}
