// Package subprocess runs a program of the system as a child of this one: it ends when the
// parent does, and what it says goes to the log.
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
	stopTimeout        = 5 * time.Second // how long a child may take to end when it is asked to
	outputDrainTimeout = time.Second     // how long what it says may come after it, from children of its own
)

// Child is a program that runs.
type Child struct {
	cmd     *exec.Cmd
	exited  chan struct{} // closed after err is set
	waitErr error
}

// Start starts a program. What it says is logged at the level of debugging; a nil
// logger drops it.
func Start(log *slog.Logger, program string, args ...string) (*Child, error) {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	c := &Child{cmd: exec.Command(program, args...), exited: make(chan struct{})}
	r, w := io.Pipe()
	c.cmd.Stdout, c.cmd.Stderr, c.cmd.WaitDelay = w, w, outputDrainTimeout
	c.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	started := make(chan error)
	go func() { // ends with the child
		// The signal comes when the thread that started the child ends, so it stays.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := c.cmd.Start()
		started <- err
		if err != nil {
			return
		}
		c.waitErr = c.cmd.Wait()
		c.signalGroup(syscall.SIGKILL) // whom it left
		w.Close()
		close(c.exited)
	}()
	if err := <-started; err != nil {
		return nil, fmt.Errorf("start %s: %w", filepath.Base(program), err)
	}
	go logOutput(log, filepath.Base(program), r) // ends with the child
	return c, nil
}

// logOutput logs what a child says, line by line.
func logOutput(log *slog.Logger, program string, r io.Reader) {
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		log.Debug(program, "says", lines.Text())
	}
	io.Copy(io.Discard, r) // a line that is too long ends the scanner, not the child
}

// Exited is closed when the child is gone.
func (c *Child) Exited() <-chan struct{} { return c.exited }

// Stop has the child end, and returns when it is gone. It may be called again.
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

// signalGroup goes to the child and its own children. It fails only when all are gone.
func (c *Child) signalGroup(s syscall.Signal) { _ = syscall.Kill(-c.cmd.Process.Pid, s) }

// Supervise runs a program until ctx ends, again after a pause each time that it ends.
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
