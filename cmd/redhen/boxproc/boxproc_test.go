package boxproc

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"redhen/appliance/health/status"
)

// writeFakeProgram writes a shell script that replaces the redhen binary, and returns its path.
func writeFakeProgram(t *testing.T, body string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "program")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+body), 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestFreePort_FreeForTCPAndUDP(t *testing.T) {
	port, err := FreePort()
	if err != nil {
		t.Fatal(err)
	}
	if port >= 32768 {
		t.Errorf("port %d may be taken by a passing connection while its box is down", port)
	}
	addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
	l, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	u, err := net.ListenPacket("udp", addr)
	if err != nil {
		t.Fatal(err)
	}
	u.Close()
}

// FreePort never returns the same port twice, so a stopped box finds its port still free, however
// many other boxes start in the meantime.
func TestFreePort_NeverRepeats(t *testing.T) {
	given := map[int]bool{}
	for range 600 { // if ports were picked at random, about eight of these 600 would be duplicates
		port, err := FreePort()
		if err != nil || given[port] {
			t.Fatalf("port %d after %d others: %v", port, len(given), err)
		}
		given[port] = true
	}
}

func TestStart_ReportsLogOnEarlyExit(t *testing.T) {
	_, err := StartOnFreePorts(t.Context(), writeFakeProgram(t, "echo first; echo the port is taken >&2; exit 1"), t.TempDir(), "a")
	if err == nil || !strings.Contains(err.Error(), "the port is taken") {
		t.Errorf("start: %v, want its last words", err)
	}
}

// The log excerpt that a failed test shows fits on a screen.
func TestLogTail_ShortensLines(t *testing.T) {
	log := filepath.Join(t.TempDir(), "log")
	logText := "first\ntime=2026-11-25T10:38:51.340Z level=INFO msg=\"box is there\" box=x\n" + strings.Repeat("y", 5000) + "\n"
	if err := os.WriteFile(log, []byte(logText), 0o600); err != nil {
		t.Fatal(err)
	}
	got := LogTail(log, 2)
	if want := "10:38:51.340 \"box is there\" box=x\nyyy"; !strings.HasPrefix(got, want) || len(got) > 300 {
		t.Errorf("last words: %.400q", got)
	}
	if got := LogTail(log+"not there", 2); !strings.Contains(got, "no such file") {
		t.Errorf("of a log that is gone: %q", got)
	}
}

// The status summary that a failed test shows names the houses, spaces and faults.
func TestFormatStatus(t *testing.T) {
	got := FormatStatus(status.Report{
		SafetyVerdict: "no", SummaryText: "Not everything is safe.",
		Houses: []status.House{{Name: "Mill Lane", Connection: status.Connection{Description: "direct"}}},
		Spaces: []status.Space{{Description: "Files of Mia: one copy.", HousesWithCompleteCopy: []string{"Mill Lane"}, PlannedVotingHouseCount: 2, VotingHouseCount: 1, UnreplicatedWrites: 3}},
		Faults: []status.Fault{{Code: "parted", Description: "Two houses went on alone.", TechnicalDetails: []string{"era 3"}}},
	})
	for _, want := range []string{"safe: no", "Mill Lane: direct", "Files of Mia", "1 of 2 decide, 3 writes in one house", "parted: Two houses", "era 3"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is not in\n%s", want, got)
		}
	}
}

func TestStart_KillsUnresponsiveBox(t *testing.T) {
	dir := t.TempDir()
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		for !fileExists(filepath.Join(dir, "pid")) {
		}
		cancel()
	}()
	_, err := StartOnFreePorts(ctx, writeFakeProgram(t, "echo $$ > "+filepath.Join(dir, "pid")+".new; mv "+filepath.Join(dir, "pid")+".new "+filepath.Join(dir, "pid")+"; exec sleep 1000"), dir, "a")
	if err == nil {
		t.Fatal("started a box that does not answer")
	}
	b, err := os.ReadFile(filepath.Join(dir, "pid"))
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(b)))
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(pid, 0); !errors.Is(err, syscall.ESRCH) {
		t.Errorf("process %d is still there: %v", pid, err)
	}
}

func TestRunCommand_ReturnsOutputAndErrorMessage(t *testing.T) {
	out, err := RunCommand(t.Context(), writeFakeProgram(t, `cat; echo " $*"`), "/state", "secret", "found", "--circle", "x")
	if want := "secret --state /state --json found --circle x\n"; err != nil || string(out) != want {
		t.Errorf("command: %q, %v; want %q", out, err, want)
	}
	_, err = RunCommand(t.Context(), writeFakeProgram(t, "echo 'redhen: It did not work.' >&2; exit 1"), "/state", "", "status")
	if err == nil || !strings.Contains(err.Error(), "redhen status") || !strings.Contains(err.Error(), "It did not work.") {
		t.Errorf("command: %v", err)
	}
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
