package thumbnail

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"time"
)

// ChildCommand is the single command-line argument that starts the program as a child process that
// generates one thumbnail. See [RunChild].
const ChildCommand = "make-small-picture"

const (
	redhenMainPackagePath = "redhen/cmd/redhen" // the program that implements ChildCommand
	maxChildMessageBytes  = 32 << 20            // the most bytes that a child may request or return
)

// childJob is the first message that a child process reads.
type childJob struct {
	FileSize      int64 // size of the source file
	Width, Height int32
	ShouldCrop    bool
}

// childMessage is a message from the child process. Normally it requests Length bytes of the file
// from Offset on, which the parent then sends. The last message has the offset resultMarkerOffset
// and announces that Length bytes of JPEG follow. A length of zero there means that no thumbnail
// can be generated.
type childMessage struct{ Offset, Length int64 }

// resultMarkerOffset is the Offset of the childMessage that announces the result.
const resultMarkerOffset = -1

// selfExecutable returns a path to the running executable that stays valid even if an update has
// renamed the file. It returns "" if the program is not redhen. That includes tests, whose package
// path ends in ".test".
func selfExecutable() string {
	if info, ok := debug.ReadBuildInfo(); !ok || info.Path != redhenMainPackagePath {
		return ""
	}
	if runtime.GOOS == "linux" {
		return "/proc/self/exe"
	}
	path, _ := os.Executable() // "" on error; redhen updates itself only on Linux
	return path
}

// decodeInChild generates a thumbnail in a child process. A nil result without an error means that
// the child found the file undecodable. If the child gives no answer, the error is [ErrRetryLater].
func (g *Generator) decodeInChild(ctx context.Context, src *errorTrackingFile, size Size, timeout time.Duration) ([]byte, error) {
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	cmd := exec.CommandContext(limited, g.cfg.ChildProgram, ChildCommand)
	cmd.Args[0], cmd.Env, cmd.Dir = "redhen", []string{}, "/"
	stdin, stdout, err := startWithPipes(cmd)
	if err != nil {
		return nil, fmt.Errorf("%w: start the process: %v", ErrRetryLater, err)
	}
	jpeg, err := exchangeWithChild(stdin, stdout, src, size)
	stdin.Close()
	stdout.Close()
	waitErr := cmd.Wait()
	switch {
	case err == nil:
		return jpeg, nil
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case limited.Err() != nil:
		return nil, fmt.Errorf("%w: no result after %v", ErrRetryLater, timeout)
	case src.wasRead && cmd.ProcessState.ExitCode() > 0:
		return nil, errChildCrashed
	}
	return nil, fmt.Errorf("%w: %v", ErrRetryLater, errors.Join(err, waitErr))
}

func startWithPipes(cmd *exec.Cmd) (stdin io.WriteCloser, stdout io.ReadCloser, err error) {
	if stdin, err = cmd.StdinPipe(); err != nil {
		return nil, nil, err
	}
	if stdout, err = cmd.StdoutPipe(); err != nil {
		return nil, nil, err
	}
	return stdin, stdout, cmd.Start()
}

// exchangeWithChild sends the thumbnail child process its job and then the byte ranges of src that
// it requests, and returns the JPEG that the child produces. For a video, the requested ranges are
// only a small part of the file.
func exchangeWithChild(stdin io.Writer, stdout io.Reader, src *errorTrackingFile, size Size) ([]byte, error) {
	if err := binary.Write(stdin, binary.BigEndian, childJob{src.size, int32(size.Width), int32(size.Height), size.CropToFill}); err != nil {
		return nil, err
	}
	for buffer := make([]byte, 64<<10); ; {
		var m childMessage
		if err := binary.Read(stdout, binary.BigEndian, &m); err != nil {
			return nil, err
		}
		switch {
		case m.Length < 0 || m.Length > maxChildMessageBytes || m.Offset < resultMarkerOffset || m.Offset != resultMarkerOffset && m.Offset > src.size-m.Length:
			return nil, fmt.Errorf("thumbnail process requested %d bytes at offset %d", m.Length, m.Offset)
		case m.Offset == resultMarkerOffset && m.Length == 0:
			return nil, nil
		case m.Offset == resultMarkerOffset:
			jpeg := make([]byte, m.Length)
			_, err := io.ReadFull(stdout, jpeg)
			return jpeg, err
		}
		if _, err := io.CopyBuffer(struct{ io.Writer }{stdin}, io.NewSectionReader(src, m.Offset, m.Length), buffer); err != nil {
			return nil, err
		}
	}
}

// errorTrackingFile is a file that records read errors, because a decode that fails due to a read
// error must not be cached as a file that has no thumbnail.
type errorTrackingFile struct {
	file    io.ReaderAt
	size    int64
	wasRead bool
	readErr error
}

func (f *errorTrackingFile) ReadAt(b []byte, at int64) (int, error) {
	n, err := f.file.ReadAt(b, at)
	f.wasRead = true
	if err != nil && !errors.Is(err, io.EOF) {
		f.readErr = err
	}
	return n, err
}
