package raftlog

import (
	"testing"

	"redhen/raftnode/storage/vfs/vfstest"
)

// Rule: no file stays without a head, for which every start would read it whole.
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
