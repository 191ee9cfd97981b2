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

// seedCount returns the number of random seeds to test. It returns 1 unless long tests are enabled.
// In long tests it returns n, multiplied by the environment variable REDHEN_TORTURE if that is set.
func seedCount(n uint64) uint64 {
	if !testtier.Long {
		return 1
	}
	if more, err := strconv.ParseUint(os.Getenv("REDHEN_TORTURE"), 10, 16); err == nil {
		return n * more
	}
	return n
}

// faultStride returns the number of disk operations from one fault injection point to the next.
func faultStride() int {
	if !testtier.Long {
		return 7
	}
	return 1
}

// runWorkload opens the log on d and runs random writes until one fails or all steps have
// completed. If check is true, it first compares the opened log with want. The returned workload
// holds the two states that recovery may produce: without and with the last batch.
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

// checkRecovery opens the log after a crash and checks that it matches one of the two states that w
// allows. It returns a model of the recovered state.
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

// countDiskOperations returns the number of disk operations in a fault-free run of the workload for
// seed.
func countDiskOperations(t *testing.T, seed uint64) int {
	d := vfstest.New(seed)
	w, err := runWorkload(d, seed, logModel{}, true)
	must(t, err)
	must(t, w.log.Close())
	return d.OperationCount()
}

// TestLog_SurvivesPowerCutAtEveryOperation cuts the power at every disk operation of a workload. It
// then cuts the power during the recovery, and again during the following workload. Each time it
// checks that all acknowledged writes have survived.
func TestLog_SurvivesPowerCutAtEveryOperation(t *testing.T) {
	for seed := range seedCount(2) {
		total := countDiskOperations(t, seed)
		for n := 1; n <= total; n += faultStride() {
			t.Run(fmt.Sprintf("%d/%d", seed, n), func(t *testing.T) {
				d := vfstest.New(seed<<32 + uint64(n))
				d.SetGarbageOnPowerCut(n%2 == 0)
				d.CutPowerAtOperation(n)
				want := logModel{}
				for round := 1; round <= 4; round++ {
					w, err := runWorkload(d, seed+uint64(round-1), want, true)
					if err != nil && !errors.Is(err, vfstest.ErrPowerCut) {
						t.Fatal(err)
					}
					d.Restart()
					d.CutPowerAtOperation(1 + (n+round*round)%5) // cuts the power during recovery
					if _, err := Open(testConfig(d)); err != nil && !errors.Is(err, vfstest.ErrPowerCut) {
						t.Fatal(err)
					}
					d.Restart()
					want = checkRecovery(t, d, w)
					d.CutPowerAtOperation(1 + (n*round)%total)
				}
			})
		}
	}
}

// TestLog_SurvivesIOErrorAtEveryOperation makes each disk operation fail in turn. It then continues
// as a restarted process would, which still reads unsynced data from the kernel's cache, and
// finally cuts the power. No write that either process acknowledged may be lost, and the log must
// not retry the disk after a failure.
func TestLog_SurvivesIOErrorAtEveryOperation(t *testing.T) {
	for _, failure := range []error{syscall.ENOSPC, syscall.EIO} {
		for seed := range seedCount(1) {
			total := countDiskOperations(t, seed)
			for n := 1; n <= total; n += faultStride() {
				t.Run(fmt.Sprintf("%v/%d/%d", failure, seed, n), func(t *testing.T) {
					d := vfstest.New(seed<<32 + uint64(n))
					d.FailAtOperation(n, failure)
					w, err := runWorkload(d, seed, logModel{}, true)
					if err != nil && !errors.Is(err, failure) {
						t.Fatal(err)
					}
					if failure == syscall.ENOSPC && err != nil && !vfs.IsDiskFull(err) {
						t.Fatalf("not told that the disk is full: %v", err)
					}
					want := checkRecovery(t, d, w)
					if n%3 == 0 {
						d.Restart() // cut the power at once; the recovered state must survive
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

// TestLog_SurvivesFullDisk runs the workload on disks whose capacity ranges from nothing to plenty,
// so that files fail to grow at different points.
func TestLog_SurvivesFullDisk(t *testing.T) {
	const seed = 2 // an even seed produces batches larger than a segment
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

// TestOpen_SucceedsRepeatedlyOnFullDisk checks that a box with a full disk can restart any number
// of times, because recovery alternates between the existing files.
func TestOpen_SucceedsRepeatedlyOnFullDisk(t *testing.T) {
	d := vfstest.New(1)
	w, err := runWorkload(d, 1, logModel{}, true)
	must(t, err)
	for _, id := range w.log.Shards() {
		must(t, w.log.Compact(id, w.ackedModel[id].lastIndex())) // so that the next segment's checkpoint needs no older segment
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
