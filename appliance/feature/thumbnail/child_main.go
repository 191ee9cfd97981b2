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

// The memory of a child, in bytes.
const (
	softMemoryLimit = 96 << 20  // from here on it collects its garbage at once
	hardMemoryLimit = 256 << 20 // here it crashes
)

// RunChild is all that the program does when it is started with Command: it makes the picture
// that the Maker at the other end of in and out asks for. It bounds the memory of its
// process for good, which must end when it returns.
func RunChild(in io.Reader, out io.Writer) error {
	limitMemory()
	done := make(chan error, 1)
	go func() { done <- handleJob(in, out) }() // ends with the process at the latest
	select {
	case err := <-done:
		return err
	case <-time.After(2 * defaultChildTimeout): // a Maker that still lived would have ended it
		return errors.New("make a picture: it takes too long")
	}
}

// limitMemory does what the system allows; the decoders have limits of their own.
func limitMemory() {
	debug.SetMemoryLimit(softMemoryLimit)
	os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0) // when memory runs out, not the box is killed
	statm, _ := os.ReadFile("/proc/self/statm")
	var other, pages uint64
	if _, err := fmt.Sscan(string(statm), &other, &other, &other, &other, &other, &pages); err == nil {
		limit := pages*uint64(os.Getpagesize()) + hardMemoryLimit
		syscall.Setrlimit(syscall.RLIMIT_DATA, &syscall.Rlimit{Cur: limit, Max: limit})
	}
}

func handleJob(in io.Reader, out io.Writer) error {
	var j childJob
	if err := binary.Read(in, binary.BigEndian, &j); err != nil {
		return fmt.Errorf("read which picture is wanted: %w", err)
	}
	size := resample.Size{Width: int(min(max(j.Width, 1), MaxSidePixels)), Height: int(min(max(j.Height, 1), MaxSidePixels)), Crop: j.Crop}
	jpeg, _ := downscale.Thumbnail(io.NewSectionReader(parentFileReader{in, out}, 0, j.FileSize), size) // why there is none changes nothing
	if err := binary.Write(out, binary.BigEndian, childMessage{resultOffset, int64(len(jpeg))}); err != nil {
		return fmt.Errorf("send a picture: %w", err)
	}
	_, err := out.Write(jpeg)
	return err
}

// parentFileReader is the file as a child sees it. One goroutine reads it.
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
