package thumbnail

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"syscall"
	"time"

	"redhen/appliance/media/downscale"
	"redhen/appliance/media/resample"
)

// Memory limits of a child process, in bytes.
const (
	childSoftMemoryLimitBytes = 96 << 20  // above this, the garbage collector runs immediately
	childHardMemoryLimitBytes = 256 << 20 // at this point the process crashes
)

// RunChild is the main function of the program when it is started with ChildCommand. It generates
// the thumbnail that the Generator at the other end of in and out requests. It permanently limits
// the memory of the process, so the process must exit when RunChild returns.
func RunChild(in io.Reader, out io.Writer) error {
	limitMemory()
	done := make(chan error, 1)
	go func() { done <- handleJob(in, out) }() // ends at the latest when the process exits
	select {
	case err := <-done:
		return err
	case <-time.After(2 * maxTimeoutFactor * defaultChildTimeout): // the parent must have died, or it would have killed this process by now
		return errors.New("generate thumbnail: timed out")
	}
}

// limitMemory limits the memory of the process as far as the system allows. The decoders also have
// limits of their own.
func limitMemory() {
	debug.SetMemoryLimit(childSoftMemoryLimitBytes)
	os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0) // makes the OOM killer choose this child process instead of the main server process
	statm, _ := os.ReadFile("/proc/self/statm")
	var other, pages uint64
	if _, err := fmt.Sscan(string(statm), &other, &other, &other, &other, &other, &pages); err == nil {
		limit := pages*uint64(os.Getpagesize()) + childHardMemoryLimitBytes
		syscall.Setrlimit(syscall.RLIMIT_DATA, &syscall.Rlimit{Cur: limit, Max: limit})
	}
}

func handleJob(in io.Reader, out io.Writer) error {
	var j childJob
	if err := binary.Read(in, binary.BigEndian, &j); err != nil {
		return fmt.Errorf("read which picture is wanted: %w", err)
	}
	size := resample.Size{Width: int(min(max(j.Width, 1), MaxSidePixels)), Height: int(min(max(j.Height, 1), MaxSidePixels)), CropToFill: j.ShouldCrop}
	jpeg, _ := downscale.Thumbnail(io.NewSectionReader(parentFileReader{in, out}, 0, j.FileSize), size) // the reason for a failure does not matter
	if err := binary.Write(out, binary.BigEndian, childMessage{resultMarkerOffset, int64(len(jpeg))}); err != nil {
		return fmt.Errorf("send thumbnail: %w", err)
	}
	_, err := out.Write(jpeg)
	return err
}

// parentFileReader reads the source file by requesting byte ranges from the parent process. Only
// one goroutine may read from it.
type parentFileReader struct {
	in  io.Reader
	out io.Writer
}

func (p parentFileReader) ReadAt(b []byte, at int64) (int, error) {
	if err := binary.Write(p.out, binary.BigEndian, childMessage{at, int64(len(b))}); err != nil {
		return 0, err
	}
	return io.ReadFull(p.in, b)
}
