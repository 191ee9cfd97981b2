package raftlog

import (
	"testing"

	"redhen/provision/ident"
	"redhen/raftnode/storage/vfs/vfstest"
)

// TestLog_BoundsCheckpointAndDiskUsage checks the bounds given in the package comment. Even with a
// shard that never compacts, the checkpoint size, the number of files and the bytes written stay
// within their limits.
func TestLog_BoundsCheckpointAndDiskUsage(t *testing.T) {
	for name, uncompactedEvery := range map[string]int{
		"never compacts, rarely writes": 40, "never compacts, writes a lot": 2, "all compact": 0,
	} {
		t.Run(name, func(t *testing.T) { checkUsageBounds(t, uncompactedEvery) })
	}
}

// checkUsageBounds runs a workload in which one of every uncompactedEvery writes goes to a shard
// that never compacts. If uncompactedEvery is 0, all shards compact.
func checkUsageBounds(t *testing.T, uncompactedEvery int) {
	d := vfstest.New(1)
	cfg := testConfig(d)
	cfg.SegmentBytes = 16 * pageSize
	l := mustOpen(t, cfg)
	defer l.Close()
	started := d.Stats().BytesWritten
	var peak, requested int64
	last := map[ident.ShardID]uint64{}
	for i := range 3000 {
		shard := ident.ShardID(2 + i%3)
		if uncompactedEvery > 0 && i%uncompactedEvery == 0 {
			shard = 1
		}
		last[shard]++
		before := l.maxSegmentSeq
		must(t, l.commitBatch([]Write{{Shard: shard, Entries: makeEntries(last[shard], 1, 1, 300), HardState: makeHardState(1, 1, 0)}}))
		requested += pageSize
		if shard > 1 && last[shard]%20 == 0 {
			must(t, l.Compact(shard, last[shard]-3))
		}
		var live int64
		for s := range l.allSegments() {
			live += s.liveBytes
		}
		peak = max(peak, live)
		if l.maxSegmentSeq == before {
			continue
		}
		files := int64(len(l.retainedSegments) + len(l.spareSegments) + 1)
		if limit := 4*peak/cfg.SegmentBytes + 4; files > limit {
			t.Fatalf("step %d: %d files for %d live bytes at most, want %d", i, files, peak, limit)
		}
		if l.activeSegment.endOffset > cfg.SegmentBytes/4+2*pageSize+pageSize {
			t.Fatalf("step %d: checkpoint and one batch of %d bytes", i, l.activeSegment.endOffset)
		}
	}
	files := int64(len(l.retainedSegments) + len(l.spareSegments) + 1)
	written := d.Stats().BytesWritten - started - files*cfg.SegmentBytes
	if written > requested*3/2 {
		t.Errorf("%d bytes written for %d", written, requested)
	}
	t.Logf("%d files of %d bytes for %d live; %d bytes written for %d", files, cfg.SegmentBytes, peak, written, requested)
	must(t, modelFromLog(t, l).checkMatches(l))
}

// TestLog_ReleasesDiskSpaceAfterCompaction checks that the disk space taken by a long run of
// entries is released after they are compacted.
func TestLog_ReleasesDiskSpaceAfterCompaction(t *testing.T) {
	d := vfstest.New(1)
	l := mustOpen(t, testConfig(d))
	defer l.Close()
	fill := func(shard ident.ShardID) {
		for i := range uint64(100) {
			must(t, l.commitBatch([]Write{{Shard: shard, Entries: makeEntries(1+i, 1, 1, 2500)}}))
		}
	}
	fill(1)
	peakUsed := d.UsedBytes()
	must(t, l.Compact(1, 100))
	must(t, l.rotate(logPosition{l.activeSegment.seq, l.activeSegment.endOffset}))
	if d.UsedBytes() > peakUsed/2 || d.UsedBytes() > 4*6*pageSize {
		t.Errorf("%d bytes used, %d at most", d.UsedBytes(), peakUsed)
	}
	fill(2)
	must(t, modelFromLog(t, l).checkMatches(l))
}
