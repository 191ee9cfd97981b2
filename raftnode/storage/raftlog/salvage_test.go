package raftlog

import (
	"slices"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"redhen/raftnode/storage/vfs/vfstest"
)

// countUnsalvagedEntries returns the number of entries in the model m that Salvage does not recover
// from d.
func countUnsalvagedEntries(t *testing.T, d *vfstest.Disk, m logModel) (n int) {
	t.Helper()
	got, err := Salvage(testConfig(d))
	must(t, err)
	for shard, list := range got {
		if !slices.IsSortedFunc(list, func(a, b *raftpb.Entry) int { return int(int64(a.GetIndex()) - int64(b.GetIndex())) }) {
			t.Errorf("shard %s: not in order", shard)
		}
	}
	for shard, s := range m {
		for _, e := range s.entries {
			if !slices.ContainsFunc(got[shard], func(g *raftpb.Entry) bool { return proto.Equal(g, e) }) {
				n++
			}
		}
	}
	return n
}

// TestSalvage_RecoversReadableEntries checks that Salvage recovers all entries of an intact log.
// From a damaged log it must recover the entries outside the corrupt batch.
func TestSalvage_RecoversReadableEntries(t *testing.T) {
	for seed := range seedCount(4) {
		d, w := newMultiSegmentDisk(t, seed, true)
		if n := countUnsalvagedEntries(t, d, w.ackedModel); n > 0 {
			t.Fatalf("seed %d: %d entries are missing of a log that is whole", seed, n)
		}
		lost, all := 0, 0
		for _, s := range w.ackedModel {
			all += len(s.entries)
		}
		for _, p := range neededBatchRanges(t, d) {
			c := d.Clone(1)
			must(t, c.FlipBit("state/raftlog/"+p.file, p.startOffset+batchHeaderSize+recordHeaderSize, 3))
			n := countUnsalvagedEntries(t, c, w.ackedModel)
			if lost += n; n == all {
				t.Errorf("seed %d: %+v costs everything", seed, p)
			}
		}
		if lost == 0 {
			t.Errorf("seed %d: no damage costs anything", seed)
		}
	}
	d := vfstest.New(1)
	must(t, d.MkdirAll("state/raftlog"))
	if got, err := Salvage(testConfig(d)); err != nil || len(got) > 0 {
		t.Errorf("of nothing: %v, %v", got, err)
	}
	if got, err := Salvage(testConfig(vfstest.New(2))); err != nil || len(got) > 0 {
		t.Errorf("of no directory: %v, %v", got, err)
	}
}
