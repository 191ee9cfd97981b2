//go:build e2e

package upgrade

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"redhen/appliance/feature/backups/backupapi"
	"redhen/cmd/redhen/boxproc"
)

// Both releases take turns at one backup directory, and read what the other one has written. This
// release then restores the circle from the previous one's backup, and continues to back up there.
func TestPreviousRelease_BackupsRestoreAndContinue(t *testing.T) {
	t.Parallel()
	old, current := buildAtCommit(t, previousReleaseCommit, "redhen"), buildCurrent(t, "")
	c := createCircle(t, old, 2) // the second box keeps the circle at the previous format level
	dir := t.TempDir()
	run := func(box int, args ...string) []byte {
		t.Helper()
		out, err := boxproc.RunCommand(t.Context(), c.boxes[box].BinaryPath, c.boxes[box].StateDir, password+"\n", args...)
		must(t, err)
		return out
	}
	var added backupapi.BackupCode
	must(t, json.Unmarshal(run(0, "backup", "add", "--dir", dir, "--keeper", keeperLogin(0)), &added))
	code := added.Code
	files := map[string]string{}
	backUp := func(box int, name string) {
		t.Helper()
		files[name] = strings.Repeat(name, 10_000)
		if a := c.newDAVClient(box, 0).requestFile("PUT", name, files[name]); a.statusCode/100 != 2 {
			t.Fatalf("PUT: %d %s", a.statusCode, a.body)
		}
		run(box, "backup", "run")
	}
	checkExtraction := func(program string) {
		t.Helper()
		to := t.TempDir()
		_, err := boxproc.RunCommand(t.Context(), program, t.TempDir(), code+"\n", "backup", "extract", "--from", dir, "--to", to)
		must(t, err)
		for name, want := range files {
			if got, err := os.ReadFile(filepath.Join(to, keeperLogin(0), "Files", name)); string(got) != want {
				t.Errorf("%s extracts %d bytes of %s: %v", program, len(got), name, err)
			}
		}
	}
	switchTo := func(program string) {
		c.restartBox(0, program)
		c.waitUntilSafe(2)
	}

	backUp(0, "first")
	checkExtraction(current)
	switchTo(current)
	backUp(0, "second")
	checkExtraction(old)
	switchTo(old)
	backUp(0, "third")
	boxproc.StopAll(c.boxes...)

	blank := c.startNewBox(current)
	c.boxes[blank].Stop()
	restore := []string{"backup", "restore", "--no-lan", "--from", dir, "--keeper", keeperLogin(0)}
	_, err := boxproc.RunCommand(t.Context(), current, c.boxes[blank].StateDir, code+"\n"+password+"\n", restore...)
	must(t, err)
	c.restartBox(blank, current)
	c.waitUntil("the restored box has taken over the directory", func() bool {
		list, err := backupapi.ListBackups.Get(t.Context(), c.boxes[blank].Client)
		return err == nil && len(list.Targets) == 1 && len(list.Targets[0].Snapshots) >= 3
	})
	backUp(blank, "fourth")
	checkExtraction(current)
}
