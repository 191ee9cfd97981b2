package raftlog

import (
	"bytes"
	"io"
	"math"
	"os"
	"path"
	"testing"

	"redhen/raftnode/storage/vfs/vfstest"
)

// logFilesContain reports whether any file in the log's directory contains text.
func logFilesContain(t *testing.T, d *vfstest.Disk, text []byte) bool {
	t.Helper()
	dir := testConfig(d).Dir
	names, err := d.ReadDir(dir)
	must(t, err)
	for _, name := range names {
		f, err := d.OpenFile(path.Join(dir, name), os.O_RDONLY)
		must(t, err)
		all, err := io.ReadAll(io.NewSectionReader(f, 0, math.MaxInt32))
		must(t, err)
		if must(t, f.Close()); bytes.Contains(all, text) {
			return true
		}
	}
	return false
}

func TestErase_OverwritesCompactedEntries(t *testing.T) {
	d := vfstest.New(1)
	l := mustOpen(t, testConfig(d))
	stop := startLog(t, l)
	written := makeEntries(1, 40, 7, 1500) // enough to fill several segments
	for i := range written {
		must(t, submitAndWait(l, Write{Shard: 2, Entries: written[i : i+1], HardState: makeHardState(7, 1, uint64(i+1))}))
	}
	const compactIndex = 37
	must(t, l.Compact(2, compactIndex))
	if !logFilesContain(t, d, written[compactIndex-1].Data) {
		t.Fatal("compaction alone has removed the entry")
	}
	must(t, l.EraseCompactedEntries(t.Context()))
	stop()
	for i, e := range written {
		if got := logFilesContain(t, d, e.Data[:100]); got != (i >= compactIndex) {
			t.Errorf("entry %d is on the disk: %t", i+1, got)
		}
	}
	l = mustOpen(t, testConfig(d))
	defer l.Close()
	assertContentsEqual(t, readShardContents(t, l.ShardStorage(2)), shardContents{HardState: makeHardState(7, 1, 40), FirstIndex: compactIndex + 1, BaseTerm: 7, Entries: written[compactIndex:]})
}

func TestErase_SurvivesAPowerCutAnywhere(t *testing.T) {
	for seed := range seedCount(3) {
		for n, erased := 1, false; !erased; n++ {
			d := vfstest.New(seed<<32 + uint64(n))
			w, err := runWorkload(d, seed, logModel{}, false)
			must(t, err)
			w.pendingModel = w.ackedModel
			d.CutPowerAtOperation(n)
			erased = w.log.eraseSegments(t.Context(), make(chan error, 1)) == nil && !d.IsPoweredOff()
			d.CutPower()
			d.Restart()
			if _, err := runWorkload(d, seed+1, checkRecovery(t, d, w), true); err != nil {
				t.Fatalf("seed %d, cut at %d: %v", seed, n, err)
			}
		}
	}
}
