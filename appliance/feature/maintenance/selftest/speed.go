package selftest

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"syscall"
	"time"

	"redhen/raftnode/storage/chunk"
)

// Each measurement of the speed check ends at whichever of these limits it reaches first.
const (
	maxSpeedBlocks = 32
	maxSpeedTime   = 3 * time.Second
)

// throughput is the result of one measurement.
type throughput struct {
	blocks  int
	elapsed time.Duration
}

func (t throughput) megabytesPerSecond() float64 {
	return float64(t.blocks) * blockSize / 1e6 / max(t.elapsed, time.Millisecond).Seconds()
}

// rounded returns the speed in MB/s for a message, which never claims a speed of zero.
func (t throughput) rounded() int { return max(1, int(t.megabytesPerSecond()+0.5)) }

func (t throughput) String() string {
	return fmt.Sprintf("%d MiB at %.1f MB/s", t.blocks, t.megabytesPerSecond())
}

// timeBlocks calls process for the blocks from 0 up to limit, or for fewer if that takes
// maxSpeedTime.
func timeBlocks(ctx context.Context, limit int, process func(block int) error) (throughput, error) {
	var t throughput
	begin := time.Now()
	for t.blocks < limit && t.elapsed < maxSpeedTime && ctx.Err() == nil {
		if err := process(t.blocks); err != nil {
			return t, err
		}
		t.blocks++
		t.elapsed = time.Since(begin)
	}
	return t, ctx.Err()
}

// checkSpeed measures the steps that limit uploads and downloads. A low speed is not a problem,
// because checkDisk and checkFlush judge the disk. Hashing is measured even if the disk is unusable.
func (t *Tester) checkSpeed(ctx context.Context) []Result {
	pattern := newTestPattern()
	hashing, _ := timeBlocks(ctx, t.speedBlocks, func(int) error { // fails only if the test is stopped
		chunk.Sum(pattern)
		return nil
	})
	r := t.measureTransfers(ctx, pattern, hashing)
	r.Details = append([]string{"SHA-256 on one core: " + hashing.String()}, r.Details...)
	return []Result{r}
}

// measureTransfers writes a temporary file, and downloads it from the disk and then from the page
// cache. The second download shows what the processor alone allows.
func (t *Tester) measureTransfers(ctx context.Context, pattern testPattern, hashing throughput) Result {
	limit, err := t.scratchBlockLimit()
	if err == nil && limit < minTestBlocks {
		return notTried(PartSpeed, "selftest.disk.full")
	}
	if err != nil || !t.diskVerified {
		return notTried(PartSpeed, "selftest.skip.unsafe")
	}
	scratch, err := t.openScratch()
	if err != nil {
		return speedFailure(err)
	}
	defer scratch.Close()
	file := &checkedFile{scratch: scratch}
	writing, err := timeBlocks(ctx, min(limit, t.speedBlocks), func(i int) error { return file.append(pattern.block(i)) })
	if err != nil {
		return speedFailure(err)
	}
	writeDetail := "write with a sync after each MiB: " + writing.String()
	scratch.DropCache()
	fromDisk, err := t.download(ctx, file, writing.blocks)
	if err != nil {
		return speedFailure(err).with(writeDetail)
	}
	fromCache, err := t.download(ctx, file, fromDisk.blocks)
	if err != nil {
		return speedFailure(err).with(writeDetail)
	}
	r := passed(PartSpeed, "selftest.speed.ok", "hash", hashing.rounded(), "write", writing.rounded(), "download", fromDisk.rounded())
	return r.with(writeDetail, "download from the disk: "+fromDisk.String(), "download from memory: "+fromCache.String(), "cipher: "+fromDisk.cipher)
}

// speedFailure returns the result for an error of a measurement.
func speedFailure(err error) Result {
	switch {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT): // other writes have used the space
		return notTried(PartSpeed, "selftest.disk.full")
	case errors.Is(err, errConnection):
		return notTried(PartSpeed, "selftest.speed.no-connection")
	}
	return diskFailure(PartSpeed, err)
}

// checkedFile stores blocks as the chunk store does: it syncs each one, and verifies a CRC-32C when
// it reads one.
type checkedFile struct {
	scratch   scratchFile
	checksums []uint32 // of each block
}

func blockChecksum(block []byte) uint32 {
	return crc32.Checksum(block, crc32.MakeTable(crc32.Castagnoli))
}

func (f *checkedFile) append(block []byte) error {
	if _, err := f.scratch.WriteAt(block, int64(len(f.checksums))*blockSize); err != nil {
		return err
	}
	f.checksums = append(f.checksums, blockChecksum(block))
	return f.scratch.Sync()
}

// read fills buf with block i. It returns errDataDiffers if the block is corrupt.
func (f *checkedFile) read(buf []byte, i int) error {
	if _, err := f.scratch.ReadAt(buf, int64(i)*blockSize); err != nil {
		return err
	}
	if blockChecksum(buf) != f.checksums[i] {
		return errDataDiffers
	}
	return nil
}
