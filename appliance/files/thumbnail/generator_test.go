package thumbnail

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/media/downscale"
	"redhen/appliance/media/heif/heiftest"
)

// TestMain also acts as the child process. With the argument "greedy", it requests too much memory
// and prints the result.
func TestMain(m *testing.M) {
	switch os.Args[len(os.Args)-1] {
	case ChildCommand:
		RunChild(os.Stdin, os.Stdout)
		writePeakMemory()
		syscall.Exit(0) // with os.Exit, the race detector would wait for a second
	case "greedy":
		limitMemory()
		_, err := syscall.Mmap(-1, 0, childHardMemoryLimitBytes+64<<20, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_PRIVATE|syscall.MAP_ANON)
		fmt.Print(err)
		syscall.Exit(0)
	}
	os.Exit(m.Run())
}

// writePeakMemory writes the peak memory use of the child to the file named by the environment
// variable PEAK, if that is set.
func writePeakMemory() {
	if path := os.Getenv("PEAK"); path != "" {
		status, _ := os.ReadFile("/proc/self/status")
		_, peak, _ := bytes.Cut(status, []byte("VmHWM:"))
		os.WriteFile(path, peak, 0o600)
	}
}

// writeChildScript writes a shell script for use as Config.ChildProgram. It returns the script's
// path and a function that counts how often the script was started. Within the script, $child is a
// real child program.
func writeChildScript(t testing.TB, text string) (program string, starts func() int) {
	t.Helper()
	child, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	program = filepath.Join(t.TempDir(), "child")
	if err := os.WriteFile(program, fmt.Appendf(nil, "#!/bin/sh\necho >>\"$0.starts\"\nchild='%s'\n%s\n", child, text), 0o700); err != nil {
		t.Fatal(err)
	}
	return program, func() int {
		b, _ := os.ReadFile(program + ".starts")
		return len(b)
	}
}

const (
	realChildScript      = `exec "$child" "$1"`
	requestOneByteScript = `printf '\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\1'; head -c 18 >/dev/null; ` // acts as a child that requests one byte of the file, then reads its job and that byte
)

// noisyJPEG returns a JPEG with enough noise to be as large as a camera's.
func noisyJPEG(width, height int) []byte {
	img := image.NewYCbCr(image.Rect(0, 0, width, height), image.YCbCrSubsampleRatio420)
	random := rand.New(rand.NewPCG(1, 2))
	for i := range img.Y {
		img.Y[i] = byte(i%width*200/width + random.IntN(16))
	}
	var b bytes.Buffer
	jpeg.Encode(&b, img, &jpeg.Options{Quality: 85}) // never fails when writing to memory
	return b.Bytes()
}

type testSpace struct {
	*spacetest.Store
	fs *space.FS
}

func newTestSpace(t testing.TB) testSpace {
	s := spacetest.New(t)
	return testSpace{s, space.New(space.Config{Store: s, Account: "0000000000616461"})}
}

