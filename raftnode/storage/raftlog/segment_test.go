package raftlog

import (
	"testing"

	"redhen/raftnode/storage/vfs/vfstest"
)

// Rule: no file stays without a head, for which every start would read it whole.
func TestEverySegmentHasItsTurn(t *testing.T) {
	cfg := testConfig(vfstest.New(1))
	for start := range 3 {
		l := open(t, cfg)
		for _, s := range l.spare {
			if start == 2 && s.seq == 0 {
				t.Errorf("%s was never used", s.name)
			}
		}
		stop := run(t, l)
		must(t, submit(l, Write{Shard: 1, HardState: hard(uint64(start+1), 1, 0)}))
		stop()
	}
}
