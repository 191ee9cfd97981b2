package snapshot

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
	"redhen/provision/wire"
)

func wireRecords(records ...record) []byte {
	var b bytes.Buffer
	for _, r := range records {
		wire.Write(&b, r)
	}
	return b.Bytes()
}

func compress(records []byte) []byte {
	var s spool
	s.buffer.Write(records)
	s.finish()
	return s.frame
}

// applyUntrusted restores and exports a delta whose records follow a link to a directory outside.
// It checks that this directory is unchanged, and returns the error of the restore.
func applyUntrusted(t *testing.T, records []byte, isCompressed bool) error {
	store := newStore()
	standby, outside := newBox(t, store), newBox(t, store)
	outside.write("dir/key", 0, []byte("the box's key"))
	want := outside.describe()
	if !isCompressed {
		records = compress(append(wireRecords(
			record{Op: opHeader, Header: header{ID: 1}},
			record{Op: opSymlink, Path: []byte("out"), Data: []byte(outside.path("dir"))},
			record{Op: opSymlink, Path: []byte("key"), Data: []byte(outside.path("dir/key"))},
			record{Op: opFile, Slot: 1, Size: 5000},
		), records...))
	}
	store.objects[deltaName(1)] = storedObject{body: records, meta: wire.MustMarshal(metadata{ID: 1})}
	// An archive may spell out gigabytes of holes.
	WriteTar(t.Context(), store, 1, standby.dir.SpoolDir, &limitedWriter{1 << 20})
	err := standby.CatchUp(t.Context())
	outside.wantContent(want)
	filepath.WalkDir(standby.dir.Path, func(path string, d os.DirEntry, _ error) error {
		if d != nil && d.IsDir() {
			os.Chmod(path, 0o700) // lets a user other than root remove it
		}
		return nil
	})
	return err
}

type limitedWriter struct{ room int }

func (w *limitedWriter) Write(b []byte) (int, error) {
	if w.room -= len(b); w.room < 0 {
		return 0, io.ErrShortWrite
	}
	return len(b), nil
}

func TestCatchUp_RejectsHostileDeltas(t *testing.T) {
	page, end := randomBytes(pageSize), record{Op: opEnd}
	for name, r := range map[string]record{
		"parent directory":          {Op: opMkdir, Path: []byte("../escaped")},
		"absolute path":             {Op: opMkdir, Path: []byte("/escaped")},
		"creation through a link":   {Op: opLink, Slot: 1, Path: []byte("out/new")},
		"removal through a link":    {Op: opRemove, Path: []byte("out/key")},
		"attributes through a link": {Op: opAttributes, Path: []byte("out/key")},
		"a link as a file":          {Op: opFile, Slot: 2, Path: []byte("key")},
		"a slot twice":              {Op: opFile, Slot: 1},
		"too few pages":             {Op: opPages, Slot: 1, Written: 3, Data: page},
		"negative block":            {Op: opPages, Slot: 1, Block: -1, Written: 1, Data: page},
		"unknown operation":         {Op: 99},
		"second header":             {Op: opHeader, Header: header{ID: 1}},
		"records after the end":     end,
	} {
		if err := applyUntrusted(t, wireRecords(r, end), false); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: %v", name, err)
		}
	}
	wantError(t, "no end", applyUntrusted(t, nil, false), ErrDamaged)
	testkit.Must(t, applyUntrusted(t, wireRecords(record{Op: opAttributes, Path: []byte("key")}, end), false))
}

// randomRecords returns records that are valid, but need not fit together.
func randomRecords(rng *rand.Rand) []byte {
	var records []record
	for range rng.IntN(5) {
		r := record{Op: opFile + operation(rng.IntN(7)), Slot: rng.IntN(3), Size: rng.Int64N(2 * blockSize)}
		r.Path = []byte([]string{"a", "a", "b", "a/b", "out", "key", "out/key"}[rng.IntN(7)])
		if r.Op == opPages {
			r.Written, r.Zeroed, r.Data = 1<<rng.IntN(3), rng.Uint64()&^7, bytes.Repeat([]byte{1}, pageSize)
		} else if r.Op == opSymlink {
			r.Data = []byte("out")
		}
		records = append(records, r)
	}
	return wireRecords(append(records, record{Op: opEnd})...)
}

func FuzzDelta(f *testing.F) {
	seeds := uint64(4)
	if testtier.Night {
		seeds = 500
	}
	for seed := range seeds {
		f.Add(randomRecords(rand.New(rand.NewPCG(seed, 2))), false)
	}
	f.Add(compress(wireRecords(record{Op: opHeader, Header: header{ID: 1}}, record{Op: opEnd})), true)
	f.Fuzz(func(t *testing.T, records []byte, isCompressed bool) { applyUntrusted(t, records, isCompressed) })
}
