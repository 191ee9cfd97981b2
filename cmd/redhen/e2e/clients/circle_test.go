//go:build e2e

package clients

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/health/status"
	"redhen/cmd/redhen/boxproc"
)

func TestMain(m *testing.M) { os.Exit(boxproc.RunTestsWithRedhenBinary(m.Run)) }

// These timeouts are generous because some machines are slow. Tests that assert a time limit define
// their own.
const (
	waitTimeout      = 3 * time.Minute
	clientRunTimeout = 8 * time.Minute // for one run of a client with a thousand files
	deadlineMargin   = time.Minute     // tests stop this long before the go test deadline, to report where they are
	pollInterval     = 100 * time.Millisecond
)

// The user whose files the tests write. The account does not own a box.
const (
	testUser     = "mia"
	testPassword = "mia likes good eggs"
)

// testCircle is a circle of boxes on this machine, each in its own house.
type testCircle struct {
	t     testing.TB
	ctx   context.Context // ends with the test, or shortly before go test times out
	dir   string
	boxes []*boxproc.Box

	appPassword string // of the test user
}

// houseNames returns the names of the houses, in the order of the boxes.
func houseNames() []string { return []string{"Mill Lane", "Oak Street", "Elm Road"} }

func boxNames() []string { return []string{"hen", "finch", "wren"} }

// newCircle creates a circle of n boxes and waits until it reports that everything is replicated.
func newCircle(t testing.TB, n int) *testCircle {
	t.Helper()
	c := startUnclaimedBoxes(t, t.TempDir(), n)
	c.bootstrap()
	c.waitUntilReplicated(0)
	return c
}

// startUnclaimedBoxes starts n unclaimed boxes with their state directories under dir.
func startUnclaimedBoxes(t testing.TB, dir string, n int) *testCircle {
	t.Helper()
	c := &testCircle{t: t, ctx: contextBeforeDeadline(t), dir: dir, boxes: make([]*boxproc.Box, n)}
	t.Cleanup(c.stopAndCheckLogs)
	for i := range n {
		b, err := boxproc.StartOnFreePorts(c.ctx, os.Getenv(boxproc.ProgramEnvVar), dir, fmt.Sprint("box-", i+1))
		if err != nil {
			t.Fatal(err)
		}
		c.boxes[i] = b
	}
	return c
}

// contextBeforeDeadline returns a test context that expires shortly before the deadline of go test.
// The test then still has time to report what it was waiting for.
func contextBeforeDeadline(t testing.TB) context.Context {
	t.Helper()
	test, ok := t.(*testing.T)
	if !ok {
		return t.Context()
	}
	deadline, ok := test.Deadline()
	if !ok {
		return t.Context()
	}
	ctx, cancel := context.WithDeadline(t.Context(), deadline.Add(-deadlineMargin))
	t.Cleanup(cancel)
	return ctx
}

// stopAndCheckLogs stops all boxes and searches their logs for data races, panics and fatal errors.
// If the test has failed, it prints the end of every log.
func (c *testCircle) stopAndCheckLogs() {
	boxproc.StopAll(c.boxes...)
	for _, b := range c.boxes {
		if b == nil {
			continue
		}
		logText, err := os.ReadFile(b.LogFile)
		if err != nil {
			c.t.Error(err)
		}
		for _, bad := range []string{"DATA RACE", "panic:", "fatal error:"} {
			if at := strings.Index(string(logText), bad); at >= 0 {
				c.t.Errorf("%s: %s", b.LogFile, logText[at:min(len(logText), at+4000)])
			}
		}
		if c.t.Failed() {
			c.t.Logf("%s ends:\n%s", filepath.Base(b.LogFile), boxproc.LogTail(b.LogFile, 12))
		}
	}
}

// bootstrap joins the boxes into one circle, and creates the test user's account and app password.
func (c *testCircle) bootstrap() {
	c.t.Helper()
	keepers := []string{"anna", "bela", "cleo"}
	ctx, cancel := context.WithTimeout(c.ctx, waitTimeout)
	defer cancel()
	keeper := func(i int) boxapi.KeeperCredentials {
		return boxapi.KeeperCredentials{Login: keepers[i], Password: testPassword}
	}
	first := c.boxes[0]
	err := boxapi.CreateCircle.Run(ctx, first.Client, boxapi.CreateCircleRequest{CircleName: "Hens", HouseName: houseNames()[0], BoxName: boxNames()[0], KeeperCredentials: keeper(0)})
	for i := 1; err == nil && i < len(c.boxes); i++ {
		var ticket boxapi.Ticket
		if ticket, err = boxapi.InviteBox.Call(ctx, first.Client, boxapi.InviteBoxRequest{AutoApprove: true}); err == nil {
			join := boxapi.JoinRequest{TicketText: ticket.Text, HouseName: houseNames()[i], BoxName: boxNames()[i], KeeperCredentials: keeper(i)}
			err = boxapi.JoinCircle.Run(ctx, c.boxes[i].Client, join, func(boxapi.JoinProgress) {})
		}
	}
	if err == nil {
		_, err = boxapi.AddAccount.Call(ctx, first.Client, boxapi.AddAccountRequest{Login: testUser, FullName: "Mia", Password: testPassword})
	}
	var device boxapi.AppPassword
	if err == nil {
		device, err = boxapi.AddAppPassword.Call(ctx, first.Client, boxapi.AddAppPasswordRequest{Login: testUser, Label: "all her programs"})
	}
	if err != nil {
		c.t.Fatal(err)
	}
	c.appPassword = device.Password
}

