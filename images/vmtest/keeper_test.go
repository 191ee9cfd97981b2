//go:build night

package vmtest

import (
	"context"
	"net/url"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"redhen/images/disk/card"
	"redhen/images/layout"
)

// TestKeeper_ReadsLogRestartsAndShutsDown has the keeper read the log, restart the box with the
// command on another computer, and shut it down on its page. The card then holds the start report.
func TestKeeper_ReadsLogRestartsAndShutsDown(t *testing.T) {
	requireEmulator(t, layout.AMD64)
	t.Parallel()
	c, m := startClaimedBox(t, Config{DirectBoot: true})
	anna := newUser(t, m, "anna", testPassword).logIn()
	putFile(t, m, "eggs.txt", "twelve")
	waitForServingReport(t, m, 1)
	requireContains(t, "the log", anna.openPage("/box/log.txt"), "circle founded", "== Kernel warnings", "this is the first start")
	requireContains(t, "the log page", anna.openPage("/box/log"), "circle founded", "Warnings from Linux")

	if out, err := runKeeperCommand(t, m, "a wrong password", "restart", "--yes"); err == nil || !strings.Contains(out, "did not accept the password") {
		t.Fatalf("restart with a wrong password: %v\n%s", err, out)
	}
	out, err := runKeeperCommand(t, m, testPassword, "restart", "--yes")
	requireContains(t, "the output of restart", out, "No other box is online", "The box is restarting.")
	if err != nil {
		t.Fatal(err)
	}
	waitForServingReport(t, m, 2)
	out, _ = runKeeperCommand(t, m, testPassword, "syslog")
	requireContains(t, "the output of syslog", out, "Last stop: the keeper restarted the box", "box started")
	if strings.Contains(out, "cannot read the output of earlier runs") {
		t.Errorf("gokrazy's log is not readable:\n%s", out)
	}

	requireContains(t, "the page", anna.submitForm("/box/shutdown", url.Values{"password": {testPassword}}), "Shutting down")
	select {
	case <-m.exited:
	case <-time.After(keeperStepTimeout):
		t.Fatal("the box does not power off")
	}
	if console := m.ConsoleOutput(); strings.Count(console, "all services shut down") != 2 || strings.Contains(console, "unmounting /perm failed") {
		t.Error("the box did not stop in order both times")
	}
	var report []byte
	editBootPartition(t, c.DiskImagePath, func(fat *card.FATPartition) (err error) {
		report, err = fat.ReadFile(layout.StartReportFile)
		return err
	})
	t.Logf("%s:\n%s", layout.StartReportFile, strings.TrimSpace(string(report)))
	requireContains(t, "the start report", string(report), "Progress: redhen serves its web pages", "Last stop: the keeper restarted the box",
		"Release: test", "Slot: a", "Disk vda: virtual", "Data: vda4 mounted at /perm", "Network eth0: connected", "Kernel warnings: ")
	if found := regexp.MustCompile(`(?i)anna|\bmill\b|\bhens\b|10\.0\.2\.|52:54:00`).Find(report); found != nil {
		t.Errorf("the start report contains %q", found)
	}

	m = startMachine(t, c)
	waitForServingReport(t, m, 1)
	out, _ = runKeeperCommand(t, m, testPassword, "syslog")
	requireContains(t, "the output of syslog", out, "Last stop: the keeper shut the box down")
	if _, body := mustDAVRequest(t, m, "GET", "eggs.txt", ""); body != "twelve" {
		t.Errorf("the file has become %q", body)
	}
}

// keeperStepTimeout limits a boot or a shutdown, which takes seconds on an idle host.
const keeperStepTimeout = 3 * time.Minute

// waitForServingReport waits until the given boot of a machine has reported that redhen is serving.
func waitForServingReport(t *testing.T, m *Machine, boot int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), keeperStepTimeout)
	defer cancel()
	if err := m.WaitUntil(ctx, func() bool {
		boots := strings.Split(m.ConsoleOutput(), "redhen init: up in ")
		if len(boots) <= boot || !strings.Contains(boots[boot], "start report: redhen serves") {
			return false
		}
		_, isReachable := m.GetPage(ctx, "/healthz")
		return isReachable
	}); err != nil {
		t.Fatalf("wait for the start report of boot %d: %v", boot, err)
	}
}

// runKeeperCommand runs the image's redhen program on the host, as a client of the machine.
func runKeeperCommand(t *testing.T, m *Machine, password string, args ...string) (output string, err error) {
	t.Helper()
	program := filepath.Join(rootTreePath(t, layout.AMD64), "user", "redhen")
	cmd := exec.CommandContext(t.Context(), program, append(args, "--address", m.URL(), "--keeper", "anna")...)
	cmd.Stdin = strings.NewReader(password + "\n")
	b, err := cmd.CombinedOutput()
	return string(b), err
}

func requireContains(t *testing.T, what, text string, wanted ...string) {
	t.Helper()
	for _, w := range wanted {
		if !strings.Contains(text, w) {
			t.Fatalf("%s lacks %q:\n%.6000s", what, w, text)
		}
	}
}
