package selftest

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"time"

	"redhen/appliance/health/facts"
	"redhen/board/disk"
	"redhen/images/disk/card"
	"redhen/provision/statedir"
)

// Sizes and limits of the disk checks.
const (
	pageSize        = 4 << 10
	blockSize       = 1 << 20
	blocksPerSync   = 4                // keeps the box's own flushes from waiting long for the test's data
	maxTestBlocks   = 256              // the most that the disk check writes
	minTestBlocks   = 16               // with less free space, the check is not tried
	maxDiskTime     = 20 * time.Second // the writes of a check stop after this time
	minWriteSpeed   = 2e6              // in bytes per second; the slowest SD speed class guarantees it
	flushCount      = 200
	maxTypicalFlush = 100 * time.Millisecond // every upload waits for several flushes
)

// scratchFile is a temporary file on the disk that holds the box's data.
type scratchFile interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Sync() error
	// DropCache makes the next read of synced data come from the disk.
	DropCache()
}

type osScratchFile struct{ *os.File }

func (f osScratchFile) DropCache() { card.DropPageCache(f.File) }

// createScratchFile creates a file in dir and unlinks it, so that a crash leaves no large file.
func createScratchFile(dir string) (scratchFile, error) {
	f, err := os.CreateTemp(dir, statedir.SelfTestFile+"-")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return osScratchFile{f}, nil
}

// errDataDiffers means that the disk returned other data than was written.
var errDataDiffers = errors.New("the data read back differs")

// testPattern is random data, which no disk can compress and no earlier test has left behind.
type testPattern []byte

func newTestPattern() testPattern {
	p := make(testPattern, blockSize)
	rand.Read(p) // never fails
	return p
}

// block returns the content of block i, which is valid until the next call. Each page has the block
// number, so that a disk that maps two addresses to the same cells is noticed.
func (p testPattern) block(i int) []byte {
	for at := 0; at < len(p); at += pageSize {
		binary.BigEndian.PutUint32(p[at:], uint32(i))
	}
	return p
}

// write writes and syncs up to limit blocks, or fewer if that takes maxDiskTime.
func (p testPattern) write(ctx context.Context, f scratchFile, limit int) (blocks int, err error) {
	for begin := time.Now(); blocks < limit && time.Since(begin) < maxDiskTime && ctx.Err() == nil; {
		if _, err := f.WriteAt(p.block(blocks), int64(blocks)*blockSize); err != nil {
			return blocks, err
		}
		if blocks++; blocks%blocksPerSync == 0 {
			if err := f.Sync(); err != nil {
				return blocks, err
			}
		}
	}
	return blocks, f.Sync()
}

// verify reads the first blocks of f from the disk, and compares them with the pattern.
func (p testPattern) verify(ctx context.Context, f scratchFile, blocks int) error {
	f.DropCache()
	got := make([]byte, blockSize)
	for i := 0; i < blocks && ctx.Err() == nil; i++ {
		if _, err := f.ReadAt(got, int64(i)*blockSize); err != nil {
			return err
		}
		if !bytes.Equal(got, p.block(i)) {
			return errDataDiffers
		}
	}
	return ctx.Err()
}

func (t *Tester) checkDisk(ctx context.Context) []Result {
	volume, err := disk.VolumeOf(t.cfg.MachineFS, t.cfg.StateDir)
	r := t.measureDisk(ctx)
	if err != nil { // the data is in memory, on the network or on several disks
		return []Result{r}
	}
	switch {
	case r.Verdict == Problem:
	case volume.Health.ErrorCount > 0:
		r = problem(PartDisk, "selftest.disk.errors", "selftest.do.disk").with(r.Details...)
	case volume.Disk.Wear.IsWornOut:
		r = problem(PartDisk, "selftest.disk.worn", "selftest.do.disk").with(r.Details...)
	}
	return []Result{r.with(describeDisk(t.cfg.MachineFS, volume)...)}
}

// scratchBlockLimit returns how many blocks a check may write. They take at most half of the space
// that is free for users' files.
func (t *Tester) scratchBlockLimit() (int, error) {
	free, err := t.cfg.FreeSpace()
	return int(min((free-facts.DiskFullBytes)/2/blockSize, maxTestBlocks)), err
}

