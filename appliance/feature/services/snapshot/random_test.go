package snapshot

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
	"redhen/provision/wire"
)

// change makes random changes among a few names. Many of them fail, which is harmless.
func (b *box) change(rng *rand.Rand, count int) {
	path := func() string {
		return b.path([]string{"a", "b", "c", "d", "d/a", "d/b", "d/d", "d/d/a", "d-", "a/a"}[rng.IntN(10)])
	}
	for range count {
		size := []int{0, 1, pageSize, 3 * pageSize, blockSize - pageSize, blockSize}[rng.IntN(6)] + rng.IntN(2)*rng.IntN(5000)
		switch rng.IntN(13) {
		case 0, 1, 2:
			writeAt(path(), int64(size), randomBytes(rng.IntN(3*pageSize)))
		case 3:
			writeAt(path(), int64(size), make([]byte, rng.IntN(3*pageSize)))
		case 4:
			os.Truncate(path(), int64(size))
		case 5, 6:
			os.Rename(path(), path())
		case 7:
			if from := path(); !isSymlink(from) {
				os.Link(from, path())
			}
		case 8:
			os.Symlink([]string{"a", "d", "missing"}[rng.IntN(3)], path())
		case 9:
			os.Mkdir(path(), 0o755)
		case 10:
			os.RemoveAll(path())
		case 11:
			os.Chmod(path(), 0o700|os.FileMode(rng.IntN(0o100)))
		case 12:
			os.Chtimes(path(), time.Time{}, time.Unix(1e9, 0))
		}
	}
}

func isSymlink(path string) bool {
	_, err := os.Readlink(path)
	return err == nil
}

// forceBase stores a copy even though no base is due.
func (b *box) forceBase() {
	b.t.Helper()
	s := b.saver
	if last := testkit.Value(newestObject(b.t.Context(), b.objects, copyPrefix, latest)); last.seq == s.head.seq {
		return
	}
	c := &liveCopy{object: object{prefix: copyPrefix, seq: s.head.seq, metadata: metadata{ID: newID()}}}
	testkit.Must(b.t, b.storeCopy(b.t.Context(), b.objects, c, s.index))
	s.copy = c
}

// TestReplica_FollowsRandomChanges moves a program between two boxes. It changes files between the
// rounds of a snapshot and during copies, and uploads fail with known and unknown outcomes.
func TestReplica_FollowsRandomChanges(t *testing.T) {
	seeds, steps := uint64(1), 8
	if testtier.Night {
		seeds, steps = 40, 40
	} else if testtier.Long {
		seeds, steps = 2, 30
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			followRandomChanges(t, rand.New(rand.NewPCG(seed, 1)), steps)
		})
	}
}

func followRandomChanges(t *testing.T, rng *rand.Rand, steps int) {
	store := newStore()
	holder, standby := newBox(t, store).start(), newBox(t, store)
	contents := map[uint64]map[string]string{}
	for step := range steps {
		holder.change(rng, 12)
		holder.onFreeze = func() { holder.change(rng, 3) }
		holder.onThaw = nil
		if rng.IntN(3) == 0 { // a large file causes several rounds
			holder.write("large", 0, wire.MustMarshal(step))
			testkit.Must(t, os.Truncate(holder.path("large"), 1<<32))
			thaws := holder.thaws
			holder.onThaw = func() {
				if holder.thaws == thaws+1 {
					holder.change(rng, 6)
				}
			}
		}
		if rng.IntN(4) == 0 {
			store.onWrite = func(string) (bool, error) { return rng.IntN(2) == 0, errors.New("no majority") }
			holder.trySave()
			store.onWrite, holder.onThaw = nil, nil
			if holder.change(rng, 3); rng.IntN(2) == 0 {
				holder.restart().start()
			}
		}
		seq := holder.save().Seq
		contents[seq] = holder.describe()
		standby.catchUp().wantContent(contents[seq])
		holder.onFreeze, holder.onThaw = nil, nil
		switch rng.IntN(6) {
		case 0:
			holder.change(rng, 5)
			holder, standby = standby.start(), holder
			holder.label.Architecture = fmt.Sprint(step) // forces a snapshot
			if want := standby.describe(); !maps.Equal(want, contents[seq]) {
				contents[minAsideSeq|standby.state.Run%minAsideSeq] = want
			}
		case 1:
			testkit.Value(holder.Save(t.Context(), store, nil, holder.label))
			holder, standby = standby.start(), holder.restart()
		case 2, 3:
			holder.change(rng, 8)
			holder.forceBase()
		}
	}
	holder.save()
	standby.catchUp()
	for _, seq := range slices.Sorted(maps.Keys(contents)) {
		if want := contents[seq]; seq >= minAsideSeq || rng.IntN(4) == 0 {
			testkit.Must(t, holder.GoBack(t.Context(), store, seq, Label{}))
			holder.wantContent(want)
			standby.catchUp().wantContent(want)
		}
	}
	os.Remove(holder.start().path("large"))
	holder.wantTar(holder.save().Seq)
	holder.wantRestorable()
}

// wantTar checks that the archive of a snapshot has the content of b.
func (b *box) wantTar(seq uint64) {
	b.t.Helper()
	var buffer bytes.Buffer
	testkit.Must(b.t, WriteTar(b.t.Context(), b.objects, seq, b.t.TempDir(), &buffer))
	want, archive := b.describe(), tar.NewReader(&buffer)
	for h, err := archive.Next(); err != io.EOF; h, err = archive.Next() {
		testkit.Must(b.t, err)
		name := strings.TrimSuffix(h.Name, "/")
		info := testkit.Value(os.Lstat(b.path(name)))
		isEqual := info.Mode() == h.FileInfo().Mode() && info.ModTime().Unix() == h.ModTime.Unix()
		switch h.Typeflag {
		case tar.TypeReg:
			isEqual = isEqual && bytes.Equal(testkit.Value(io.ReadAll(archive)), testkit.Value(os.ReadFile(b.path(name))))
		case tar.TypeLink:
			isEqual = isEqual && os.SameFile(info, testkit.Value(os.Lstat(b.path(h.Linkname))))
		case tar.TypeSymlink:
			isEqual = h.Linkname == testkit.Value(os.Readlink(b.path(name)))
		}
		if delete(want, name); !isEqual {
			b.t.Errorf("%q differs in the archive: %+v", name, h)
		}
	}
	if len(want) > 0 {
		b.t.Errorf("the archive lacks %q", want)
	}
}
