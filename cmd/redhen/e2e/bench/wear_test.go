//go:build bench

package bench

import (
	"fmt"
	"testing"
	"time"
)

// TestWear_DiskBytesPerDay measures how many bytes three houses write to their disks at one small
// write per second. It reports the busiest disk.
func TestWear_DiskBytesPerDay(t *testing.T) {
	requireTools(t, "mkfs.ext4")
	t.Parallel()
	const (
		warmupWrites, measuredWrites = 20, 180
		secondsPerDay                = 24 * 60 * 60
	)
	disks := []loopDisk{newLoopDisk(t), newLoopDisk(t), newLoopDisk(t)}
	c := newCircle(t, disks[0].mountPoint, disks[1].mountPoint, disks[2].mountPoint)
	d := c.addUserLedBy(t, c.boxes[0], "mia").clientFor(c.boxes[0])
	tick := time.Tick(time.Second)
	write := func(from, to int) {
		for i := from; i < to; i++ {
			must(t, d.putDurable(fmt.Sprint("note ", i), randomData(100)))
			<-tick
		}
	}
	write(0, warmupWrites)
	var before []float64
	for _, disk := range disks {
		runCommands(t, "sync -f %s", disk.mountPoint)
		before = append(before, disk.bytesWritten(t))
	}
	write(warmupWrites, warmupWrites+measuredWrites)
	maxWritten := 0.0
	for i, disk := range disks {
		runCommands(t, "sync -f %s", disk.mountPoint)
		maxWritten = max(maxWritten, disk.bytesWritten(t)-before[i])
	}
	printMeasurement("wear", maxWritten/measuredWrites*secondsPerDay/1e9, "GB/day", 4096*secondsPerDay/1e9)
}
