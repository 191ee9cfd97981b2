//go:build e2e

package clients

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/maintenance"
	"redhen/appliance/health/status"
	"redhen/cmd/redhen/boxproc"
)

// runCLI runs the redhen command against box i and returns its combined output.
func (c *testCircle) runCLI(i int, stdin string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(c.ctx, 2*waitTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, os.Getenv(boxproc.ProgramEnvVar), append([]string{"--state", c.boxes[i].StateDir}, args...)...)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// TestScrubCommand_RepairsCorruptAndMissingChunks checks that "redhen scrub" finds a corrupt chunk
// and a deleted chunk, although nobody has read them, and that both are restored from another
// house.
func TestScrubCommand_RepairsCorruptAndMissingChunks(t *testing.T) {
	t.Parallel()
	c := newCircle(t, 3)
	video := c.putFile(0, "film.mkv", 1, 3<<20)
	c.waitUntilReplicated(1)
	chunks, err := filepath.Glob(filepath.Join(c.boxes[1].StateDir, "chunks", "??", strings.Repeat("?", 64)))
	if err != nil || len(chunks) != 3 {
		t.Fatalf("chunks %v, %v", chunks, err)
	}
	flipBit(t, chunks[0], 12345)
	if err := os.Remove(chunks[2]); err != nil {
		t.Fatal(err)
	}
	out, err := c.runCLI(1, "", "scrub")
	if err != nil || !strings.Contains(out, "Found damage in 1 file part and restored the data from another house. Nothing is lost.") {
		t.Errorf("%v\n%s", err, out)
	}
	c.waitUntilReplicated(1)
	if out, err = c.runCLI(1, "", "scrub"); err != nil || !strings.Contains(out, "No errors found.") {
		t.Errorf("again: %v\n%s", err, out)
	}
	c.wantFile(1, "film.mkv", video.hash)
	c.eventually("the diary tells it", func(context.Context) error {
		out, err := c.runCLI(2, "", "diary")
		if err == nil && !strings.Contains(out, "Finch checked all its data") {
			err = missingTextError(out)
		}
		return err
	})
}

// missingTextError holds command output that lacks an expected text.
type missingTextError string

func (e missingTextError) Error() string { return "not in " + string(e) }

// TestDrillCommand_OtherHousesKeepWorking has the keeper of one house start a drill in which
// another house simulates an outage. Users must be able to keep working.
func TestDrillCommand_OtherHousesKeepWorking(t *testing.T) {
	t.Parallel()
	c := newCircle(t, 3)
	out, err := c.runCLI(0, testPassword+"\n", "drill", "Oak Street", "--keeper", "anna")
	if err != nil || !strings.Contains(out, "Oak Street was offline for a minute and has reconnected. Logging in, opening files and saving files all worked on hen and wren. Nothing is lost.") {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Log(out)
	for i := range 3 {
		c.eventually(boxNames()[i]+" knows of the drill", func(context.Context) error {
			out, err := c.runCLI(i, "", "drill", "--last")
			if err == nil && !strings.Contains(out, "started by anna") {
				err = missingTextError(out)
			}
			return err
		})
	}
	c.waitForStatusOutput(2, "Last fire drill: Oak Street")
	c.waitUntilReplicated(2)
}

// TestDrill_EndsAfterInitiatorIsKilled kills the box that started a drill while the drill is
// running. The house that simulates the outage must still come back.
func TestDrill_EndsAfterInitiatorIsKilled(t *testing.T) {
	t.Parallel()
	c := newCircle(t, 3)
	begun := time.Now()
	_, err := maintenance.RunDrill.Call(c.ctx, c.boxes[2].Client, maintenance.DrillRequest{HouseName: houseNames()[0], KeeperLogin: "cleo", Password: testPassword}, func(s maintenance.DrillProgress) {
		if s.Stage == "silent" {
			c.boxes[2].Kill()
		}
	})
	if err == nil {
		t.Fatal("the drill went on without the box that ordered it")
	}
	// Each box detects the outage by itself, so this one may do so later than the initiator.
	c.waitForStatus(1, "Mill Lane is offline", func(r status.Report) bool {
		return slices.ContainsFunc(r.Houses, func(h status.House) bool {
			return h.Name == houseNames()[0] && h.Connection.Kind == status.ConnOffline
		})
	})
	c.waitForStatus(1, "Mill Lane is back", func(r status.Report) bool {
		for _, h := range r.Houses {
			if h.Name == houseNames()[0] {
				return h.Connection.Kind != status.ConnOffline
			}
		}
		return false
	})
	if took := time.Since(begun); took < 45*time.Second {
		t.Errorf("back after %v", took)
	}
	c.restartBox(2)
	c.waitUntilReplicated(1)
}
