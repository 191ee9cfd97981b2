//go:build e2e

package clients

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
	"redhen/cmd/redhen/boxproc"
	"redhen/provision/testtier"
)

// One house is off while a laptop goes on at the other two. Those burn, and the first takes over.
// The status tells the truth at each step, and the laptop uploads what only it still has.
func TestTakeover_LaptopKeepsTheLastCopies(t *testing.T) {
	t.Parallel()
	c := newCircle(t, 3)
	c.make(t, "work")
	l := c.laptop(t, "nextcloudcmd", 1, "work")
	l.write("same.txt", 3, 1000) // without any, the client asks its user before it does anything
	l.write("changed.txt", 1, 1000)
	l.sync()
	c.awaitSafe(0)

	loses := func(box int, line string) {
		t.Helper()
		c.boxes[box].Kill()
		killed := time.Now()
		c.await(1, line, func(r status.Report) bool { return strings.HasPrefix(r.Sentence, line) })
		t.Logf("after %v: %s", time.Since(killed).Round(time.Second), c.report(1).Sentence)
		testtier.Limit(t, "the status line", time.Since(killed), 30*time.Second)
	}
	loses(0, "Backed up in 2 houses. Mill Lane has been offline since")
	l.write("changed.txt", 2, 2000)
	for i := range uint64(20) {
		l.write(fmt.Sprint("new", i, ".jpg"), 10+i, 50_000)
	}
	l.goOn()
	own := l.files()

	loses(2, "Only one copy can be reached right now")
	c.put(1, "alone.txt", 4, 100)
	c.await(1, "the write is counted", func(r status.Report) bool { return strings.Contains(r.Sentence, "One change is not backed up yet") })
	c.wait("the check fails", func(ctx context.Context) error {
		out, err := exec.CommandContext(ctx, os.Getenv(boxproc.ProgramVariable), "--state", c.boxes[1].Dir, "status", "--check").CombinedOutput()
		if _, failed := errors.AsType[*exec.ExitError](err); !failed || strings.Contains(string(out), "safe: yes") {
			return fmt.Errorf("%v: %s", err, out)
		}
		return nil
	})

	c.boxes[1].Kill()
	c.start(0)
	c.wait("the takeover", func(ctx context.Context) error {
		return c.boxes[0].TakeOver(ctx, api.Takeover{Houses: houseNames()[1:], Keeper: "anna", Password: password})
	})
	l.leadTo(c.boxes[0])
	l.goOn()
	after := l.files()
	for name, want := range own {
		if !slices.Contains(slices.Collect(maps.Values(after)), want) {
			t.Errorf("the laptop has lost %s", name)
		}
	}
	other := c.laptop(t, "nextcloudcmd", 0, "work")
	other.sync()
	got := other.files()
	for name, want := range own {
		if name != "/changed.txt" && got[name] != want { // that one stays on the laptop, as a conflicted copy
			t.Errorf("%s was not uploaded again", name)
		}
	}
}
