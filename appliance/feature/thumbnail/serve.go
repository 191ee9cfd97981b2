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
	softMemory = 96 << 20  // from here on it collects its garbage at once
	hardMemory = 256 << 20 // here it crashes
)

// Serve is all that the program does when it is started with Command: it makes the picture
// that the Maker at the other end of in and out asks for. It bounds the memory of its
// process for good, which must end when it returns.
func Serve(in io.Reader, out io.Writer) error {
	confine()
	done := make(chan error, 1)
	go func() { done <- serve(in, out) }() // ends with the process at the latest
	select {
	case err := <-done:
		return err
	case <-time.After(2 * defaultPatience): // a Maker that still lived would have ended it
		return errors.New("make a picture: it takes too long")
	}
}

// confine does what the system allows; the decoders have limits of their own.
func confine() {
	debug.SetMemoryLimit(softMemory)
	os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0) // when memory runs out, not the box is killed
	statm, _ := os.ReadFile("/proc/self/statm")
	var other, pages uint64
	if _, err := fmt.Sscan(string(statm), &other, &other, &other, &other, &other, &pages); err == nil {
		limit := pages*uint64(os.Getpagesize()) + hardMemory
		syscall.Setrlimit(syscall.RLIMIT_DATA, &syscall.Rlimit{Cur: limit, Max: limit})
	}
}

func serve(in io.Reader, out io.Writer) error {
	var j job
	if err := binary.Read(in, binary.BigEndian, &j); err != nil {
		return fmt.Errorf("read which picture is wanted: %w", err)
	}
	size := resample.Size{Width: int(min(max(j.Width, 1), MaxSide)), Height: int(min(max(j.Height, 1), MaxSide)), Crop: j.Crop}
	jpeg, _ := downscale.Picture(io.NewSectionReader(parent{in, out}, 0, j.Bytes), size) // why there is none changes nothing
	if err := binary.Write(out, binary.BigEndian, message{atEnd, int64(len(jpeg))}); err != nil {
		return fmt.Errorf("send a picture: %w", err)
	}
	_, err := out.Write(jpeg)
	return err
}

// parent is the file as a child sees it. One goroutine reads it.
type parent struct {
	in  io.Reader
	out io.Writer
}

func (p parent) ReadAt(b []byte, at int64) (int, error) {
	if err := binary.Write(p.out, binary.BigEndian, message{at, int64(len(b))}); err != nil {
		return 0, err
	}
	return io.ReadFull(p.in, b)
}
