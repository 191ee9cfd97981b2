package main

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"redhen/images/layout"
	"redhen/provision/testtier"
)

// simulateWatchdog runs w for the given length of simulated time against a fake redhen. The fake
// answers a probe if alive returns true for its uptime and its number of starts. The result lists
// each action of the watchdog with its time in minutes.
func simulateWatchdog(t *testing.T, w watchdog, length time.Duration, alive func(since time.Duration, starts int) bool) string {
	t.Helper()
	var actions []string
	synctest.Test(t, func(t *testing.T) {
		begin, started, starts := time.Now(), time.Now(), 1
		record := func(what string) {
			actions = append(actions, fmt.Sprintf("%s %.0f", what, time.Since(begin).Minutes()))
			started = time.Now()
			starts++
		}
		w.baseTimeout = layout.DefaultTrialTimeout
		w.killRedhen, w.reboot = func() { record("end") }, func() { record("restart") }
		w.isRedhenResponding = func() bool {
			if time.Since(begin) > length {
				runtime.Goexit() // the watchdog itself never returns
			}
			return alive(time.Since(started), starts)
		}
		go w.run()
		time.Sleep(length + time.Hour)
	})
	return strings.Join(actions, ", ")
}

// The watchdog tolerates a busy box, kills a redhen that hangs, reboots the box only if that does
// not help, and never causes a reboot loop.
func TestWatchdog_RestartsHungRedhen(t *testing.T) {
	const day = 24 * time.Hour
	for _, c := range []struct {
		name          string
		rebootHoldoff time.Duration
		length        time.Duration
		alive         func(since time.Duration, starts int) bool
		want          string
	}{
		{"all is well", 0, 3 * day, func(time.Duration, int) bool { return true }, ""},
		{"a long start", 0, day, func(since time.Duration, _ int) bool { return since > 29*time.Minute }, ""},
		{"a busy hour, with an answer now and then", 0, day, func(since time.Duration, _ int) bool { return since%(9*time.Minute) == 0 }, ""},
		{"a hang after an hour", 0, 3 * day, func(since time.Duration, starts int) bool { return starts > 1 || since <= time.Hour }, "end 70"},
		{"a hang that only a restart of the box ends", 0, day, func(since time.Duration, starts int) bool { return starts > 2 || starts == 1 && since <= time.Hour }, "end 70, restart 100"},
		{"the same after such a restart", day, 2 * time.Hour, func(time.Duration, int) bool { return false }, "end 30, end 60, end 90, end 120"},
	} {
		if got := simulateWatchdog(t, watchdog{rebootHoldoff: c.rebootHoldoff}, c.length, c.alive); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
	actions := simulateWatchdog(t, watchdog{}, 3*day, func(time.Duration, int) bool { return false })
	if n := strings.Count(actions, "restart"); n != 3 || !strings.HasPrefix(actions, "end 30, restart 60, end 90, end 120") {
		t.Errorf("a box that nothing helps is restarted %d times in three days: %s", n, actions)
	}
}

func TestIsResponding_AcceptsAnyStatus(t *testing.T) {
	unhealthy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "ill", http.StatusServiceUnavailable) }))
	defer unhealthy.Close()
	if !isResponding(unhealthy.URL, time.Minute) {
		t.Error("who says that something is wrong counts as silent")
	}
	silent, err := net.Listen("tcp", "127.0.0.1:0") // the kernel accepts connections, but nothing answers
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	if isResponding("http://"+silent.Addr().String(), 100*time.Millisecond) {
		t.Error("a silent one counts as alive")
	}
}

// A process that was stopped with SIGSTOP does not react to SIGTERM. It is still found and killed.
func TestKillProcessGroup_KillsStoppedProcess(t *testing.T) {
	sleep := testtier.RequireTool(t, "sleep")
	cmd := exec.Command(sleep, "600")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Process.Kill()
	if err := cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	exe, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", cmd.Process.Pid))
	if err != nil {
		t.Fatal(err)
	}
	root := os.DirFS("/")
	if pid, err := findChildProcess(root, exe, 1); err == nil && pid == cmd.Process.Pid {
		t.Error("a child of somebody else was found")
	}
	if pid, err := findChildProcess(root, exe, os.Getpid()); err != nil || pid != cmd.Process.Pid {
		t.Fatalf("found %d, %v; want %d", pid, err, cmd.Process.Pid)
	}
	if err := killProcessGroup(root, exe); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err == nil || !strings.Contains(err.Error(), "killed") {
		t.Errorf("it ended with %v", err)
	}
	if err := killProcessGroup(root, exe); err == nil {
		t.Error("what does not run was ended")
	}
}
