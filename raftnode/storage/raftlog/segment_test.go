package raftlog

import (
	"testing"

	"redhen/raftnode/storage/vfs/vfstest"
)

// TestLog_UsesEverySegmentFile checks that every segment file is eventually used. A file that is
// never used has no batch header, so every Open would read it in full.
func TestLog_UsesEverySegmentFile(t *testing.T) {
	cfg := testConfig(vfstest.New(1))
	for start := range 3 {
		l := mustOpen(t, cfg)
		for _, s := range l.spareSegments {
			if start == 2 && s.seq == 0 {
				t.Errorf("%s was never used", s.name)
			}
		}
		stop := startLog(t, l)
		must(t, submitAndWait(l, Write{Shard: 1, HardState: makeHardState(uint64(start+1), 1, 0)}))
		stop()
	}
}
