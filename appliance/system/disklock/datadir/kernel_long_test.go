//go:build long && linux

package datadir

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"redhen/board/disk"
	"redhen/board/disk/fscrypt/fscrypttest"
	"redhen/provision/statedir/clearkey"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/vfs"
)

func newKernelBox(t testing.TB, sizeBytes int64, wipe bool) (*testBox, *fscrypttest.Volume) {
	v := fscrypttest.Mount(t, sizeBytes)
	b := newBox(t, Config{StateDir: filepath.Join(v.Dir, "state"), WipeFreeSpace: wipe})
	v.Remount()
	return b, v
}

// writeAndDeleteSecrets leaves plaintext in all free blocks.
func writeAndDeleteSecrets(t *testing.T, v *fscrypttest.Volume) {
	dir, content := filepath.Join(v.Dir, "deleted"), []byte(strings.Repeat(secret, 50_000))
	fill := func(prefix string, content []byte) {
		var err error
		for n := 0; err == nil; n++ {
			err = os.WriteFile(filepath.Join(dir, fmt.Sprint(prefix, n)), content, 0o600)
		}
		v.Remount()
	}
	must(t, os.Mkdir(dir, 0o700))
	fill("large", content)
	// When ext4 flushes a large file, it may need a block of its reserve for the file's extent tree, and
	// retries forever if there is none. The reserve is therefore filled with files of one block.
	disk.ReleaseKernelReserve(v.Dir) // until the next mount
	fill("small", content[:4096])
	must(t, os.RemoveAll(dir))
	if len(v.Search(secret)) == 0 {
		t.Fatal("the search finds nothing before the migration")
	}
}

func (b *testBox) checkImage(v *fscrypttest.Volume) {
	b.t.Helper()
	must(b.t, clearkey.Erase(b.cfg.StateDir))
	if found := v.Search(secret, string(testKey[:])); len(found) > 0 {
		b.t.Errorf("the raw image contains %q", found)
	}
}

func (b *testBox) reportedFreeSpace() int64 {
	free, err := b.FreeSpace(func() (int64, error) { return vfs.FreeSpace(b.cfg.StateDir) })
	must(b.t, err)
	return free
}

func TestKernel_SharedDiskKeepsNoOriginals(t *testing.T) {
	b, v := newKernelBox(t, 64<<20, false)
	must(t, inOrder(b.encrypt, b.use, b.finish))
	b.checkDone()
	b.checkImage(v)
}

func TestKernel_AdministratorWipesSharedDisk(t *testing.T) {
	b, v := newKernelBox(t, 64<<20, false)
	writeAndDeleteSecrets(t, v)
	must(t, b.encrypt())
	if err := b.WipeSharedDisk(t.Context(), func(int) {}); !errors.Is(err, ErrUnfinished) {
		t.Errorf("before the chunks have moved: %v", err)
	}
	must(t, b.finish())
	before := b.reportedFreeSpace()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if err := b.WipeSharedDisk(ctx, func(int) { cancel() }); !errors.Is(err, context.Canceled) || b.IsWiped() || len(v.Search(secret)) == 0 {
		t.Fatalf("after an interruption: %v, IsWiped = %v; want an error and remaining plaintext", err, b.IsWiped())
	}
	var percent int
	must(t, b.WipeSharedDisk(t.Context(), func(p int) { percent = p }))
	if free := b.reportedFreeSpace(); !b.IsWiped() || percent != 100 || free < before-1<<20 {
		t.Errorf("IsWiped = %v at %d %%, with %d of %d bytes free", b.IsWiped(), percent, free, before)
	}
	b.checkDone()
	b.checkImage(v)
}

// A box purges deleted files when its free space drops, so the migration must never cause a drop.
func TestKernel_NearlyFullDiskLosesNoFreeSpaceAndIsWiped(t *testing.T) {
	b, v := newKernelBox(t, 128<<20, true)
	for b.reportedFreeSpace() > 64<<20 { // the space that a full box keeps in reserve
		b.addPlaintextChunks(1, 80_000)
	}
	writeAndDeleteSecrets(t, v)
	before := b.reportedFreeSpace()
	watch := func(op, path string) error {
		if free := b.reportedFreeSpace(); free < before-256<<10 {
			t.Fatalf("%d of %d bytes are free before %s %s", free, before, op, path)
		}
		return nil
	}
	must(t, b.encrypt())
	b.hook = watch
	if err := b.Run(t.Context()); !errors.Is(err, ErrRestartNeeded) {
		t.Fatalf("Run = %v", err)
	}
	b.restart()
	must(t, b.ReserveFreeSpace(t.Context()))
	b.restart()
	must(t, b.open())
	b.hook = watch
	must(t, b.Run(t.Context()))
	b.checkDone()
	b.checkImage(v)
}

