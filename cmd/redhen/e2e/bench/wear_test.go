//go:build bench

package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"redhen/provision/statedir"
	"redhen/raftnode/raftnodetest"
)

// TestWear_DiskBytesPerDay measures how many bytes boxes write to their disks at one small write
// per second. It reports the busiest disk of each circle.
func TestWear_DiskBytesPerDay(t *testing.T) {
	requireTools(t, "mkfs.ext4")
	t.Parallel()
	const secondsPerDay = 24 * 60 * 60
	var wg sync.WaitGroup // the cases mostly wait, so they share one slot of -test.parallel
	for _, tc := range []struct {
		name          string
		houses, files int
	}{{"wear", 3, 0}, {"wear_100000_files", 3, 100_000}, {"wear_alone", 1, 0}} {
		wg.Go(func() {
			t.Run(tc.name, func(t *testing.T) {
				printMeasurement(tc.name, measureBytesPerWrite(t, tc.houses, tc.files)*secondsPerDay/1e9, "GB/day", 4096*secondsPerDay/1e9)
			})
		})
	}
	wg.Wait()
}

// measureBytesPerWrite creates one small file per second in a space that already has the given
// number of files. It returns the bytes per new file that the busiest disk has written.
func measureBytesPerWrite(t *testing.T, houses, files int) float64 {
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
	for shard := range c.shardLeaders(t, c.boxes[0]) {
		if _, other := otherSpaces[shard]; !other && files > 0 {
			c.fillSpace(t, disks, shard, files)
		}
	}
	if files > 0 {
		folder, name := raftnodetest.GeneratedFileName(files - 1)
		must(t, client.checkExists(folder+"/"+name))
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
	return slices.Max(written) / measuredWrites
}

func (d loopDisk) syncedBytesWritten(t *testing.T) float64 {
	runCommands(t, "sync -f %s", d.mountPoint)
	return d.bytesWritten(t)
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
	must(t, raftnodetest.AddGeneratedFilesToState(paths[0], files)) // the box that stopped first is ahead of no log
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
