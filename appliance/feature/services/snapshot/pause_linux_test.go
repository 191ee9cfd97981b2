//go:build long

package snapshot

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"redhen/provision/testtier/testkit"
)

// The speed of an SD card in a Raspberry Pi 4. The bytes are those of a Samsung Evo+ at
// https://www.pidramble.com/wiki/benchmarks/microsd-cards, and the requests are the minimum of
// Application Performance Class A1.
const (
	cardReadBytes, cardReadRequests   = 43e6, 1500
	cardWriteBytes, cardWriteRequests = 21e6, 500
)

// joinCgroup moves the process into a new child of its version 1 cgroup until the test ends.
func joinCgroup(t testing.TB, controller string, settings map[string]string) {
	_, own, ok := strings.Cut(string(testkit.Value(os.ReadFile("/proc/self/cgroup"))), ":"+controller+":")
	if !ok {
		t.Skip("needs the version 1 cgroup controller " + controller)
	}
	own, _, _ = strings.Cut(own, "\n")
	parent := filepath.Join("/sys/fs/cgroup", controller, own)
	dir := testkit.Value(os.MkdirTemp(parent, "snapshot-test-"))
	t.Cleanup(func() {
		testkit.Must(t, os.WriteFile(parent+"/cgroup.procs", []byte("0"), 0))
		testkit.Must(t, os.Remove(dir))
	})
	for name, value := range settings {
		testkit.Must(t, os.WriteFile(filepath.Join(dir, controller+"."+name), []byte(value), 0))
	}
	testkit.Must(t, os.WriteFile(dir+"/cgroup.procs", []byte("0"), 0))
}

// slowDown makes the disk as slow as a card. Version 1 cgroups do not throttle writeback, so each
// sync waits as long as a card would take for the writes that the device has counted.
func (d *disk) slowDown(b *box) {
	joinCgroup(d.t, "blkio", map[string]string{
		"throttle.read_bps_device":  fmt.Sprint(d.device(), " ", int(cardReadBytes)),
		"throttle.read_iops_device": fmt.Sprint(d.device(), " ", cardReadRequests),
	})
	b.dir.Sync = func() error {
		requests, size := d.written()
		err := d.sync()
		allRequests, allSize := d.written()
		seconds := float64(allRequests-requests)/cardWriteRequests + float64(allSize-size)/cardWriteBytes
		time.Sleep(time.Duration(seconds * float64(time.Second)))
		return err
	}
}

// remount empties the disk's page cache and inode cache.
func (d *disk) remount() {
	run(d.t, "umount", d.path)
	run(d.t, "mount", "-o", "loop,nodev,nosuid", d.image, d.path)
	// The image stands for the card, so its own cache must not count against a memory limit.
	device := testkit.Value(os.Readlink("/sys/dev/block/" + d.device()))
	run(d.t, "losetup", "--direct-io=on", "/dev/"+filepath.Base(device))
}

// BenchmarkPause measures one snapshot with a cold cache on a disk as slow as an SD card. The
// volume has a 400 MB database and 20,000 small files. The program changes 50 pages before the
// snapshot, and again after every round.
func BenchmarkPause(b *testing.B) {
	const size = 400e6
	d := newDisk(b, "1G")
	holder := d.newBox(newStore()).start()
	pages := make([]byte, 1e6)
	for offset := int64(0); offset < size; offset += int64(len(pages)) {
		for i := 0; i < len(pages); i += 1000 {
			binary.BigEndian.PutUint64(pages[i:], uint64(offset)+uint64(i)+1)
		}
		holder.write("db", offset, pages)
	}
	for i := range 20_000 {
		holder.write(fmt.Sprintf("objects/%02x/%038x", i%256, i), 0, fmt.Append(nil, i))
	}
	holder.write("db-wal", 0, randomBytes(4e6))
	holder.save()
	for _, c := range []struct {
		name, file, memory string
		isEvicted, isNew   bool
	}{
		{name: "OnlyLogChanges", file: "db-wal"},
		{name: "DatabaseFitsInMemory", file: "db"},
		{name: "DatabaseExceeds300MiB", file: "db", memory: "300M"},
		{name: "NothingStaysCached", file: "db", isEvicted: true},
		{name: "NewHolder", file: "db-wal", isNew: true},
	} {
		b.Run(c.name, func(b *testing.B) {
			if d.t, holder.t = b, b; c.isNew {
				testkit.Value(holder.Save(b.Context(), holder.objects, nil, Label{}))
				holder.restart().start()
			}
			change := func() {
				f := testkit.Value(os.OpenFile(holder.path(c.file), os.O_WRONLY, 0))
				defer f.Close()
				if c.isEvicted {
					testkit.Must(b, unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))
				}
				for range 50 {
					testkit.Value(f.WriteAt(fmt.Appendf(nil, "%4096d", rand.Int()), rand.Int64N(testkit.Value(f.Stat()).Size()/pageSize)*pageSize))
				}
			}
			var pause time.Duration
			d.remount()
			d.slowDown(holder)
			if debug.FreeOSMemory(); c.memory != "" {
				joinCgroup(b, "memory", map[string]string{"limit_in_bytes": c.memory})
			}
			// The program's last writes come just before the freeze, and are no part of the pause.
			holder.onFreeze = func() {
				start := time.Now()
				change()
				pause -= time.Since(start)
			}
			change()
			b.ResetTimer()
			pause += holder.save().Pause
			b.StopTimer()
			b.ReportMetric(pause.Seconds(), "pause-s")
			holder.onFreeze, holder.dir.Sync = nil, d.sync
		})
	}
}

// BenchmarkIndexMemory measures what a holder keeps in memory between snapshots.
func BenchmarkIndexMemory(b *testing.B) {
	heap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc) / (1 << 20)
	}
	for _, c := range []struct{ files, pages int }{{1, 1 << 20}, {100_000, 2}} {
		b.Run(fmt.Sprintf("%dFilesOf%dPages", c.files, c.pages), func(b *testing.B) {
			before, index := heap(), make(listing, c.files)
			for i := range index {
				index[i] = entry{path: fmt.Sprintf("data/git/repositories/anna/notes.git/objects/%02x/%038x", i%256, i), file: &file{}}
				for first := 0; first < c.pages; first += pagesPerBlock {
					var values [pagesPerBlock]uint64
					for page := range min(c.pages-first, pagesPerBlock) {
						values[page] = 1
					}
					index[i].file.setBlock(int64(first/pagesPerBlock), pack(&values))
				}
			}
			b.ReportMetric(heap()-before, "MiB")
			runtime.KeepAlive(index)
		})
	}
}