func TestKernel_WipeYieldsToUploadsAndStartsOver(t *testing.T) {
	b, v := newKernelBox(t, 96<<20, true)
	writeAndDeleteSecrets(t, v)
	must(t, errors.Join(b.encrypt(), b.moveFiles(t.Context()), b.ReserveFreeSpace(t.Context())))
	for n := 0; b.reportedFreeSpace() > 24<<20; n++ {
		writeFile(t, b.inside(fmt.Sprint("uploads/", n)), strings.Repeat(secret, 100_000))
	}
	must(t, b.finishWipe(t.Context()))
	b.checkStage(Moving)
	must(t, b.finish())
	b.checkImage(v)
}

func TestKernel_ChunkWithCorruptContextCountsAsMissing(t *testing.T) {
	b, v := newKernelBox(t, 64<<20, false)
	must(t, inOrder(b.encrypt, b.finish))
	var st syscall.Stat_t
	must(t, syscall.Stat(b.inside(chunkName(b.chunks[0])), &st))
	b.closeStore()
	v.Remount() // the inode is now on the disk and not cached
	const extentsWithoutEncryption = 0x80000
	must(t, exec.Command("debugfs", "-w", "-R", fmt.Sprintf("sif <%d> flags %d", st.Ino, extentsWithoutEncryption), v.Image).Run())
	v.Remount()
	b.restart()
	must(t, b.open())
	if _, err := b.store.Get(chunk.Sum([]byte(b.chunks[0]))); !errors.Is(err, chunk.ErrMissing) {
		t.Errorf("Get = %v; want ErrMissing", err)
	}
}

// BenchmarkChunkStore reports how much more processor time an encrypted store needs. It alternates
// between two stores on one volume, so that the load of the machine affects both alike. The figure
// for uncached reads includes the kernel's worker threads, because those do the decryption.
func BenchmarkChunkStore(b *testing.B) {
	encrypted, v := newKernelBox(b, 1<<30, false)
	plain := newBox(b, Config{StateDir: filepath.Join(v.Dir, "plain")})
	plain.fs, encrypted.fs = vfs.OS{}, vfs.OS{}
	must(b, inOrder(plain.open, encrypted.encrypt, encrypted.finish, encrypted.open))
	cpuTime := func() float64 {
		var usage syscall.Rusage
		must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
		return float64(usage.Utime.Nano() + usage.Stime.Nano())
	}
	var put, get, uncached [2]float64
	data, random := make([]byte, chunk.MaxSize), rand.NewChaCha8([32]byte{})
	for b.Loop() {
		for i, store := range []*chunk.Store{plain.store, encrypted.store} {
			random.Read(data)
			start := cpuTime()
			h, putErr := store.Put(data)
			stored := cpuTime()
			content, getErr := store.Get(h)
			put[i], get[i] = put[i]+stored-start, get[i]+cpuTime()-stored
			store.RecycleBuffer(content)
			_, verifyErr := store.Verify(h) // evicts the chunk from the page cache
			kernelStart, start := fscrypttest.KernelWorkerTime(os.DirFS("/proc")), cpuTime()
			content, uncachedErr := store.Get(h)
			uncached[i] += cpuTime() - start + float64(max(0, fscrypttest.KernelWorkerTime(os.DirFS("/proc"))-kernelStart))
			store.RecycleBuffer(content)
			must(b, errors.Join(putErr, getErr, verifyErr, uncachedErr, os.Remove(filepath.Join([]string{plain.outside(""), encrypted.inside("")}[i], chunkName(string(data))))))
		}
	}
	b.ReportMetric(put[0]/float64(b.N)/1e6, "plain-put-cpu-ms")
	b.ReportMetric(100*(put[1]/put[0]-1), "%-more-put-cpu")
	b.ReportMetric(100*(get[1]/get[0]-1), "%-more-get-cpu")
	b.ReportMetric(uncached[0]/float64(b.N)/1e6, "plain-uncached-get-cpu-ms")
	b.ReportMetric(100*(uncached[1]/uncached[0]-1), "%-more-uncached-get-cpu")
}

func TestKernel_ReplaceSecretFileLeavesNoOldContent(t *testing.T) {
	v := fscrypttest.Mount(t, 16<<20)
	path := filepath.Join(v.Dir, "seed.toml")
	must(t, errors.Join(ReplaceSecretFile(path, []byte(strings.Repeat(secret, 2000))), ReplaceSecretFile(path, []byte("new content"))))
	if found := v.Search(secret, "new content"); len(found) != 1 || found[0] == secret {
		t.Errorf("the raw image contains %q", found)
	}
}