// measureDisk writes to the disk and reads the data back.
func (t *Tester) measureDisk(ctx context.Context) Result {
	limit, err := t.scratchBlockLimit()
	if err != nil {
		return diskFailure(PartDisk, err)
	}
	if limit < minTestBlocks {
		return notTried(PartDisk, "selftest.disk.full")
	}
	f, err := t.openScratch()
	if err != nil {
		return diskFailure(PartDisk, err)
	}
	defer f.Close()
	pattern, begin := newTestPattern(), time.Now()
	blocks, err := pattern.write(ctx, f, limit)
	written := time.Now()
	if err == nil {
		err = pattern.verify(ctx, f, blocks)
	}
	if err != nil {
		return diskFailure(PartDisk, err)
	}
	t.diskVerified = true
	speed := func(d time.Duration) float64 { return float64(blocks) * blockSize / max(d, time.Millisecond).Seconds() }
	write, read := speed(written.Sub(begin)), speed(time.Since(written))
	detail := fmt.Sprintf("%d MiB written at %.1f MB/s and read at %.1f MB/s", blocks, write/1e6, read/1e6)
	if write < minWriteSpeed {
		return problem(PartDisk, "selftest.disk.slow", "selftest.do.faster").with(detail)
	}
	return passed(PartDisk, "selftest.disk.ok", "speed", int(write/1e6)).with(detail)
}

func diskFailure(p Part, err error) Result {
	if errors.Is(err, errDataDiffers) {
		return problem(p, "selftest.disk.corrupt", "selftest.do.disk")
	}
	return problem(p, "selftest.disk.failed", "selftest.do.disk").with(describeError(err))
}

// describeDisk names the disk, and the adapter of a USB disk. The adapter's ID and driver show
// whether it is one of those that fail with UAS.
func describeDisk(fsys fs.FS, v disk.Volume) []string {
	details := []string{fmt.Sprintf("%s %q, %.1f GB, %s with %d recorded errors", v.Disk.Kind, v.Disk.Model, float64(v.Disk.Size)/1e9, v.FileSystem, v.Health.ErrorCount)}
	target, _ := fs.ReadLink(fsys, "sys/block/"+v.Disk.Name) // without the link, the loop finds nothing
	for child := path.Join("sys/block", target); child != "."; child = path.Dir(child) {
		attribute := func(name string) string { return readText(fsys, path.Join(path.Dir(child), name)) }
		if vendor := attribute("idVendor"); vendor != "" {
			return append(details, fmt.Sprintf("USB adapter %s:%s (%s) at %s Mbit/s", vendor, attribute("idProduct"), driverOf(fsys, child), attribute("speed")))
		}
	}
	return details
}

// checkFlush times small synced writes, like those of the Raft log. The times cannot show whether
// the disk keeps flushed data in a power cut.
func (t *Tester) checkFlush(ctx context.Context) []Result {
	if !t.diskVerified {
		return []Result{notTried(PartFlush, "selftest.skip.unsafe")}
	}
	times, err := t.timeFlushes(ctx)
	if err != nil {
		return []Result{diskFailure(PartFlush, err)}
	}
	slices.Sort(times)
	median := times[len(times)/2]
	millis := max(1, median.Round(time.Millisecond).Milliseconds())
	r := passed(PartFlush, "selftest.flush.ok", "millis", millis)
	if median > maxTypicalFlush {
		r = problem(PartFlush, "selftest.flush.slow", "selftest.do.faster", "millis", millis)
	}
	return []Result{r.with(fmt.Sprintf("%d flushes: median %.2f ms, slowest %.2f ms", len(times), median.Seconds()*1e3, times[len(times)-1].Seconds()*1e3))}
}

// timeFlushes returns the durations of up to flushCount flushes, and of at least one.
func (t *Tester) timeFlushes(ctx context.Context) (times []time.Duration, err error) {
	f, err := t.openScratch()
	if err != nil {
		return nil, err
	}
	defer f.Close()
	pattern := newTestPattern()
	for begin := time.Now(); ; {
		start := time.Now()
		if _, err := f.WriteAt(pattern.block(len(times))[:pageSize], 0); err != nil {
			return nil, err
		}
		if err := f.Sync(); err != nil {
			return nil, err
		}
		if times = append(times, time.Since(start)); len(times) == flushCount || time.Since(begin) > maxDiskTime || ctx.Err() != nil {
			return times, nil
		}
	}
}
