package journal

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"testing"

	"redhen/raftnode/storage/vfs"
	"redhen/raftnode/storage/vfs/vfstest"
)

// putBack gives a file a content; nil removes it.
func putBack(t *testing.T, d *vfstest.Disk, path string, b []byte) {
	t.Helper()
	must(t, d.Remove(path))
	if b != nil {
		f, err := d.OpenFile(path, os.O_RDWR|os.O_CREATE)
		must(t, err)
		_, err = f.WriteAt(b, 0)
		must(t, err)
	}
}

// Whatever happens to all copies but one costs nothing, and that may be next.
func TestOneCopyIsEnough(t *testing.T) {
	d := vfstest.New(1)
	j := openTest(t, d, testPath)
	must(t, j.Append(write(1)))
	harms := map[string][]byte{"missing": nil, "emptied": {}, "of an old generation": content(t, d)}
	j.file.stale = true
	must(t, j.Append(write(2)))
	harms["old"] = content(t, d)
	must(t, j.Append(write(3)))
	must(t, j.Close())
	whole := content(t, d)
	for at := int64(0); at < j.file.end-block; at += block {
		flipped := bytes.Clone(whole)
		flipped[at+20] ^= 1
		harms[fmt.Sprint("flipped at ", at)] = flipped
		harms[fmt.Sprint("cut at ", at)] = whole[:at]
		harms[fmt.Sprint("cut behind ", at)] = whole[:at+20]
	}
	for name, b := range harms {
		for i, path := range pathsOf(testPath) {
			t.Run(fmt.Sprint(name, " ", i), func(t *testing.T) {
				d := d.Clone(1)
				for _, other := range slices.Delete(pathsOf(testPath), i, i+1) {
					putBack(t, d, other, b)
				}
				j := openTest(t, d, testPath)
				wantPending(t, j, 1, 2, 3)
				if i > 0 && name != "of an old generation" && !j.Mended() {
					t.Error("no word of it")
				}
				putBack(t, d, path, nil)
				wantPending(t, openTest(t, d, testPath), 1, 2, 3)
			})
		}
	}
}

func TestCopiesFillEachOthersHoles(t *testing.T) {
	d := vfstest.New(1)
	j := openTest(t, d, testPath)
	for i, path := range pathsOf(testPath) {
		at := j.file.end
		must(t, j.Append(write(uint64(i+1))))
		must(t, d.Flip(path, at+batchHead, 0))
	}
	wantPending(t, openTest(t, d, testPath), 1, 2, 3)
}

// A release that knows the first copy alone leaves no damage, before ours or in between.
func TestACopyThatIsBehindIsNoDamage(t *testing.T) {
	d := vfstest.New(1)
	for n := uint64(1); n <= 2; n++ {
		old, err := Open(d, Paths{testPath}, quiet())
		must(t, err)
		must(t, old.Resolve(id(n-1)))
		must(t, old.Append(write(n)))
		j := openTest(t, d, testPath)
		if wantPending(t, j, n); j.Mended() {
			t.Error("said to be damaged")
		}
	}
}

func TestAnEndThatNoPowerCutLeavesIsDamage(t *testing.T) {
	d := vfstest.New(1)
	j := openTest(t, d, testPath)
	must(t, errors.Join(j.Append(write(1)), j.Append(write(2)), j.Close()))
	whole := content(t, d)
	for at := int64(1); at < j.file.end+block; at += 202 {
		d := d.Clone(1)
		for _, path := range pathsOf(testPath) {
			putBack(t, d, path, whole[:at])
		}
		if _, err := Open(d, pathsOf(testPath), quiet()); errors.Is(err, ErrDamaged) != (at < j.file.end) {
			t.Errorf("cut at %d of %d: %v", at, j.file.end, err)
		}
	}
}

// badFirst is a disk that does not give the first copy.
type badFirst struct{ vfs.FS }

func (d badFirst) OpenFile(name string, flag int) (vfs.File, error) {
	if name == testPath {
		return nil, syscall.EIO
	}
	return d.FS.OpenFile(name, flag)
}

func TestACopyThatDoesNotOpenCostsNothing(t *testing.T) {
	d := vfstest.New(1)
	must(t, openTest(t, d, testPath).Append(write(1)))
	wantPending(t, openTest(t, badFirst{d}, testPath), 1)
}

// The copy for which nobody waits has holes after a power cut, and the next may come while it is made anew.
func TestTwoPowerCutsInARowAreNoDamage(t *testing.T) {
	for cut := range 70 {
		d := vfstest.New(uint64(cut))
		j := openTest(t, d, testPath)
		for n := range uint64(5) {
			must(t, j.Append(write(n+1)))
		}
		d.Restart()
		d.CutAt(cut + 1)
		Open(d, pathsOf(testPath), quiet())
		d.Restart()
		j = openTest(t, d, testPath)
		if wantPending(t, j, 1, 2, 3, 4, 5); j.Mended() {
			t.Errorf("cut at %d: said to be damaged", cut)
		}
	}
}
