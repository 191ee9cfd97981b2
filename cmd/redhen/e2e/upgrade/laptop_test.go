//go:build e2e && night

package upgrade

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"redhen/cmd/redhen/boxproc"
	"redhen/provision/testtier"
)

// syncApp is what the apps on the devices of one user have in common.
type syncApp struct {
	*testCircle
	proxy         *deviceProxy
	login, secret string
	homeDir       string
}

// connectApp creates an app password at the keeper's own box.
func (c *testCircle) connectApp(keeper int, label string, keepsCookies bool) syncApp {
	c.t.Helper()
	added := c.mustRun(keeper, "account", "device", "add", keeperLogin(keeper), label)
	return syncApp{
		testCircle: c,
		proxy:      newDeviceProxy(c.t, keepsCookies),
		login:      keeperLogin(keeper),
		secret:     findText(c.t, added, `"(hen-[^"]+)`),
		homeDir:    c.t.TempDir(),
	}
}

// runProgram runs a program on the device, and returns its output.
func (a syncApp) runProgram(stdin, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(a.t.Context(), waitTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, testtier.RequireTool(a.t, program), args...)
	cmd.Stdin = strings.NewReader(stdin)
	cmd.Env = append(os.Environ(), "HOME="+a.homeDir, "XDG_CONFIG_HOME="+a.homeDir, "LC_ALL=C.UTF-8")
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", program, err, boxproc.LastLines(string(out), 25))
	}
	return string(out), err
}

// laptop syncs all files, albums and shared folders of a user with nextcloudcmd.
type laptop struct {
	syncApp
	syncDir   string
	saveCount int
}

func (c *testCircle) newLaptop(keeper int) *laptop {
	return &laptop{syncApp: c.connectApp(keeper, "Laptop", true), syncDir: c.t.TempDir()}
}

// save writes a file. Its time is in the past, because the client skips a file that may still be growing.
func (l *laptop) save(name, content string) {
	l.t.Helper()
	l.saveCount++
	path := filepath.Join(l.syncDir, name)
	modTime := time.Date(2025, 1, 1, 0, l.saveCount, 0, 0, time.UTC)
	must(l.t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(l.t, os.WriteFile(path, []byte(content), 0o644))
	must(l.t, os.Chtimes(path, modTime, modTime))
}

// read returns the content of a file, or "" if the laptop lacks it.
func (l *laptop) read(name string) string {
	content, _ := os.ReadFile(filepath.Join(l.syncDir, name))
	return string(content)
}

// list returns the paths of the synced files, and the number of folders.
func (l *laptop) list() (files []string, folders int) {
	must(l.t, fs.WalkDir(os.DirFS(l.syncDir), ".", func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if e.IsDir() {
			folders++
		} else if !strings.HasPrefix(path, ".sync_") {
			files = append(files, path)
		}
		return nil
	}))
	return files, folders
}

// sync runs the client at a box until a run succeeds. It returns the results of [deviceProxy.record].
func (l *laptop) sync(box int) (transfers []string, listings int) {
	l.t.Helper()
	return l.proxy.record(l.boxes[box], l.login, func() {
		l.retryUntilOK(func() error {
			_, err := l.runProgram("", "nextcloudcmd", "--non-interactive", "-u", l.login, "-p", l.secret, l.syncDir, l.proxy.URL)
			return err
		})
	})
}

// checkSync syncs at a box, and checks that the client makes exactly the given transfers.
func (l *laptop) checkSync(box int, want ...string) (listings int) {
	l.t.Helper()
	got, listings := l.sync(box)
	slices.Sort(got)
	if !slices.Equal(got, want) {
		l.t.Errorf("at box %d, the laptop sends %q, want %q", box, got, want)
	}
	return listings
}

// catchUp syncs at a box, and checks that the client only downloads the files that it lacked.
func (l *laptop) catchUp(box int) {
	l.t.Helper()
	before, _ := l.list()
	transfers, _ := l.sync(box)
	for _, request := range transfers {
		name, isDownload := strings.CutPrefix(request, "GET ")
		if !isDownload || slices.Contains(before, name) {
			l.t.Errorf("at box %d, the laptop sends %s", box, request)
		}
	}
	after, _ := l.list()
	for _, name := range before {
		if !slices.Contains(after, name) {
			l.t.Errorf("at box %d, the laptop has deleted %s", box, name)
		}
	}
}

// forgetFolderETags is what SyncJournalDb::forceRemoteDiscoveryNextSync of the desktop app does.
const forgetFolderETags = `import sqlite3, sys
with sqlite3.connect(sys.argv[1]) as journal:
    journal.execute("UPDATE metadata SET md5='_invalid_' WHERE type=2")`

// checkTransfersNothing makes the client compare every file with a box. An ordinary run skips each folder
// whose ETag is unchanged, and so would not notice yet that a file has another ETag or ID.
func (l *laptop) checkTransfersNothing(box int) {
	l.t.Helper()
	journals, err := filepath.Glob(filepath.Join(l.syncDir, ".sync_*.db"))
	if err != nil || len(journals) != 1 {
		l.t.Fatalf("the laptop has the journals %q: %v", journals, err)
	}
	_, err = l.runProgram("", "python3", "-c", forgetFolderETags, journals[0])
	must(l.t, err)
	before, folders := l.list()
	listings := l.checkSync(box)
	if listings < folders {
		l.t.Errorf("at box %d, the laptop has listed %d of %d folders", box, listings, folders)
	}
	if after, _ := l.list(); !slices.Equal(before, after) {
		l.t.Errorf("at box %d, the laptop's files have changed from %q to %q", box, before, after)
	}
	l.t.Logf("%s: the laptop has compared %d files in %d folders with box %d", time.Now().Format(time.TimeOnly), len(before), folders, box)
}
