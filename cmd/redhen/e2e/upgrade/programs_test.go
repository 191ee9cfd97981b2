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
	first  = "68d5f35"
	second = "581f3db"
)

// built has the programs of all tests.
var built struct {
	sync.Mutex // held while one is built
	dir        string
}

func TestMain(m *testing.M) {
	var err error
	if built.dir, err = os.MkdirTemp("", "levels"); err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(built.dir)
	m.Run()
}

// once returns the path of a program, which the first test that asks builds.
func once(name string, build func(path string)) string {
	built.Lock()
	defer built.Unlock()
	path := filepath.Join(built.dir, name)
	if _, err := os.Stat(path); err != nil {
		build(path)
	}
	return path
}

func run(t *testing.T, dir, program string, args ...string) {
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

// build builds redhen; with the tag it is the release to come.
func build(t *testing.T, tags string) string {
	t.Helper()
	return once("now"+tags, func(path string) { run(t, "../..", "go", "build", "-ldflags=-s", "-tags", tags, "-o", path) })
}

// buildFirst builds a command of the first release.
func buildFirst(t *testing.T, command string) string { return buildOld(t, first, command) }

// buildOld builds redhen as it was at a commit, from git, or "card" of testdata with its packages.
func buildOld(t *testing.T, commit, command string) string {
	t.Helper()
	tree := once(commit, func(tree string) {
		if out, err := exec.Command("git", "-C", "../../../..", "archive", "--prefix="+commit+"/", "-o", tree+".tar", commit).CombinedOutput(); err != nil {
			t.Fatalf("release %s is not in this clone: %v\n%s", commit, err, out)
		}
		run(t, built.dir, "tar", "-xf", tree+".tar")
		must(t, os.CopyFS(filepath.Join(tree, "cmd", "card"), os.DirFS("testdata")))
	})
	return once(commit+"-"+filepath.Base(command), func(path string) { run(t, tree, "go", "build", "-ldflags=-s", "-o", path, "./cmd/"+command) })
}

func codeOf(t *testing.T, program string) []byte {
	t.Helper()
	code, err := os.ReadFile(program)
	must(t, err)
	return code
}

// installed is this redhen as release 0.1, which takes updates.
func installed(t *testing.T) string {
	t.Helper()
	now := build(t, "")
	return once("installed", func(path string) {
		must(t, os.WriteFile(path+".new", updatetest.Stamped(t, 1, codeOf(t, now)), 0o644))
		run(t, "", "install", path+".new", path) // no child of another test inherits it open for writing
	})
}

// release is the update file of release 0.2, with a program that reads a level.
func release(t *testing.T, program string, level uint64) []byte {
	t.Helper()
	s := updatetest.Stamp(2)
	s.Level = level
	stamped, err := s.On(codeOf(t, program))
	must(t, err)
	return updatetest.UpdateOf(t, s, stamped)
}

// updates has a box become an installed one, and take release 0.2 from its keeper.
func (c *circle) updates(i int, file []byte) {
	c.t.Helper()
	c.runs(i, installed(c.t), "--updates")
	_, err := c.boxes[i].SendUpdate(c.t.Context(), bytes.NewReader(file))
	must(c.t, err)
	c.hasRelease(c.boxes[i], 2)
}

// hasRelease waits until a box runs a release for good.
func (c *circle) hasRelease(b *boxproc.Box, number uint64) {
	c.t.Helper()
	c.until(fmt.Sprint(b.Dir, " runs release ", number), func() bool {
		u, err := b.Update(c.t.Context())
		return err == nil && !u.Trial && u.Number == number
	})
}

// prints waits until a command at a box says something to a person.
func (c *circle) prints(b *boxproc.Box, text string, args ...string) {
	c.t.Helper()
	c.soon(func() error {
		said, _ := exec.Command(b.Program, append([]string{"--state", b.Dir}, args...)...).CombinedOutput()
		if !strings.Contains(string(said), text) {
			return fmt.Errorf("redhen %v at %s does not say %q:\n%s", args, b.Dir, text, said)
		}
		return nil
	})
}