func (s testSpace) putAndOpen(t testing.TB, name string, b []byte) *space.File {
	t.Helper()
	if _, err := s.fs.Put(t.Context(), "/"+name, bytes.NewReader(b), space.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	file, err := s.fs.Open(t.Context(), "/"+name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	return file
}

func dimensionsOrError(b []byte, err error) string {
	if err != nil {
		return err.Error()
	}
	c, _ := jpeg.DecodeConfig(bytes.NewReader(b))
	return fmt.Sprintf("%dx%d", c.Width, c.Height)
}

func TestGenerate_ChildMatchesInProcessResult(t *testing.T) {
	s := newTestSpace(t)
	program, _ := writeChildScript(t, realChildScript)
	inProcess, withChild := New(Config{}), New(Config{ChildProgram: program})
	if inProcess.cfg.ChildProgram != "" {
		t.Fatalf("a test would start %s", inProcess.cfg.ChildProgram)
	}
	ifHEVC := func(size string) string {
		return map[bool]string{true: size, false: ErrNoThumbnail.Error()}[downscale.SupportsHEVC]
	}
	for name, c := range map[string]struct {
		file []byte
		want string
	}{
		"a.jpg":      {noisyJPEG(300, 150), "64x32"},
		"no ending":  {noisyJPEG(50, 100), "32x64"},
		"a.heic":     {heiftest.HEICImage{Width: 128, Height: 96}.Bytes(), ifHEVC("64x48")},
		"a.mov":      {[]byte(heiftest.SampleVideo), ifHEVC("32x64")},
		"broken.jpg": {noisyJPEG(300, 150)[:1000], ErrNoThumbnail.Error()},
		"empty.jpg":  {nil, ErrNoThumbnail.Error()},
		"a.txt":      {[]byte("red hens"), ErrNoThumbnail.Error()},
	} {
		file := s.putAndOpen(t, name, c.file)
		want, _ := inProcess.Generate(t.Context(), file, Size{Width: 60, Height: 60})
		got, err := withChild.Generate(t.Context(), file, Size{Width: 60, Height: 60})
		if dimensionsOrError(got, err) != c.want || !bytes.Equal(got, want) {
			t.Errorf("%s: got %s in %d bytes, want %s in %d", name, dimensionsOrError(got, err), len(got), c.want, len(want))
		}
	}
}

func TestGenerate_SerializesAndDeduplicatesRequests(t *testing.T) {
	s := newTestSpace(t)
	program, starts := writeChildScript(t, `mkdir "$0.busy" || exit 1; "$child" "$1"; rmdir "$0.busy"`)
	m := New(Config{ChildProgram: program})
	files := []*space.File{s.putAndOpen(t, "a.jpg", noisyJPEG(90, 90)), s.putAndOpen(t, "a.jpg", noisyJPEG(90, 45))} // two versions of one file
	var wg sync.WaitGroup
	for i := range 20 {
		wg.Go(func() {
			if got, want := dimensionsOrError(m.Generate(t.Context(), files[i%2], Size{Width: 40 + i})), []string{"64x64", "64x32"}[i%2]; got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
	if wg.Wait(); starts() != 2 {
		t.Errorf("%d children", starts())
	}
}

func TestGenerate_RetriesInterruptedChild(t *testing.T) {
	file := newTestSpace(t).putAndOpen(t, "a.jpg", noisyJPEG(16, 16))
	for name, c := range map[string]struct {
		child   string
		timeout time.Duration
	}{
		"it crashes over the file": {requestOneByteScript + "exit 2", 0},
		"it takes too long":        {"exec sleep 60", 100 * time.Millisecond},
		"it cannot begin":          {"exit 2", 0},
		"the kernel kills it":      {requestOneByteScript + "kill -9 $$", 0},
		"it wants what is not":     {`printf '\0\0\0\0\0\0\0\0\0\0\0\0\0\1\0\0'; cat >/dev/null`, 0},
	} {
		program, _ := writeChildScript(t, c.child)
		m := New(Config{ChildProgram: program, ChildTimeout: c.timeout})
		_, err := m.Generate(t.Context(), file, Size{64, 64, true})
		if !errors.Is(err, ErrRetryLater) {
			t.Errorf("%s: got %v, want ErrRetryLater", name, err)
		}
		m.cfg.ChildProgram = ""
		if _, err := m.Generate(t.Context(), file, Size{64, 64, true}); err != nil {
			t.Errorf("%s: the retry failed: %v", name, err)
		}
	}
}

func TestGenerate_DoesNotStartChildDuringBackOff(t *testing.T) {
	file := newTestSpace(t).putAndOpen(t, "a.jpg", noisyJPEG(16, 16))
	program, starts := writeChildScript(t, "kill -9 $$")
	m := New(Config{ChildProgram: program})
	for range 5 {
		if _, err := m.Generate(t.Context(), file, Size{}); !errors.Is(err, ErrRetryLater) {
			t.Errorf("got %v, want ErrRetryLater", err)
		}
	}
	if starts() != 2 {
		t.Errorf("started %d children, want 2", starts())
	}
}

func TestRetryTracker_BacksOffWithoutGivingUp(t *testing.T) {
	var tracker retryTracker
	k, now := retryKey{fileVersion: "a"}, time.Unix(0, 0)
	for i, minutes := range []time.Duration{0, 1, 2, 4, 8, 16, 32, 64, 128, 256, 360, 360} {
		if factor, err := tracker.check(k, now); err != nil || factor != min(i+1, 4) {
			t.Fatalf("attempt %d: time limit factor %d, %v", i, factor, err)
		}
		if tracker.record(k, now, ErrRetryLater) {
			t.Fatalf("timeout %d is final", i)
		}
		now = now.Add(minutes * time.Minute)
		if _, err := tracker.check(k, now.Add(-time.Second)); err == nil {
			t.Fatalf("attempt %d is retried too early", i)
		}
	}
	for i, want := range []bool{false, false, true} {
		if got := tracker.record(k, now, errChildCrashed); got != want {
			t.Errorf("crash %d: final is %v, want %v", i, got, want)
		}
	}
}

func TestGenerate_CancellationKillsChild(t *testing.T) {
	file := newTestSpace(t).putAndOpen(t, "a.jpg", noisyJPEG(16, 16))
	program, _ := writeChildScript(t, "exec sleep 60")
	m := New(Config{ChildProgram: program})
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := m.Generate(ctx, file, Size{}); !errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
	m.cfg.ChildProgram = ""
	if _, err := m.Generate(t.Context(), file, Size{}); err != nil {
		t.Errorf("afterwards: %v", err)
	}
}

// halfAvailableFile is a file whose second half is on an unreachable box.
type halfAvailableFile []byte

func (h halfAvailableFile) ReadAt(b []byte, at int64) (int, error) {
	if n := copy(b, h[min(int(at), len(h)/2):len(h)/2]); n < len(b) {
		return n, space.ErrContentUnavailable
	}
	return len(b), nil
}

func TestDecode_UnavailableContentIsTemporaryError(t *testing.T) {
	program, _ := writeChildScript(t, realChildScript)
	b := noisyJPEG(300, 300)
	for _, m := range []*Generator{New(Config{}), New(Config{ChildProgram: program})} {
		if _, err := m.decode(t.Context(), &errorTrackingFile{file: halfAvailableFile(b), size: int64(len(b))}, Size{64, 64, true}, time.Minute); !errors.Is(err, space.ErrContentUnavailable) {
			t.Errorf("with %q: %v", m.cfg.ChildProgram, err)
		}
	}
}

func TestChild_MemoryIsLimited(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has the hard limit")
	}
	program, _ := writeChildScript(t, `exec "$child" greedy`)
	if out, err := exec.Command(program).Output(); string(out) != syscall.ENOMEM.Error() {
		t.Errorf("%s, %v", out, err)
	}
}

func TestMayHaveThumbnail(t *testing.T) {
	for _, c := range []struct {
		name string
		size int64
		want bool
	}{
		{"a.JPG", 60 << 20, true}, {"a.jpg", 101 << 20, false}, {"a.jpg", 0, false}, {"a.png", 60 << 20, false},
		{"a.tif", 300 << 20, true}, {"a.CR3", 80 << 20, true}, {"a.tif", 3 << 30, false},
		{"a.heic", 2 << 20, downscale.SupportsHEVC}, {"a.mov", 8 << 30, downscale.SupportsHEVC}, {"a.pdf", 9, false}, {"a", 9, false},
	} {
		if MayHaveThumbnail(c.name, c.size) != c.want {
			t.Errorf("%+v", c)
		}
	}
}

// BenchmarkOf uses child processes to generate thumbnails of 12-megapixel images and of all files
// that match the pattern in REDHEN_PHOTOS.
func BenchmarkOf(b *testing.B) {
	s := newTestSpace(b)
	files := []*space.File{s.putAndOpen(b, "12mp.jpg", noisyJPEG(4032, 3024)), s.putAndOpen(b, "12mp.heic", heiftest.HEICImage{Width: 4032, Height: 3024}.Bytes())}
	paths, _ := filepath.Glob(os.Getenv("REDHEN_PHOTOS"))
	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil {
			b.Fatal(err)
		}
		files = append(files, s.putAndOpen(b, filepath.Base(path), content))
	}
	program, _ := writeChildScript(b, `PEAK="$0.peak" `+realChildScript)
	for _, file := range files {
		for _, side := range []int{256, 1600} {
			b.Run(fmt.Sprint(file.Info().Name, "/", side), func(b *testing.B) {
				before := childCPUTime()
				for b.Loop() {
					if _, err := New(Config{ChildProgram: program}).Generate(b.Context(), file, Size{Width: side, Height: side}); err != nil {
						b.Fatal(err)
					}
				}
				var kB float64
				peak, _ := os.ReadFile(program + ".peak")
				fmt.Sscan(string(peak), &kB)
				b.ReportMetric(kB/1024, "peak-MB")
				b.ReportMetric((childCPUTime()-before).Seconds()/float64(b.N), "cpu-s/op")
			})
		}
	}
}

func childCPUTime() time.Duration {
	var used syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_CHILDREN, &used)
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}
