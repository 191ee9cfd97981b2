//go:build long

package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"syscall"
	"testing"
	"time"

	"redhen/provision/testtier/testkit"
)

var pidPattern = regexp.MustCompile(`process (\d+)`)

// startDemo starts a demo with two boxes. Once the demo is up, it returns the demo's command and
// the process IDs of the boxes.
func startDemo(t *testing.T, dir string) (demo *exec.Cmd, pids []int) {
	t.Helper()
	demo = exec.Command("redhen", "demo", "--boxes", "2", "--dir", dir)
	out, err := demo.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	demo.Stderr = os.Stderr
	if err := demo.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { demo.Process.Kill() })
	lines := bufio.NewScanner(out)
	for lines.Scan() && lines.Text() != "Press Ctrl-C to stop the demo." {
		if m := pidPattern.FindStringSubmatch(lines.Text()); m != nil {
			pid, err := strconv.Atoi(m[1])
			if err != nil {
				t.Fatal(err)
			}
			pids = append(pids, pid)
		}
	}
	if len(pids) != 2 {
		t.Fatalf("the demo told %d processes, want 2", len(pids))
	}
	go io.Copy(io.Discard, out) // exits with the demo
	return demo, pids
}

// waitForExit waits until all the listed processes have exited.
func waitForExit(t *testing.T, pids []int) {
	t.Helper()
	for _, pid := range pids {
		testkit.WaitUntil(t, fmt.Sprint("process ", pid, " ends"), 2*time.Minute, 20*time.Millisecond, func() bool { return errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) || isZombie(pid) })
	}
}

// isZombie reports whether a process has exited but was not reaped. That happens to orphans in a
// container without an init process.
func isZombie(pid int) bool {
	b, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	return err == nil && regexp.MustCompile(`\) Z `).Match(b)
}

func TestDemo_StopsAllBoxesOnInterrupt(t *testing.T) {
	demo, pids := startDemo(t, t.TempDir())
	if err := demo.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if err := demo.Wait(); err != nil {
		t.Errorf("demo: %v", err)
	}
	waitForExit(t, pids)
}

func TestDemo_LeavesNoProcessWhenKilled(t *testing.T) {
	demo, pids := startDemo(t, t.TempDir())
	if err := demo.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	demo.Wait() // returns an error because it was killed
	waitForExit(t, pids)
}
