package raftnode_test

import (
	"testing"
	"time"
)

func TestSpace_ReachesLevel4OnlyWithWholeCircle(t *testing.T) {
	withSpaceFixture(t, "a b c", 2, func(f spaceFixture) {
		wantLevel := func(level uint64) {
			t.Helper()
			for _, box := range []string{"a", "b", "c"} { // c has no replica
				waitUntil(f.T, f.ctx, "the level at "+box, func() bool { return f.levelAt(box) == level })
			}
		}
		f.must(f.circle.RaiseFormatLevel(f.ctx, 3))
		f.must(f.circle.Box("a").AnnounceSupportedFormatLevel(f.ctx, 4))
		f.must(f.circle.Box("b").AnnounceSupportedFormatLevel(f.ctx, 4))
		f.put("a", "/before", "1")
		time.Sleep(10 * time.Second)
		wantLevel(2)

		f.must(f.circle.RaiseFormatLevel(f.ctx, 4))
		wantLevel(4) // no user has written
		f.put("c", "/after", "2")
		f.healAndSync()
		f.checkContents("b", "1", "2")
	})
}
