package raftlog

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"syscall"
	"testing"

	"redhen/provision/testtier"
	"redhen/raftnode/storage/vfs"
	"redhen/raftnode/storage/vfs/vfstest"
)

const workloadSteps = 30

// seedCount returns n, or n times what REDHEN_TORTURE says.
func seedCount(n uint64) uint64 {
	if !testtier.Long {
		return 1
	}
	if more, err := strconv.ParseUint(os.Getenv("REDHEN_TORTURE"), 10, 16); err == nil {
		return n * more
	}
	return n
}

// faultStride is from one operation at which a fault happens to the next.
func faultStride() int {
	if !testtier.Long {
		return 7
	}
	return 1
}

// runWorkload opens the log and works until something fails; nil after all steps.
// It returns what the log must say afterwards, and the other thing it may say.
func runWorkload(d *vfstest.Disk, seed uint64, want logModel, check bool) (*randomWorkload, error) {
	w := newRandomWorkload(seed, nil, want)
	w.pendingModel, w.useOversizedEntries = want, seed%2 == 0
	l, err := Open(testConfig(d))
	if err != nil {
		return w, err
	}
	w.log = l
	if check {
		if err := want.checkMatches(l); err != nil {
			return w, err
		}
	}
	for range workloadSteps {
		if err := w.commitRandomBatch(); err != nil {
			return w, err
		}
	}
	return w, nil
}

// checkRecovery opens the log after a crash and says which of the two it has kept.
func checkRecovery(t *testing.T, d *vfstest.Disk, w *randomWorkload) logModel {
	t.Helper()
	l, err := Open(testConfig(d))
	if err != nil {
		t.Fatalf("open after the crash: %v", err)
	}
	defer l.Close()
	if withoutLast, withLast := w.ackedModel.checkMatches(l), w.pendingModel.checkMatches(l); withoutLast != nil && withLast != nil {
		t.Fatalf("lost something: %v; and with the last batch: %v", withoutLast, withLast)
	}
	return modelFromLog(t, l)
}

func countDiskOperations(t *testing.T, seed uint64) int {
	d := vfstest.New(seed)
	w, err := runWorkload(d, seed, logModel{}, true)
	must(t, err)
	must(t, w.log.Close())
	return d.OperationCount()
}

// TestLog_SurvivesPowerCutAtEveryOperation cuts the power at every operation of a life, then at an operation of the
// recovery, then of the life after that, and looks each time for what was acknowledged.
func TestLog_SurvivesPowerCutAtEveryOperation(t *testing.T) {
	for seed := range seedCount(2) {
		total := countDiskOperations(t, seed)
		for n := 1; n <= total; n += faultStride() {
			t.Run(fmt.Sprintf("%d/%d", seed, n), func(t *testing.T) {
				d := vfstest.New(seed<<32 + uint64(n))
				d.SetGarbageOnPowerCut(n%2 == 0)
				d.CutPowerAt(n)
				want := logModel{}
				for round := 1; round <= 4; round++ {
					w, err := runWorkload(d, seed+uint64(round-1), want, true)
					if err != nil && !errors.Is(err, vfstest.ErrPowerCut) {
						t.Fatal(err)
					}
					d.Restart()
					d.CutPowerAt(1 + (n+round*round)%5) // during the recovery
					if _, err := Open(testConfig(d)); err != nil && !errors.Is(err, vfstest.ErrPowerCut) {
						t.Fatal(err)
					}
					d.Restart()
					want = checkRecovery(t, d, w)
					d.CutPowerAt(1 + (n*round)%total)
				}
			})
		}
	}
}

// TestLog_SurvivesIOErrorAtEveryOperation lets every operation fail once, goes on as a restarted program
// does, which still reads what the kernel shows, and then cuts the power: nothing that was
// acknowledged by either may be lost, and the disk must not be tried again after a failure.
func TestLog_SurvivesIOErrorAtEveryOperation(t *testing.T) {
	for _, failure := range []error{syscall.ENOSPC, syscall.EIO} {
		for seed := range seedCount(1) {
			total := countDiskOperations(t, seed)
			for n := 1; n <= total; n += faultStride() {
				t.Run(fmt.Sprintf("%v/%d/%d", failure, seed, n), func(t *testing.T) {
					d := vfstest.New(seed<<32 + uint64(n))
					d.FailAt(n, failure)
					w, err := runWorkload(d, seed, logModel{}, true)
					if err != nil && !errors.Is(err, failure) {
						t.Fatal(err)
					}
					if failure == syscall.ENOSPC && err != nil && !vfs.IsDiskFull(err) {
						t.Fatalf("not told that the disk is full: %v", err)
					}
					want := checkRecovery(t, d, w)
					if n%3 == 0 {
						d.Restart() // at once: what recovery showed must stay
						want = checkRecovery(t, d, &randomWorkload{ackedModel: want, pendingModel: want})
					}
					w, err = runWorkload(d, seed+9, want, true)
					must(t, err)
					d.Restart()
					checkRecovery(t, d, w)
				})
			}
		}
	}
}

// TestLog_SurvivesFullDisk fills the disk so that no file can grow, at sizes from nothing to plenty.
func TestLog_SurvivesFullDisk(t *testing.T) {
	const seed = 2 // with batches that are larger than a segment
	d := vfstest.New(seed)
	w, err := runWorkload(d, seed, logModel{}, true)
	must(t, err)
	must(t, w.log.Close())
	refused := 0
	for capacity := int64(0); capacity <= d.UsedBytes()+8*pageSize; capacity += pageSize {
		d := vfstest.New(seed)
		d.SetCapacity(capacity + 1)
		w, err := runWorkload(d, seed, logModel{}, true)
		if err != nil {
			refused++
			if !vfs.IsDiskFull(err) {
				t.Fatalf("room %d: %v", capacity, err)
			}
		}
		d.SetCapacity(0)
		want := checkRecovery(t, d, w)
		w, err = runWorkload(d, seed, want, true)
		must(t, err)
		d.Restart()
		checkRecovery(t, d, w)
	}
	if refused == 0 {
		t.Error("the disk was never full")
	}
}

// TestOpen_SucceedsRepeatedlyOnFullDisk guards that a box on a full disk can restart for ever:
// recovery takes turns among the files it has.
func TestOpen_SucceedsRepeatedlyOnFullDisk(t *testing.T) {
	d := vfstest.New(1)
	w, err := runWorkload(d, 1, logModel{}, true)
	must(t, err)
	for _, id := range w.log.Shards() {
		must(t, w.log.Compact(id, w.ackedModel[id].lastIndex())) // so that everything can be carried
	}
	must(t, w.log.rotate(logPosition{w.log.activeSegment.seq, w.log.activeSegment.endOffset}))
	must(t, w.log.Close())
	d.SetCapacity(1)
	for i := range 20 {
		d.Restart()
		l, err := Open(testConfig(d))
		if err != nil {
			t.Fatalf("restart %d: %v", i, err)
		}
		must(t, l.Close())
	}
}
