//go:build e2e

package clients

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/cmd/redhen/boxproc"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
)

// syncLaptop is a local folder that the command-line client of a desktop app syncs with a folder of
// the test user.
type syncLaptop struct {
	*recordingProxy
	t                testing.TB
	c                *testCircle
	syncDir, homeDir string
	command          []string
}

// newLaptop creates a laptop with its own proxy, which points to box i. The program is nextcloudcmd
// or owncloudcmd.
func (c *testCircle) newLaptop(t testing.TB, program string, i int, remote string) *syncLaptop {
	return c.newLaptopForUser(t, testUser, c.appPassword, program, i, remote)
}

func (c *testCircle) newLaptopForUser(t testing.TB, login, secret, program string, i int, remote string) *syncLaptop {
	l := &syncLaptop{recordingProxy: newRecordingProxy(t, c.boxes[i]), t: t, c: c, syncDir: t.TempDir(), homeDir: t.TempDir()}
	excludeFile := filepath.Join(l.homeDir, "ignored") // owncloudcmd refuses to run without an exclude list
	l.must(os.WriteFile(excludeFile, []byte("*~\n"), 0o644))
	l.command = []string{testtier.RequireTool(t, program), "--non-interactive", "-u", login, "-p", secret, "--exclude", excludeFile}
	if program == "nextcloudcmd" {
		l.command = append(l.command, "--path", "/"+remote, l.syncDir, l.URL)
	} else {
		l.command = append(l.command, l.syncDir, l.URL+"/remote.php/webdav/"+remote)
	}
	return l
}

func (l *syncLaptop) must(err error) { l.t.Helper(); testkit.Must(l.t, err) }

// trySync runs the client once and returns the requests that it made.
func (l *syncLaptop) trySync() (requestLog, error) {
	out, err := runProgram(l.t, l.homeDir, "", l.command[0], l.command[1:]...)
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", filepath.Base(l.command[0]), err, boxproc.LastLines(out, 25))
	}
	return l.takeRequests(), err
}

// mustSync runs the client once and fails the test if the run fails.
func (l *syncLaptop) mustSync() requestLog {
	l.t.Helper()
	reqs, err := l.trySync()
	l.must(err)
	return reqs
}

// syncUntilSuccess runs the client until a run succeeds, as the desktop app does. It returns the
// requests of all runs.
func (l *syncLaptop) syncUntilSuccess() (all requestLog) {
	l.t.Helper()
	l.c.eventually("a run succeeds", func(context.Context) error {
		reqs, err := l.trySync()
		all = append(all, reqs...)
		return err
	})
	return all
}

func (l *syncLaptop) localPath(name string) string {
	return filepath.Join(l.syncDir, filepath.FromSlash(name))
}

// writeFile creates a file with an old modification time, because the clients skip a file that may
// still be being written.
func (l *syncLaptop) writeFile(name string, seed uint64, size int64) {
	l.t.Helper()
	b, err := io.ReadAll(newSeededReader(seed, size))
	l.must(err)
	l.must(os.MkdirAll(filepath.Dir(l.localPath(name)), 0o755))
	l.must(os.WriteFile(l.localPath(name), b, 0o644))
	l.must(os.Chtimes(l.localPath(name), modTimeForSeed(seed), modTimeForSeed(seed)))
}

// fileHashes hashes the files in the folder, except for the client's own bookkeeping files.
func (l *syncLaptop) fileHashes() map[string]fileHash {
	all := hashLocalTree(l.t, l.syncDir)
	maps.DeleteFunc(all, func(name string, _ fileHash) bool {
		return strings.HasPrefix(name, "/.sync_") || strings.HasPrefix(name, "/._sync_") || strings.HasSuffix(name, "sync.log")
	})
	return all
}

func (l *syncLaptop) wantFiles(what string, files map[string]fileHash) {
	l.t.Helper()
	if diff := cmp.Diff(files, l.fileHashes()); diff != "" {
		l.t.Fatalf("%s (-want +got):\n%s", what, diff)
	}
}
