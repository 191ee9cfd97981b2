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

	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
	"redhen/cmd/redhen/boxproc"
)

func TestMain(m *testing.M) { os.Exit(boxproc.RunTestsWithProgram(m.Run)) }

// Patience with slow machines. Tests that state a bound have one of their own.
const (
	waitTimeout      = 3 * time.Minute
	clientRunTimeout = 8 * time.Minute // for one run of a program, with a thousand files
	deadlineMargin   = time.Minute     // before go test ends all: then tests end by themselves, and say where they are
	pollInterval     = 100 * time.Millisecond
)

// The person whose files the tests write: an account without a box.
const (
	testUser     = "mia"
	testPassword = "mia likes good eggs"
)

// testCircle is a circle of boxes on this machine, each in a house of its own.
type testCircle struct {
	t     testing.TB
	ctx   context.Context // ends with the test, or a while before go test runs out of time
	dir   string
	boxes []*boxproc.Box

	appPassword string // the person's device password, for programs
}

// houseNames are those of the boxes, in order.
func houseNames() []string { return []string{"Mill Lane", "Oak Street", "Elm Road"} }

func boxNames() []string { return []string{"hen", "finch", "wren"} }

// newCircle founds a circle of n boxes and waits until it says that all is safe.
func newCircle(t testing.TB, n int) *testCircle {
	t.Helper()
	c := startUnclaimedBoxes(t, t.TempDir(), n)
	c.bootstrap()
	c.waitUntilReplicated(0)
	return c
}

// startUnclaimedBoxes starts fresh boxes with states below dir.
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

// contextBeforeDeadline is the context of a test that ends early enough to say where the test is.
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

// stopAndCheckLogs ends all boxes, looks for what the race detector said, and, when the test
// failed, shows the end of every log.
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

// bootstrap makes one circle of the boxes, with the person's account.
func (c *testCircle) bootstrap() {
	c.t.Helper()
	keepers := []string{"anna", "bela", "cleo"}
	ctx, cancel := context.WithTimeout(c.ctx, waitTimeout)
	defer cancel()
	keeper := func(i int) api.KeeperCredentials {
		return api.KeeperCredentials{Login: keepers[i], Password: testPassword}
	}
	first := c.boxes[0]
	err := first.CreateCircle(ctx, api.CreateCircleRequest{Circle: "Hens", House: houseNames()[0], Box: boxNames()[0], Keeper: keeper(0)})
	for i := 1; err == nil && i < len(c.boxes); i++ {
		var ticket api.Ticket
		if ticket, err = first.InviteBox(ctx, api.InviteBoxRequest{AutoApprove: true}); err == nil {
			join := api.JoinRequest{Ticket: ticket.Text, House: houseNames()[i], Box: boxNames()[i], Keeper: keeper(i)}
			err = c.boxes[i].JoinCircle(ctx, join, func(api.JoinProgress) {})
		}
	}
	if err == nil {
		_, err = first.AddAccount(ctx, api.AddAccountRequest{Login: testUser, FullName: "Mia", Password: testPassword})
	}
	var device api.AppPassword
	if err == nil {
		device, err = first.AddAppPassword(ctx, testUser, "all her programs")
	}
	if err != nil {
		c.t.Fatal(err)
	}
	c.appPassword = device.Password
}

// restartBox starts a box that ended on the state and the ports that it had.
func (c *testCircle) restartBox(i int) {
	c.t.Helper()
	b, err := boxproc.Start(c.ctx, c.boxes[i].Config)
	if err != nil {
		c.t.Fatal(err)
	}
	c.boxes[i] = b
}

// statusReport asks a box how everything is.
func (c *testCircle) statusReport(i int) status.Report {
	c.t.Helper()
	r, err := c.boxes[i].Status(c.ctx)
	if err != nil {
		c.t.Fatal(err)
	}
	return r
}

// waitUntilReplicated waits until a box says that every house has everything.
func (c *testCircle) waitUntilReplicated(i int) status.Report {
	c.t.Helper()
	return c.waitForStatus(i, "everything is safe", func(r status.Report) bool {
		complete := !slices.ContainsFunc(r.Spaces, func(s status.Space) bool { return !s.IsComplete() })
		return complete && len(r.Houses) == len(c.boxes) && len(r.Spaces) == len(c.boxes)+2 &&
			(r.IsFullyReplicated() || len(c.boxes) == 1)
	})
}

// waitForStatus waits until a box reports what is wanted.
func (c *testCircle) waitForStatus(i int, what string, cond func(status.Report) bool) status.Report {
	c.t.Helper()
	var last status.Report
	c.eventually(what, func(ctx context.Context) error {
		r, err := c.boxes[i].Status(ctx)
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

// eventually tries until it works.
func (c *testCircle) eventually(what string, try func(context.Context) error) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.ctx, waitTimeout)
	defer cancel()
	var last error // the answer to a question that was broken off says nothing
	for {
		err := try(ctx)
		if err == nil {
			return
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
		select {
		case <-time.After(pollInterval): // a real process
		case <-ctx.Done():
			c.t.Fatalf("waited until %s: %v\n%v", what, ctx.Err(), last)
		}
	}
}

// statusOutput is what a person reads who asks a box by the command line.
func (c *testCircle) statusOutput(i int) string {
	c.t.Helper()
	out, err := exec.CommandContext(c.ctx, os.Getenv(boxproc.ProgramEnvVar), "--state", c.boxes[i].StateDir, "status").CombinedOutput()
	if err != nil {
		c.t.Fatalf("redhen status: %v\n%s", err, out)
	}
	return string(out)
}

// runProgram runs a program in an empty home directory, and returns what it prints.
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
