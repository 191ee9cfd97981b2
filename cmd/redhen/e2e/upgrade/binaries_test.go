//go:build e2e

package upgrade

import (
	"bytes"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"redhen/cmd/redhen/boxproc"
	"redhen/images/update/selfupdate/updatetest"
)

// The releases whose formats are levels 1 and 2. Boxes that have them may stay in circles for years.
const (
	firstReleaseCommit  = "68d5f35"
	secondReleaseCommit = "581f3db"
)

// buildCache has the programs of all tests.
var buildCache struct {
	sync.Mutex // held while one is built
	dir        string
}

func TestMain(m *testing.M) {
	var err error
	if buildCache.dir, err = os.MkdirTemp("", "levels"); err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(buildCache.dir)
	m.Run()
}

// buildOnce returns the path of a program, which the first test that asks builds.
func buildOnce(name string, create func(path string)) string {
	buildCache.Lock()
	defer buildCache.Unlock()
	path := filepath.Join(buildCache.dir, name)
	if _, err := os.Stat(path); err != nil {
		create(path)
	}
	return path
}

func runCommand(t *testing.T, dir, program string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// buildCurrent builds redhen; with the tag it is the release to come.
func buildCurrent(t *testing.T, tags string) string {
	t.Helper()
	return buildOnce("now"+tags, func(path string) { runCommand(t, "../..", "go", "build", "-ldflags=-s", "-tags", tags, "-o", path) })
}

// buildFirstRelease builds a command of the first release.
func buildFirstRelease(t *testing.T, command string) string {
	return buildAtCommit(t, firstReleaseCommit, command)
}

// buildAtCommit builds redhen as it was at a commit, from git, or "card" of testdata with its packages.
func buildAtCommit(t *testing.T, commit, command string) string {
	t.Helper()
	tree := buildOnce(commit, func(tree string) {
		if out, err := exec.Command("git", "-C", "../../../..", "archive", "--prefix="+commit+"/", "-o", tree+".tar", commit).CombinedOutput(); err != nil {
			t.Fatalf("release %s is not in this clone: %v\n%s", commit, err, out)
		}
		runCommand(t, buildCache.dir, "tar", "-xf", tree+".tar")
		must(t, os.CopyFS(filepath.Join(tree, "cmd", "card"), os.DirFS("testdata")))
	})
	return buildOnce(commit+"-"+filepath.Base(command), func(path string) { runCommand(t, tree, "go", "build", "-ldflags=-s", "-o", path, "./cmd/"+command) })
}

func readBinary(t *testing.T, program string) []byte {
	t.Helper()
	code, err := os.ReadFile(program)
	must(t, err)
	return code
}

// buildUpdatable is this redhen as release 0.1, which takes updates.
func buildUpdatable(t *testing.T) string {
	t.Helper()
	current := buildCurrent(t, "")
	return buildOnce("installed", func(path string) {
		must(t, os.WriteFile(path+".new", updatetest.StampedExecutable(t, 1, readBinary(t, current)), 0o644))
		runCommand(t, "", "install", path+".new", path) // no child of another test inherits it open for writing
	})
}

// makeUpdateFile is the update file of release 0.2, with a program that reads a level.
func makeUpdateFile(t *testing.T, program string, level uint64) []byte {
	t.Helper()
	s := updatetest.NewStamp(2)
	s.Level = level
	stamped, err := s.ApplyTo(readBinary(t, program))
	must(t, err)
	return updatetest.BuildUpdateWithStamp(t, s, stamped)
}

// installUpdate has a box become an installed one, and take release 0.2 from its keeper.
func (c *testCircle) installUpdate(i int, file []byte) {
	c.t.Helper()
	c.restartBox(i, buildUpdatable(c.t), "--updates")
	_, err := c.boxes[i].UploadUpdate(c.t.Context(), bytes.NewReader(file))
	must(c.t, err)
	c.waitForRelease(c.boxes[i], 2)
}

// waitForRelease waits until a box runs a release for good.
func (c *testCircle) waitForRelease(b *boxproc.Box, number uint64) {
	c.t.Helper()
	c.waitUntil(fmt.Sprint(b.StateDir, " runs release ", number), func() bool {
		u, err := b.UpdateStatus(c.t.Context())
		return err == nil && !u.OnTrial && u.ReleaseNumber == number
	})
}

// waitForOutput waits until a command at a box says something to a person.
func (c *testCircle) waitForOutput(b *boxproc.Box, text string, args ...string) {
	c.t.Helper()
	c.retryUntilOK(func() error {
		output, _ := exec.Command(b.Program, append([]string{"--state", b.StateDir}, args...)...).CombinedOutput()
		if !strings.Contains(string(output), text) {
			return fmt.Errorf("redhen %v at %s does not say %q:\n%s", args, b.StateDir, text, output)
		}
		return nil
	})
}
