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

// Command is the only argument with which the program is a child that makes one picture: see Serve.
const Command = "make-small-picture"

const (
	mainPackage = "redhen/cmd/redhen" // the program that knows Command
	maxMessage  = 32 << 20            // bytes that a child may ask for, or bring
)

// job is what a child reads first.
type job struct {
	Bytes         int64 // of the file
	Width, Height int32
	Crop          bool
}

// message is what a child writes: that it wants Length bytes of the file from At on, which are
// sent to it; or at last, with atEnd, that so many bytes of JPEG follow. None say that there is none.
type message struct{ At, Length int64 }

const atEnd = -1

// self returns the file of the running program, whatever an update did to its name; nothing
// if it is another than redhen. A test is: its package ends in ".test".
func self() string {
	if info, ok := debug.ReadBuildInfo(); ok && info.Path == mainPackage {
		return "/proc/self/exe"
	}
	return ""
}

// inChild has a child make a picture. Without an error, nil says that there never will be one:
// the child said so, or it crashed over the file, or it needed too much memory or time.
func (m *Maker) inChild(ctx context.Context, from *source, size Size) ([]byte, error) {
	limited, end := context.WithTimeout(ctx, m.cfg.Patience)
	defer end()
	cmd := exec.CommandContext(limited, m.cfg.Program, Command)
	cmd.Args[0], cmd.Env, cmd.Dir = "redhen", []string{}, "/"
	to, answers, err := start(cmd)
	if err != nil {
		return nil, fmt.Errorf("start the maker of a picture: %w", err)
	}
	jpeg, err := talk(to, answers, from, size)
	to.Close()
	answers.Close()
	ended := cmd.Wait()
	switch {
	case err == nil:
		return jpeg, nil
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case limited.Err() != nil && from.waited < m.cfg.Patience/4:
		return nil, nil
	case from.asked && cmd.ProcessState.ExitCode() > 0:
		return nil, nil
	}
	return nil, fmt.Errorf("make a picture: %w", errors.Join(err, ended)) // the box was short of memory, or its bytes came slowly
}

func start(cmd *exec.Cmd) (to io.WriteCloser, from io.ReadCloser, err error) {
	if to, err = cmd.StdinPipe(); err != nil {
		return nil, nil, err
	}
	if from, err = cmd.StdoutPipe(); err != nil {
		return nil, nil, err
	}
	return to, from, cmd.Start()
}

// talk gives a child its job and the bytes that it wants: of a film that is a small part.
func talk(to io.Writer, answers io.Reader, from *source, size Size) ([]byte, error) {
	if err := binary.Write(to, binary.BigEndian, job{from.size, int32(size.Width), int32(size.Height), size.Crop}); err != nil {
		return nil, err
	}
	for buffer := make([]byte, 64<<10); ; {
		var m message
		if err := binary.Read(answers, binary.BigEndian, &m); err != nil {
			return nil, err
		}
		switch {
		case m.Length < 0 || m.Length > maxMessage || m.At < atEnd || m.At != atEnd && m.At > from.size-m.Length:
			return nil, fmt.Errorf("the child wants %d bytes at %d", m.Length, m.At)
		case m.At == atEnd && m.Length == 0:
			return nil, nil
		case m.At == atEnd:
			jpeg := make([]byte, m.Length)
			_, err := io.ReadFull(answers, jpeg)
			return jpeg, err
		}
		if _, err := io.CopyBuffer(struct{ io.Writer }{to}, io.NewSectionReader(from, m.At, m.Length), buffer); err != nil {
			return nil, err
		}
	}
}

// source is a file that remembers what says nothing about its picture: that it could not be
// read, or only slowly.
type source struct {
	file   io.ReaderAt
	size   int64
	asked  bool
	waited time.Duration
	err    error
}

func (s *source) ReadAt(b []byte, at int64) (int, error) {
	began := time.Now()
	n, err := s.file.ReadAt(b, at)
	s.asked, s.waited = true, s.waited+time.Since(began)
	if err != nil && !errors.Is(err, io.EOF) {
		s.err = err
	}
	return n, err
}
