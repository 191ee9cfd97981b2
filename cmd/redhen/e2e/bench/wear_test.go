//go:build bench

package bench

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/provision/statedir"
	"redhen/raftnode/raftnodetest"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/raftlog"
)

// TestWear_DiskBytesPerDay measures how many bytes boxes write to their disks at one small write
// per second. It reports the busiest disk of each circle.
func TestWear_DiskBytesPerDay(t *testing.T) {
	requireTools(t, "mkfs.ext4")
	t.Parallel()
	const secondsPerDay = 24 * 60 * 60
	takeTurn := sync.OnceFunc(backgroundTurn.Lock) // the cases share one turn for their fast writes
	defer backgroundTurn.Unlock()
	defer takeTurn()
	var wg sync.WaitGroup // the cases mostly wait, so they share one slot of -test.parallel
	for _, tc := range []struct {
		name          string
		houses, files int
	}{{"wear", 3, 0}, {"wear_100000_files", 3, 100_000}, {"wear_alone", 1, 0}} {
		wg.Go(func() {
			t.Run(tc.name, func(t *testing.T) {
				total, deferred := measureBytesPerWrite(t, tc.houses, tc.files, takeTurn)
				printMeasurement(tc.name, total*secondsPerDay/1e9, "GB/day", 4096*secondsPerDay/1e9)
				printMeasurement(tc.name+"_deferred_part", deferred*secondsPerDay/1e9, "GB/day", 0)
			})
		})
	}
	wg.Wait()
}

// measureBytesPerWrite creates one small file per second in a space that already has the given
// number of files. It returns the bytes per new file that the busiest disk writes, and the part of
// them that it writes only hours later. It calls beforeFastWrites before it needs the processor.
func measureBytesPerWrite(t *testing.T, houses, files int, beforeFastWrites func()) (total, deferred float64) {
	const warmupWrites, measuredWrites = 40, 180
	disks, dirs := make([]loopDisk, houses), make([]string, houses)
	for i := range disks {
		disks[i] = newLoopDisk(t)
		dirs[i] = disks[i].mountPoint
	}
	c := newCircle(t, dirs...)
	otherSpaces := c.shardLeaders(t, c.boxes[0])
	client := c.addUser(t, c.boxes[0], "mia").clientFor(c.boxes[0])
	put := client.putDurable
	if houses == 1 {
		put = client.putFile
	}
	must(t, put("first", randomData(100)))
	var space string
	for shard := range c.shardLeaders(t, c.boxes[0]) {
		if _, other := otherSpaces[shard]; !other {
			space = shard
		}
	}
	if files > 0 {
		c.fillSpace(t, disks, space, files)
		folder, name := generatedDocumentName(files - 1)
		must(t, client.checkExists(folder+"/"+name))
		for _, b := range c.boxes { // the generated files are indexed once, two minutes after the start
			eventually(t, func() error { return b.checkShardFileExists(space + statedir.SuffixNameIndex) })
		}
	}
	tick, written := time.Tick(time.Second), make([]float64, houses)
	for n := range warmupWrites + measuredWrites {
		if n == warmupWrites {
			for i, disk := range disks {
				written[i] -= disk.syncedBytesWritten(t)
			}
		}
		must(t, put(fmt.Sprint("note ", n), randomData(100)))
		<-tick
	}
	for i, disk := range disks {
		written[i] += disk.syncedBytesWritten(t)
	}
	beforeFastWrites()
	for i, later := range c.measureDeferredBytes(t, disks, space, put) {
		if index, err := os.Stat(filepath.Join(c.boxes[i].StateDir, statedir.ShardsDir, space+statedir.SuffixNameIndex)); err == nil {
			later += float64(index.Size()) / 30_000 // the name index is rewritten after this many new names
		}
		if sum := written[i]/measuredWrites + later; sum > total {
			total, deferred = sum, later
		}
	}
	return total, deferred
}

// measureDeferredBytes returns, for each disk, the bytes per new file that are written only once
// thousands of files have accumulated: the flush of the state and of its backup copy, and the
// entries that the Raft log carries into new segments. It creates 100 files per second until all
// backup copies have been updated, and subtracts what the first files have cost, which a short
// measurement already includes.
func (c testCircle) measureDeferredBytes(t *testing.T, disks []loopDisk, shard string, put func(string, *io.LimitedReader) error) []float64 {
	const batchSize, baselineFiles = 500, 2000
	read := func() (bytes []float64, backupIndexes []uint64) {
		for i, b := range c.boxes {
			found, err := filepath.Glob(filepath.Join(b.StateDir, statedir.ShardsDir, shard+"-*.db"+statedir.SuffixStateBackup))
			must(t, err)
			index, _ := kv.PeekAppliedPosition(found[0])
			segments, err := os.ReadDir(filepath.Join(b.StateDir, statedir.RaftLogDir))
			must(t, err)
			once := float64(len(segments) * raftlog.DefaultSegmentBytes) // a segment is filled with zeros once, and then reused
			bytes, backupIndexes = append(bytes, disks[i].syncedBytesWritten(t)-once), append(backupIndexes, index)
		}
		return bytes, backupIndexes
	}
	files, tick := 0, time.Tick(10*time.Millisecond)
	createFiles := func(count int) {
		var group errgroup.Group
		group.SetLimit(32)
		for range count {
			name := fmt.Sprint("fast note ", files)
			group.Go(func() error { return put(name, randomData(100)) })
			files++
			<-tick
		}
		must(t, group.Wait())
	}
	start, _ := read()
	createFiles(baselineFiles)
	baseline, oldIndexes := read()
	for deferred := make([]float64, len(disks)); ; {
		createFiles(batchSize)
		bytes, indexes := read()
		updated := 0
		for i := range disks {
			deferred[i] = max(0, (bytes[i]-start[i])/float64(files)-(baseline[i]-start[i])/baselineFiles)
			if indexes[i] > oldIndexes[i] {
				updated++
			}
		}
		if updated == len(disks) {
			t.Logf("all backup copies were updated after %d files", files)
			return deferred
		}
	}
}

func (d loopDisk) syncedBytesWritten(t *testing.T) float64 {
	runCommands(t, "sync -f %s", d.mountPoint)
	return d.bytesWritten(t)
}

// generatedDocumentName is like [raftnodetest.GeneratedFileName], but names no photos. A box indexes
// each photo once, in the background, and the measurement would charge that work to its own writes.
func generatedDocumentName(n int) (folder, name string) {
	folder, name = raftnodetest.GeneratedFileName(n)
	return folder, strings.Replace(name, ".jpg", ".dat", 1)
}

// fillSpace stops the boxes, gives all replicas of a space the same state with generated files, and
// starts the boxes again.
func (c testCircle) fillSpace(t *testing.T, disks []loopDisk, shard string, files int) {
	c.waitUntilReplicated(t)
	var paths []string
	for _, b := range c.boxes {
		b.Stop()
		found, err := filepath.Glob(filepath.Join(b.StateDir, statedir.ShardsDir, shard+"-*.db"))
		must(t, err)
		paths = append(paths, found...)
	}
	_, err := raftnodetest.AddNamedFilesToState(paths[0], files, generatedDocumentName) // the box that stopped first is ahead of no log
	must(t, err)
	state, err := os.ReadFile(paths[0])
	must(t, err)
	for i, b := range c.boxes {
		must(t, os.WriteFile(paths[i], state, 0o600))
		must(t, os.WriteFile(paths[i]+statedir.SuffixStateBackup, state, 0o600))
		disks[i].dropCaches(t)
		b.startProcess(t)
	}
	c.waitUntilReplicated(t)
}
