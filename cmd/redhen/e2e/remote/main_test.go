//go:build night

package remote

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"redhen/cmd/redhen/boxproc"
	"redhen/cmd/redhen/e2e/homenet"
	"redhen/provision/testtier/testkit"
)

const (
	scenarioEnv  = "REDHEN_TEST_SCENARIO" // set in the process that runs one test
	waitTimeout  = 3 * time.Minute
	pollInterval = 250 * time.Millisecond
	logDir       = "../../../../out/remote" // has a folder with the programs' logs for each test
)

var enforceLimits = flag.Bool("limits", false, "fail if a step takes longer than its goal; needs a quiet machine")

// outerPID is the ID that this process has outside its PID namespace.
var outerPID string

func TestMain(m *testing.M) {
	if os.Getenv(scenarioEnv) == "" {
		os.Exit(boxproc.RunTestsWithRedhenBinary(m.Run))
	}
	outerPID, _ = os.Readlink("/proc/self") // /proc is still the machine's
	os.Exit(homenet.RunTestsInNamespaces(m.Run))
}

// simulate runs a scenario in its own simulated internet, in parallel with other tests. It starts
// the test binary again, because the simulation replaces the network and /etc of its process.
func simulate(t *testing.T, scenario func(*internet)) {
	simulateWithCertLifetime(t, 90*24*time.Hour, scenario)
}

func simulateWithCertLifetime(t *testing.T, lifetime time.Duration, scenario func(*internet)) {
	if os.Getenv(scenarioEnv) != "" {
		scenario(newInternet(t, lifetime))
		return
	}
	t.Parallel()
	cmd := exec.Command(os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$", fmt.Sprint("-limits=", *enforceLimits), "-playground="+*playgroundDir)
	cmd.Env = append(os.Environ(), scenarioEnv+"=yes")
	cmd.Stdout = t.Output()
	cmd.Stderr = cmd.Stdout
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Run(); err != nil {
		t.Errorf("%v; the logs are in out/remote/%s", err, t.Name())
	}
}

func (n *internet) must(err error) { n.Helper(); testkit.Must(n, err) }

// waitFor polls check until it returns nil.
func (n *internet) waitFor(what string, check func() error) {
	n.Helper()
	var err error
	if !testkit.Poll(waitTimeout, pollInterval, func() bool { err = check(); return err == nil }) {
		n.Fatalf("timed out waiting for %s: %v", what, err)
	}
}

// measure logs the time since start, and compares it with the goal if -limits is set.
func (n *internet) measure(what string, start time.Time, goal time.Duration) {
	n.Helper()
	took := time.Since(start)
	n.Logf("%s: %.1f s (goal: %.0f s)", what, took.Seconds(), goal.Seconds())
	if *enforceLimits && took > goal {
		n.Errorf("%s: the goal was missed", what)
	}
}

func (n *internet) writeFile(path, text string) string {
	n.Helper()
	n.must(os.MkdirAll(filepath.Dir(path), 0o755))
	n.must(os.WriteFile(path, []byte(text), 0o644))
	return path
}

// output runs a command that must succeed, and returns its output.
func (n *internet) output(cmd *exec.Cmd) string {
	n.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		n.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}

func (n *internet) logPath(name string) string { return filepath.Join(logDir, n.Name(), name+".log") }

// startDaemon starts a program that runs until the test ends or kill is called.
func (n *internet) startDaemon(logName string, cmd *exec.Cmd) (kill func()) {
	n.Helper()
	log, err := os.OpenFile(n.logPath(logName), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	n.must(err)
	defer log.Close()
	cmd.Stderr = log
	if cmd.Stdout == nil {
		cmd.Stdout = log
	}
	n.must(cmd.Start())
	kill = sync.OnceFunc(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	n.Cleanup(kill)
	return kill
}

// logContains returns an error unless a line of a program's log contains all of the wanted strings.
func (n *internet) logContains(logName string, wanted ...string) error {
	log, err := os.ReadFile(n.logPath(logName))
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(log)) {
		if containsAll(line, wanted...) == nil {
			return nil
		}
	}
	return fmt.Errorf("no line of %s.log contains %q", logName, wanted)
}