// restartBox restarts a stopped box with its previous state and ports.
func (c *testCircle) restartBox(i int) {
	c.t.Helper()
	b, err := boxproc.Start(c.ctx, c.boxes[i].Config)
	if err != nil {
		c.t.Fatal(err)
	}
	c.boxes[i] = b
}

// statusReport returns the status report of box i.
func (c *testCircle) statusReport(i int) status.Report {
	c.t.Helper()
	r, err := boxapi.GetStatus.Get(c.ctx, c.boxes[i].Client)
	if err != nil {
		c.t.Fatal(err)
	}
	return r
}

// waitUntilSettled runs "redhen wait" at the boxes in turn. A box reads from its own replica, so a
// test calls this for the box that took a write and then for the box at which it continues.
func (c *testCircle) waitUntilSettled(boxes ...int) {
	c.t.Helper()
	for _, i := range boxes {
		if err := boxapi.Wait.Run(c.ctx, c.boxes[i].Client, boxapi.WaitRequest{TimeoutSeconds: waitTimeout.Seconds()}); err != nil {
			c.t.Fatalf("wait for %s: %v", boxNames()[i], err)
		}
	}
}

// waitUntilReplicated waits until every box has everything that box i has, and reports so.
func (c *testCircle) waitUntilReplicated(i int) {
	c.t.Helper()
	c.waitForStatus(i, "everything is replicated", c.isReplicated)
	for j := range c.boxes {
		c.waitUntilSettled(j)
		c.waitForStatus(j, "everything is replicated", c.isReplicated)
	}
}

// isReplicated reports whether every house has a complete copy of every space according to r.
func (c *testCircle) isReplicated(r status.Report) bool {
	complete := !slices.ContainsFunc(r.Spaces, func(s status.Space) bool { return !s.IsComplete() })
	return complete && len(r.Houses) == len(c.boxes) && len(r.Spaces) == len(c.boxes)+2 &&
		(r.IsFullyReplicated() || len(c.boxes) == 1)
}

// waitForStatus waits until the status report of box i satisfies cond.
func (c *testCircle) waitForStatus(i int, what string, cond func(status.Report) bool) status.Report {
	c.t.Helper()
	var last status.Report
	c.eventually(what, func(ctx context.Context) error {
		r, err := boxapi.GetStatus.Get(ctx, c.boxes[i].Client)
		if err != nil {
			return err
		}
		if last = r; !cond(r) {
			return fmt.Errorf("%s says: %s", boxNames()[i], boxproc.FormatStatus(r))
		}
		return nil
	})
	return last
}

// eventually calls try until it returns nil. It fails the test after waitTimeout.
func (c *testCircle) eventually(what string, try func(context.Context) error) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.ctx, waitTimeout)
	defer cancel()
	var last error // the last error that the timeout itself did not cause
	for {
		err := try(ctx)
		if err == nil {
			return
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
		select {
		case <-time.After(pollInterval): // polls a real process
		case <-ctx.Done():
			c.t.Fatalf("waited until %s: %v\n%v", what, ctx.Err(), last)
		}
	}
}

// statusOutput returns the output of "redhen status" for box i.
func (c *testCircle) statusOutput(i int) string {
	c.t.Helper()
	out, err := exec.CommandContext(c.ctx, os.Getenv(boxproc.ProgramEnvVar), "--state", c.boxes[i].StateDir, "status").CombinedOutput()
	if err != nil {
		c.t.Fatalf("redhen status: %v\n%s", err, out)
	}
	return string(out)
}

// waitForStatusOutput waits until the output of "redhen status" for box i contains text.
func (c *testCircle) waitForStatusOutput(i int, text string) {
	c.t.Helper()
	c.eventually(fmt.Sprintf("the status of %s contains %q", boxNames()[i], text), func(context.Context) error {
		if output := c.statusOutput(i); !strings.Contains(output, text) {
			return missingTextError(output)
		}
		return nil
	})
}

// runProgram runs a program with the given home directory, so that it finds no other configuration.
// It returns the combined output.
func runProgram(t testing.TB, home, stdin, name string, args ...string) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(contextBeforeDeadline(t), clientRunTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.Stdin = home, strings.NewReader(stdin)
	cmd.Env = append(os.Environ(), "HOME="+home, "XDG_CONFIG_HOME="+home, "RCLONE_CONFIG="+os.DevNull, "LC_ALL=C.UTF-8")
	cmd.WaitDelay = 10 * time.Second
	out, err := cmd.CombinedOutput()
	if ctx.Err() != nil {
		err = fmt.Errorf("%s was ended before it was done: %w", filepath.Base(name), errors.Join(ctx.Err(), err))
	}
	return string(out), err
}
