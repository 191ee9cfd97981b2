//go:build bench

package bench

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/backups/backupapi"
)

// commandCost is what a command costs, together with the box that does its work.
type commandCost struct {
	cpu       time.Duration
	memoryMiB float64 // the peak of anonymous memory
	output    []byte
}

// runMeasured runs a command. With a box, it adds the box's processor time, and reports the memory of
// the whole box instead of the command's.
func runMeasured(t *testing.T, box *testBox, stdin string, args ...string) (c commandCost) {
	var stdout, stderr bytes.Buffer
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &stdout, &stderr
	if box != nil {
		c.cpu = -box.process().cpuTime(t)
	}
	must(t, cmd.Start())
	watched, done := cmd.Process.Pid, make(chan error, 1)
	if box != nil {
		watched = box.PID()
	}
	go func() { done <- cmd.Wait() }()
	for {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", watched)) // fails once the command has ended
		var kib float64
		if _, rest, ok := strings.Cut(string(status), "RssAnon:"); ok {
			fmt.Sscan(rest, &kib)
		}
		c.memoryMiB = max(c.memoryMiB, kib/1024)
		select {
		case <-time.After(5 * time.Millisecond):
		case err := <-done:
			if err != nil {
				t.Fatalf("%s: %v\n%s", args, err, &stderr)
			}
			if box != nil {
				c.cpu += box.process().cpuTime(t)
			}
			c.cpu, c.output = c.cpu+cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime(), stdout.Bytes()
			return c
		}
	}
}

// TestBackup_BesideRestic backs up 200 photos of 3 MB and 4,000 documents of 2 and 40 kB to a
// directory, repeats that without changes, and restores them. restic has its default settings.
func TestBackup_BesideRestic(t *testing.T) {
	requireTools(t, "restic")
	t.Setenv("GOGC", "") // both programs choose their own
	c, dir := newCircle(t, t.TempDir()), t.TempDir()
	b, plain := c.boxes[0], filepath.Join(dir, "plain")
	client := c.addUser(t, b, "mia").clientFor(b)
	for folder, set := range map[string]struct{ files, size int64 }{"photos": {200, 3e6}, "letters": {2000, 40e3}, "notes": {2000, 2e3}} {
		must(t, os.MkdirAll(filepath.Join(plain, folder), 0o755))
		must(t, client.davRequestNoBody("MKCOL", folder, io.Discard))
		var uploads errgroup.Group
		uploads.SetLimit(16)
		for i, path := range writeRandomFiles(t, filepath.Join(plain, folder), int(set.files), set.size) {
			uploads.Go(func() error {
				content, err := os.ReadFile(path)
				if err == nil {
					_, err = client.davRequest(http.MethodPut, fmt.Sprint(folder, "/", i), &io.LimitedReader{R: bytes.NewReader(content), N: set.size}, io.Discard)
				}
				return err
			})
		}
		must(t, uploads.Wait())
	}
	t.Setenv("RESTIC_REPOSITORY", filepath.Join(dir, "restic"))
	t.Setenv("RESTIC_CACHE_DIR", filepath.Join(dir, "cache"))
	t.Setenv("RESTIC_PASSWORD", testPassword)
	runMeasured(t, nil, "", "restic", "init")
	var added backupapi.BackupCode
	must(t, json.Unmarshal(runMeasured(t, nil, testPassword+"\n", *programFlag, "--state", b.StateDir, "backup", "add", "--dir", filepath.Join(dir, "redhen"), "--keeper", "keeper-"+b.name, "--json").output, &added))

	compare := func(row string, own, restic commandCost) {
		printMeasurement(row+"_cpu", own.cpu.Seconds(), "s", restic.cpu.Seconds())
		printMeasurement(row+"_memory", own.memoryMiB, "MiB", restic.memoryMiB)
	}
	for _, row := range []string{"backup_first", "backup_unchanged"} {
		b.Kill() // so that the memory is not that of the earlier work
		b.startProcess(t)
		c.waitUntilReplicated(t)
		compare(row, runMeasured(t, b, "", *programFlag, "--state", b.StateDir, "backup", "run"), runMeasured(t, nil, "", "restic", "backup", plain))
	}
	b.Kill()
	restic := runMeasured(t, nil, "", "restic", "restore", "latest", "--target", filepath.Join(dir, "restored"))
	compare("backup_restore", runMeasured(t, nil, added.Code+"\n"+testPassword+"\n", *programFlag, "--state", filepath.Join(dir, "blank"), "backup", "restore", "--from", filepath.Join(dir, "redhen")), restic)
	compare("backup_extract", runMeasured(t, nil, added.Code+"\n", *programFlag, "backup", "extract", "--from", filepath.Join(dir, "redhen"), "--to", filepath.Join(dir, "extracted")), restic)
}
