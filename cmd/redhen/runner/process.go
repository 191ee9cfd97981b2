package runner

import (
	"context"
	"fmt"
	"os/exec"
	"strconv"
	"syscall"
	"time"

	"redhen/appliance/feature/services/lease"
	"redhen/provision/sleep"
)

// leftoverTimeout is how long the other processes of the group may take to exit after the program
// itself has exited.
const leftoverTimeout = 10 * time.Second

// runProcessGroup runs cmd in a new process group and leaves no process of that group behind. It
// sends SIGTERM when stop is done. It sends SIGKILL when kill is done, or [lease.StopTimeout] after
// SIGTERM.
//
// At first only the program itself gets SIGTERM, so that a wrapper such as Litestream can stop its
// child and then upload the last changes.
func runProcessGroup(stop, kill context.Context, cmd *exec.Cmd) error {
	cmd.SysProcAttr, cmd.WaitDelay = &syscall.SysProcAttr{Setpgid: true}, time.Second
	if err := cmd.Start(); err != nil {
		return err
	}
	group := processGroup(cmd.Process.Pid)
	killAndWait, err := group.startWatchdog()
	if err != nil {
		group.signal(syscall.SIGKILL)
		cmd.Wait()
		return fmt.Errorf("start watchdog: %w", err)
	}
	defer killAndWait()
	kill, killNow := context.WithCancel(kill)
	defer killNow()
	defer context.AfterFunc(kill, func() { group.signal(syscall.SIGKILL) })()
	defer context.AfterFunc(stop, func() {
		cmd.Process.Signal(syscall.SIGTERM) // fails if the process has already exited
		time.AfterFunc(lease.StopTimeout, killNow)
	})()
	err = cmd.Wait()
	group.terminate(kill)
	return err
}

// processGroup is the ID of a process group.
type processGroup int

// signal signals all processes of the group, and reports whether there are any.
func (g processGroup) signal(s syscall.Signal) bool { return syscall.Kill(-int(g), s) == nil }

// terminate sends SIGTERM and waits until the group is empty, for leftoverTimeout at most.
func (g processGroup) terminate(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, leftoverTimeout)
	defer cancel()
	for exists := g.signal(syscall.SIGTERM); exists; exists = g.signal(0) {
		if sleep.For(ctx, 20*time.Millisecond) != nil {
			return
		}
	}
}

// startWatchdog starts a shell that kills the group when its standard input closes. That happens
// when killAndWait is called, and also when the runner crashes. The kernel's parent-death signal
// would not reach the children of the program.
func (g processGroup) startWatchdog() (killAndWait func(), err error) {
	cmd := exec.Command("/bin/sh", "-c", `trap '' HUP INT TERM; read line; kill -s KILL -- "-$1"`, "redhen-watchdog", strconv.Itoa(int(g)))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	return func() {
		stdin.Close()
		cmd.Wait() // fails if the group was already empty
	}, cmd.Start()
}
