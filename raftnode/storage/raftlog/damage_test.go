package raftlog

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"

	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/raftnode/storage/vfs/vfstest"
)

// TestLog_SurvivesKillAtEveryOperation kills the process at every disk operation, without cutting
// the power. The next process may read data that was never synced. The state that it recovers must
// survive any later power cut.
func TestLog_SurvivesKillAtEveryOperation(t *testing.T) {
	for seed := range seedCount(1) {
		total := countDiskOperations(t, seed)
		for n := 1; n <= total; n += faultStride() {
			t.Run(fmt.Sprintf("%d/%d", seed, n), func(t *testing.T) {
				d := vfstest.New(seed<<32 + uint64(n))
				d.CutPowerAtOperation(n)
				w, err := runWorkload(d, seed, logModel{}, true)
				if err != nil && !errors.Is(err, vfstest.ErrPowerCut) {
					t.Fatal(err)
				}
				d.ResumeAfterKill()
				want := checkRecovery(t, d, w)
				d.Restart()
				checkRecovery(t, d, &randomWorkload{ackedModel: want, pendingModel: want})
			})
		}
	}
}

// TestOpen_SurvivesPowerCutAfterIOError makes each disk operation fail in turn, and then cuts the
// power at each of the first operations of the following recovery. Recovery must not overwrite data
// that it may still need.
func TestOpen_SurvivesPowerCutAfterIOError(t *testing.T) {
	for seed := range seedCount(1) {
		total := countDiskOperations(t, seed)
		for n := 1; n <= total; n += faultStride() {
			for cut := 1; cut <= 4; cut++ {
				d := vfstest.New(seed<<32 + uint64(n))
				d.FailAtOperation(n, os.ErrInvalid)
				w, err := runWorkload(d, seed, logModel{}, true)
				if err == nil {
					break // the log did not depend on the failed operation
				}
				d.CutPowerAtOperation(cut)
				if l, err := Open(testConfig(d)); err == nil {
					l.Close()
				}
				d.Restart()
				checkRecovery(t, d, w)
			}
		}
	}
}

// batchRange is the byte range of one batch in a segment file. Corruption in the range must be
// reported as ErrDamaged, unless isTail is set.
type batchRange struct {
	file                   string
	segmentSeq             uint64
	startOffset, endOffset int64
	isTail                 bool // the last batch, which no header records as synced
}

// neededBatchRanges returns the byte ranges of all batches that the log on d needs for recovery.
func neededBatchRanges(t *testing.T, d *vfstest.Disk) []batchRange {
	t.Helper()
	l, err := Open(testConfig(d.Clone(1)))
	must(t, err)
	must(t, l.Close())
	probe := &Log{cfg: testConfig(d), shards: map[ident.ShardID]*Storage{}}
	must(t, probe.openSegmentFiles())
	newest, err := probe.findNewestSegment()
	must(t, err)
	must(t, probe.replay(newest))
	var ranges []batchRange
	for _, s := range append(slices.Clone(probe.retainedSegments), newest.segment) {
		sc, err := probe.scanSegment(s)
		must(t, err)
		for i, b := range sc.batches {
			if b.isContiguous && b.offset < s.endOffset {
				ranges = append(ranges, batchRange{s.name, s.seq, b.offset, b.offset + batchHeaderSize + b.payloadSize, s == newest.segment && i == len(newest.batches)-1})
			}
		}
	}
	return ranges
}

// newMultiSegmentDisk returns a disk that holds an intact log with several needed segments, and the
// workload with the log's expected state. If clean is false, the log has no sync marker, so no
// header records the last batch as synced.
func newMultiSegmentDisk(t *testing.T, seed uint64, clean bool) (*vfstest.Disk, *randomWorkload) {
	t.Helper()
	d := vfstest.New(seed)
	w, err := runWorkload(d, seed, logModel{}, true)
	must(t, err)
	for range 100 {
		must(t, w.commitRandomBatch())
		if l := w.log; len(l.retainedSegments) > 0 && l.activeSegment.endOffset > 3*pageSize {
			break
		}
	}
	w.pendingModel = w.ackedModel
	if clean {
		must(t, w.log.writeSyncMarker())
	}
	must(t, w.log.Close())
	return d, w
}

// TestOpen_DetectsBitFlipsInNeededBatches flips bits throughout the batches that the log needs.
// Open must report each flip as damage, except in the very last batch. A log that Open accepts must
// contain everything that was acknowledged before that batch.
func TestOpen_DetectsBitFlipsInNeededBatches(t *testing.T) {
	testtier.LongOnly(t)
	for _, clean := range []bool{true, false} {
		d, w := newMultiSegmentDisk(t, 3, clean)
		for _, p := range neededBatchRanges(t, d) {
			step := 1 + (p.endOffset-p.startOffset)/40
			for off := p.startOffset; off < p.endOffset; off++ {
				if off-p.startOffset > batchHeaderSize+recordHeaderSize && (off-p.startOffset)%step != 0 {
					continue
				}
				c := d.Clone(uint64(off))
				must(t, c.FlipBit("state/raftlog/"+p.file, off, uint(off)%8))
				l, err := Open(testConfig(c))
				switch {
				case p.isTail && err != nil:
					t.Errorf("%v: byte %d of the torn tail: %v", clean, off, err)
				case p.isTail && clean:
					must(t, w.ackedModel.checkMatches(l))
				case !p.isTail && !errors.Is(err, ErrDamaged):
					t.Errorf("%+v: byte %d: %v, want damage", p, off, err)
				}
				if l != nil {
					l.Close()
				}
			}
		}
	}
}

