package thumbnail

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"runtime/debug"
	"time"
)

// ChildCommand is the only argument with which the program is a child that makes one picture: see Serve.
const ChildCommand = "make-small-picture"

const (
	mainPackage     = "redhen/cmd/redhen" // the program that knows Command
	maxMessageBytes = 32 << 20            // bytes that a child may ask for, or bring
)

// childJob is what a child reads first.
type childJob struct {
	FileSize      int64 // of the file
	Width, Height int32
	Crop          bool
}

// childMessage is what a child writes: that it wants Length bytes of the file from At on, which are
// sent to it; or at last, with resultOffset, that so many bytes of JPEG follow. None say that there is none.
type childMessage struct{ Offset, Length int64 }

const resultOffset = -1

// selfExecutable returns the file of the running program, whatever an update did to its name; nothing
// if it is another than redhen. A test is: its package ends in ".test".
func selfExecutable() string {
	if info, ok := debug.ReadBuildInfo(); ok && info.Path == mainPackage {
		return "/proc/self/exe"
	}
	return ""
}

// decodeInChild has a child make a picture. Without an error, nil says that there never will be one:
// the child said so, or it crashed over the file, or it needed too much memory or time.
func (m *Generator) decodeInChild(ctx context.Context, src *trackedFile, size Size) ([]byte, error) {
	limited, cancel := context.WithTimeout(ctx, m.cfg.ChildTimeout)
	defer cancel()
	cmd := exec.CommandContext(limited, m.cfg.ChildProgram, ChildCommand)
	cmd.Args[0], cmd.Env, cmd.Dir = "redhen", []string{}, "/"
	stdin, stdout, err := startWithPipes(cmd)
	if err != nil {
		return nil, fmt.Errorf("start the maker of a picture: %w", err)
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
	case limited.Err() != nil && src.readTime < m.cfg.ChildTimeout/4:
		return nil, nil
	case src.wasRead && cmd.ProcessState.ExitCode() > 0:
		return nil, nil
	}
	return nil, fmt.Errorf("make a picture: %w", errors.Join(err, waitErr)) // the box was short of memory, or its bytes came slowly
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

// exchangeWithChild gives a child its job and the bytes that it wants: of a film that is a small part.
func exchangeWithChild(stdin io.Writer, stdout io.Reader, src *trackedFile, size Size) ([]byte, error) {
	if err := binary.Write(stdin, binary.BigEndian, childJob{src.size, int32(size.Width), int32(size.Height), size.Crop}); err != nil {
		return nil, err
	}
	for buffer := make([]byte, 64<<10); ; {
		var m childMessage
		if err := binary.Read(stdout, binary.BigEndian, &m); err != nil {
			return nil, err
		}
		switch {
		case m.Length < 0 || m.Length > maxMessageBytes || m.Offset < resultOffset || m.Offset != resultOffset && m.Offset > src.size-m.Length:
			return nil, fmt.Errorf("the child wants %d bytes at %d", m.Length, m.Offset)
		case m.Offset == resultOffset && m.Length == 0:
			return nil, nil
		case m.Offset == resultOffset:
			jpeg := make([]byte, m.Length)
			_, err := io.ReadFull(stdout, jpeg)
			return jpeg, err
		}
		if _, err := io.CopyBuffer(struct{ io.Writer }{stdin}, io.NewSectionReader(src, m.Offset, m.Length), buffer); err != nil {
			return nil, err
		}
	}
}

// trackedFile is a file that remembers what says nothing about its picture: that it could not be
// read, or only slowly.
type trackedFile struct {
	file     io.ReaderAt
	size     int64
	wasRead  bool
	readTime time.Duration
	readErr  error
}

func (s *trackedFile) ReadAt(b []byte, at int64) (int, error) {
	began := time.Now()
	n, err := s.file.ReadAt(b, at)
	s.wasRead, s.readTime = true, s.readTime+time.Since(began)
	if err != nil && !errors.Is(err, io.EOF) {
		s.readErr = err
	}
	return n, err
}
