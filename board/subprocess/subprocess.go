// Package subprocess runs a system program as a child process. The child exits when the parent
// does, and its output goes to the log.
package subprocess

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"time"
)

const (
	stopTimeout        = 5 * time.Second // how long a child may take to exit after a signal
	outputDrainTimeout = time.Second     // how long to wait for output from a child's descendants after the child exits
)

// Child is a running child process.
type Child struct {
	cmd    *exec.Cmd
	exited chan struct{} // closed when the child has exited
}

// Start starts a program. Its output is logged at debug level, or discarded if log is nil.
func Start(log *slog.Logger, program string, args ...string) (*Child, error) {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	c := &Child{cmd: exec.Command(program, args...), exited: make(chan struct{})}
	r, w := io.Pipe()
	c.cmd.Stdout, c.cmd.Stderr, c.cmd.WaitDelay = w, w, outputDrainTimeout
	c.cmd.SysProcAttr = childAttributes()
	started := make(chan error)
	go func() { // exits with the child
		// The kernel sends the parent-death signal (Pdeathsig) as soon as the OS thread that
		// started the child exits, even if this process is still running. This goroutine holds on
		// to the thread, so that the child is not killed early.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := c.cmd.Start()
		started <- err
		if err != nil {
			return
		}
		_ = c.cmd.Wait()               // callers only need to know that the child has exited
		c.signalGroup(syscall.SIGKILL) // kill any processes that the child left behind
		w.Close()
		close(c.exited)
	}()
	if err := <-started; err != nil {
		return nil, fmt.Errorf("start %s: %w", filepath.Base(program), err)
	}
	go logOutput(log, filepath.Base(program), r) // exits with the child
	return c, nil
}

// logOutput logs a child's output line by line.
func logOutput(log *slog.Logger, program string, r io.Reader) {
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		log.Debug(program, "says", lines.Text())
	}
	io.Copy(io.Discard, r) // an overlong line stops the scanner, but must not block the child
}

// Exited returns a channel that is closed when the child has exited.
func (c *Child) Exited() <-chan struct{} { return c.exited }

// Stop terminates the child and waits until it has exited. It may be called more than once.
func (c *Child) Stop() {
	for _, s := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		select {
		case <-c.exited:
			return
		default:
		}
		c.signalGroup(s)
		t := time.NewTimer(stopTimeout)
		select {
		case <-c.exited:
			t.Stop()
			return
		case <-t.C:
		}
	}
	<-c.exited
}

// signalGroup sends a signal to the child's process group. The error is ignored, because the call
// fails only if all those processes have exited.
func (c *Child) signalGroup(s syscall.Signal) { _ = syscall.Kill(-c.cmd.Process.Pid, s) }

// Supervise runs a program until ctx is done. Whenever the program exits, it is restarted after
// restartDelay.
func Supervise(ctx context.Context, log *slog.Logger, restartDelay time.Duration, program string, args ...string) error {
	for ctx.Err() == nil {
		c, err := Start(log, program, args...)
		if err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			c.Stop()
			return nil
		case <-c.Exited():
		}
		t := time.NewTimer(restartDelay)
		select {
		case <-ctx.Done():
		case <-t.C:
		}
		t.Stop()
	}
	return nil
}