// TestOpen_IgnoresBitFlipsInUnusedSpace flips bits outside the batches that the log needs. Open
// must succeed and recover the same state.
func TestOpen_IgnoresBitFlipsInUnusedSpace(t *testing.T) {
	d, w := newMultiSegmentDisk(t, 3, false)
	ranges := neededBatchRanges(t, d)
	names, err := d.ReadDir("state/raftlog")
	must(t, err)
	for _, name := range names {
		for off := int64(0); off < 6*pageSize; off += int64(97 * faultStride()) {
			if slices.ContainsFunc(ranges, func(p batchRange) bool { return p.file == name && p.startOffset <= off && off < p.endOffset }) {
				continue
			}
			c := d.Clone(1)
			if c.FlipBit("state/raftlog/"+name, off, 3) != nil {
				continue
			}
			l, err := Open(testConfig(c))
			if err != nil {
				t.Fatalf("%s byte %d: %v", name, off, err)
			}
			must(t, w.ackedModel.checkMatches(l))
			must(t, l.Close())
		}
	}
}

// TestOpen_DetectsMissingOrZeroedSegment removes each needed segment file, or zeroes its first or
// second page, and checks that Open reports the damage.
func TestOpen_DetectsMissingOrZeroedSegment(t *testing.T) {
	d, w := newMultiSegmentDisk(t, 3, true)
	newest := w.log.maxSegmentSeq // removing the newest segment cannot be detected, because no other segment refers to it
	seen := map[string]bool{}
	for _, p := range neededBatchRanges(t, d) {
		if seen[p.file] {
			continue
		}
		seen[p.file] = true
		for what, corrupt := range map[string]func(*vfstest.Disk, string) error{
			"removed": func(c *vfstest.Disk, name string) error { return c.Remove(name) },
			"zeros": func(c *vfstest.Disk, name string) error {
				return c.CorruptFile(name, func(b []byte) { clear(b[:pageSize]) })
			},
			"zero pages": func(c *vfstest.Disk, name string) error {
				return c.CorruptFile(name, func(b []byte) { clear(b[pageSize : 2*pageSize]) })
			},
		} {
			c := d.Clone(1)
			must(t, corrupt(c, "state/raftlog/"+p.file))
			_, err := Open(testConfig(c))
			if !errors.Is(err, ErrDamaged) && !(what == "removed" && p.segmentSeq == newest) {
				t.Errorf("%s %s: %v", p.file, what, err)
			}
		}
	}
	if len(seen) < 2 {
		t.Errorf("only %d segments were needed", len(seen))
	}
}

// TestOpen_ReportsOnlyAffectedShards checks that corruption in an older segment is not attributed
// to shards that have no entries there.
func TestOpen_ReportsOnlyAffectedShards(t *testing.T) {
	d := vfstest.New(1)
	l := mustOpen(t, testConfig(d))
	for i := range uint64(12) { // shard 1 fills the first segments and is never compacted
		must(t, l.commitBatch([]Write{{Shard: 1, Entries: makeEntries(1+i, 1, 1, 3500), HardState: makeHardState(1, 1, 0)}}))
	}
	file, end := l.retainedSegments[0].name, l.retainedSegments[0].endOffset
	must(t, l.commitBatch([]Write{{Shard: 2, Entries: makeEntries(1, 3, 1, 9), HardState: makeHardState(1, 1, 0)}}))
	must(t, l.rotate(logPosition{l.activeSegment.seq, l.activeSegment.endOffset}))
	must(t, l.Close())
	must(t, d.FlipBit("state/raftlog/"+file, end-pageSize+100, 1))
	_, err := Open(testConfig(d))
	damaged, ok := errors.AsType[*DamagedError](err)
	if !ok || damaged.SegmentFileName != file || !slices.Equal(damaged.Shards, []ident.ShardID{1}) {
		t.Errorf("%v: %+v", err, damaged)
	}
}

// TestOpen_CorruptCheckpointAffectsAllShards checks that a corrupt checkpoint in the newest segment
// is reported as damage that may affect any shard. It must not be mistaken for a log that simply
// ends earlier.
func TestOpen_CorruptCheckpointAffectsAllShards(t *testing.T) {
	d, w := newMultiSegmentDisk(t, 3, false)
	must(t, d.FlipBit("state/raftlog/"+neededBatchRanges(t, d)[len(neededBatchRanges(t, d))-1].file, 70, 1))
	_, err := Open(testConfig(d))
	damaged, ok := errors.AsType[*DamagedError](err)
	if !ok || damaged.Shards != nil {
		t.Errorf("%v: %+v, shards are %v", err, damaged, w.ackedModel)
	}
}

// TestStorage_DetectsCorruptionAfterOpen checks that an entry is verified each time it is read from
// a file.
func TestStorage_DetectsCorruptionAfterOpen(t *testing.T) {
	d := vfstest.New(1)
	l := mustOpen(t, testConfig(d))
	defer l.Close()
	for i := range uint64(4) {
		must(t, l.commitBatch([]Write{{Shard: 1, Entries: makeEntries(1+i, 1, 1, 400)}}))
	}
	at := l.shards[1].entrySlots[0]
	if at.cachedEntry != nil {
		t.Fatal("still in memory")
	}
	must(t, d.FlipBit("state/raftlog/"+at.segment.name, int64(at.offset)+50, 0))
	_, err := l.ShardStorage(1).Entries(1, 2, 0)
	if damaged, ok := errors.AsType[*DamagedError](err); !ok || damaged.Shards[0] != 1 {
		t.Errorf("read a rotten entry: %v", err)
	}
}
