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

func onDisk(t *testing.T, d *vfstest.Disk, text []byte) bool {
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
	l := open(t, testConfig(d))
	stop := run(t, l)
	written := entries(1, 40, 7, 1500) // several segments
	for i := range written {
		must(t, submit(l, Write{Shard: 2, Entries: written[i : i+1], HardState: hard(7, 1, uint64(i+1))}))
	}
	const cut = 37
	must(t, l.Compact(2, cut))
	if !onDisk(t, d, written[cut-1].Data) {
		t.Fatal("compaction alone has removed the entry")
	}
	must(t, l.Erase(t.Context()))
	stop()
	for i, e := range written {
		if got := onDisk(t, d, e.Data[:100]); got != (i >= cut) {
			t.Errorf("entry %d is on the disk: %t", i+1, got)
		}
	}
	l = open(t, testConfig(d))
	defer l.Close()
	diff(t, read(t, l.Shard(2)), content{Hard: hard(7, 1, 40), First: cut + 1, Base: 7, Entries: written[cut:]})
}

func TestErase_SurvivesAPowerCutAnywhere(t *testing.T) {
	for seed := range seeds(3) {
		for n, erased := 1, false; !erased; n++ {
			d := vfstest.New(seed<<32 + uint64(n))
			w, err := life(d, seed, model{}, false)
			must(t, err)
			w.next = w.want
			d.CutAt(n)
			erased = w.log.erase(t.Context(), make(chan error, 1)) == nil && !d.Off()
			d.Cut()
			d.Restart()
			if _, err := life(d, seed+1, recovered(t, d, w), true); err != nil {
				t.Fatalf("seed %d, cut at %d: %v", seed, n, err)
			}
		}
	}
}
