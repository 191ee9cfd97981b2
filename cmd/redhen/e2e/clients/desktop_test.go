//go:build night

package clients

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"redhen/cmd/redhen/boxproc"
	"redhen/cmd/redhen/e2e/chromium"
	"redhen/provision/testtier"
)

// desktopApp is the Nextcloud desktop app, running on a virtual X display.
type desktopApp struct {
	t       testing.TB
	c       *testCircle
	homeDir string
	env     []string
}

func (c *testCircle) startDesktopApp(t testing.TB) *desktopApp {
	d := &desktopApp{t: t, c: c, homeDir: t.TempDir()}
	for name, text := range map[string]string{
		"bin/xdg-open":                    "#!/bin/sh\necho \"$1\" >\"$HOME/opened\"\n",
		".config/Nextcloud/nextcloud.cfg": "[Nextcloud]\nremotePollInterval=5000\n", // the default is 30 seconds
	} {
		file := filepath.Join(d.homeDir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o755)); err != nil {
			t.Fatal(err)
		}
	}
	d.env = []string{"HOME=" + d.homeDir, "XDG_RUNTIME_DIR=" + d.homeDir, "TMPDIR=" + d.homeDir, "LC_ALL=C.UTF-8", "PATH=" + d.homeDir + "/bin:" + os.Getenv("PATH")}
	d.startProgram("screen", testtier.RequireTool(t, "Xvfb"), "-displayfd", "1", "-screen", "0", "1024x768x24", "-nolisten", "tcp")
	d.env = append(d.env, "DISPLAY=:"+d.waitForLine("screen"))
	d.startProgram("log", testtier.RequireTool(t, "nextcloud"), "--logfile", "-", "--logflush")
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(boxproc.LogTail(filepath.Join(d.homeDir, "log"), 12))
		}
	})
	return d
}

// startProgram runs a program until the test ends. Its standard output goes to the named file.
func (d *desktopApp) startProgram(file, program string, args ...string) {
	out, err := os.Create(filepath.Join(d.homeDir, file))
	if err != nil {
		d.t.Fatal(err)
	}
	defer out.Close()
	cmd := exec.CommandContext(d.t.Context(), program, args...)
	cmd.Env, cmd.Stdout, cmd.WaitDelay = d.env, out, 5*time.Second
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	if err := cmd.Start(); err != nil {
		d.t.Fatal(err)
	}
	d.t.Cleanup(func() { _ = cmd.Wait() }) // the process was interrupted on purpose
}

// waitForLine waits until the named file holds a complete line, and returns the line.
func (d *desktopApp) waitForLine(file string) (text string) {
	d.c.eventually("a line is in "+file, func(context.Context) error {
		b, err := os.ReadFile(filepath.Join(d.homeDir, file))
		if text = strings.TrimSpace(string(b)); err == nil && !strings.HasSuffix(string(b), "\n") {
			err = errors.New("none yet")
		}
		return err
	})
	return text
}

// sendInput focuses the app's account wizard, waits for a second, and runs an xdotool command.
func (d *desktopApp) sendInput(ctx context.Context, xdotoolArgs ...string) error {
	cmd := exec.CommandContext(ctx, testtier.RequireTool(d.t, "xdotool"), "search", "--sync", "--onlyvisible", "--name", "Add Nextcloud account", "windowfocus", "--sync")
	cmd.Env = d.env
	if err := cmd.Run(); err != nil {
		return err
	}
	cmd = exec.CommandContext(ctx, cmd.Path, append([]string{"sleep", "1"}, xdotoolArgs...)...)
	cmd.Env = d.env
	return cmd.Run()
}

// TestDesktopApp_SyncsThroughPartitionAndHouseLoss types an address into the app, approves the
// login in the browser, and checks that the folder is synced to all houses. The app must keep
// working when its house is partitioned. When that house is lost, the app must upload again what
// only that house had.
func TestDesktopApp_SyncsThroughPartitionAndHouseLoss(t *testing.T) {
	c := newCircle(t, 3)
	c.putDurable(2, "from another house.txt", 1, 1000)
	d, proxy := c.startDesktopApp(t), newRecordingProxy(t, c.boxes[0])
	l := &syncLaptop{t: t, syncDir: filepath.Join(d.homeDir, "Nextcloud")}
	byName := strings.Replace(proxy.URL, "127.0.0.1", "localhost", 1)
	l.must(errors.Join(d.sendInput(c.ctx, "key", "Return"), d.sendInput(c.ctx, "type", byName), d.sendInput(c.ctx, "key", "Return")))

	browser := chromium.Start(t)
	l.must(chromedp.Do(browser, chromedp.Navigate(d.waitForLine("opened")),
		chromedp.SendKeys(`//input[@name="login"]`, testUser), chromedp.SendKeys(`//input[@name="password"]`, testPassword+"\n")))
	c.eventually("the person has said yes", func(context.Context) error { // the old page may still be shown for a moment
		ctx, cancel := context.WithTimeout(browser, 5*time.Second)
		defer cancel()
		return chromedp.Do(ctx, chromedp.Click(`//form[not(@action)]//button`, chromedp.NodeVisible))
	})
	c.eventually("the first sync is done", func(ctx context.Context) error {
		if _, err := os.Stat(l.syncDir); err != nil && proxy.takeRequests().countPrefix("PROPFIND ") > 0 {
			return errors.Join(err, d.sendInput(ctx, "key", "Return")) // presses "Connect"
		}
		_, err := os.Stat(l.localPath("from another house.txt"))
		return err
	})

	waitForFile := func(i int, name string, seed uint64) {
		t.Helper()
		c.eventually(name+" is at "+houseNames()[i], func(ctx context.Context) error {
			if got, err := c.downloadHash(ctx, i, name); err != nil || got != seededHash(seed, 300_000) {
				return fmt.Errorf("other bytes, or %w", err)
			}
			return nil
		})
	}
	l.writeFile("Photos/together.jpg", 2, 300_000)
	waitForFile(1, "Photos/together.jpg", 2)

	c.waitUntilReplicated(0)
	c.boxes[1].Stop()
	c.boxes[2].Stop()
	l.writeFile("Photos/alone.jpg", 3, 300_000)
	waitForFile(0, "Photos/alone.jpg", 3)
	c.putFile(0, "from a phone.jpg", 4, 300_000)
	c.eventually("the app fetches from a house that is alone", func(context.Context) error {
		_, err := os.Stat(l.localPath("from a phone.jpg"))
		return err
	})

	localFiles := l.fileHashes()
	c.boxes[0].Kill()
	c.restartBox(1)
	c.restartBox(2)
	proxy.setTarget(c.boxes[1])
	waitForFile(2, "Photos/alone.jpg", 3)
	waitForFile(2, "from a phone.jpg", 4)
	l.wantFiles("after the fire", localFiles)
}

// TestSyncApps_UploadFiveThousandPhotos compares the time for the first upload of 5,000 photos with
// that of rclone to /dav/. It also counts the requests and bytes of a sync without changes.
func TestSyncApps_UploadFiveThousandPhotos(t *testing.T) {
	c := newCircle(t, 3)
	c.makeFolder(t, "app")
	l, other := c.newLaptop(t, "nextcloudcmd", 0, "app"), c.newLaptop(t, "nextcloudcmd", 0, "")
	for i := range uint64(5000) {
		name := fmt.Sprintf("%d/%02d/IMG_%04d.jpg", 2000+i%200/10, i%10+1, i)
		l.writeFile(name, i, 50_000)
		other.writeFile(name, 5000+i, 50_000) // identical content would be deduplicated
	}
	timed := func(fn func()) time.Duration {
		began := time.Now()
		fn()
		defer c.waitUntilReplicated(0)
		return time.Since(began)
	}
	rcloneTime := timed(func() {
		if out, err := c.rcloneRunner(t, 0)("copy", other.syncDir, "box:rclone"); err != nil {
			t.Fatal(err, out)
		}
	})
	proxy := l.command[len(l.command)-1]
	l.command[len(l.command)-1] = c.boxes[0].URL() // bypass the proxy, as rclone does
	appTime := timed(func() { l.mustSync() })
	l.command[len(l.command)-1] = proxy
	for range 2 { // the client keeps a separate sync journal for each URL
		l.mustSync()
	}
	l.bodyBytes.Store(0)
	idle := l.mustSync()
	t.Logf("first upload %.1f s, rclone to /dav/ %.1f s; a run without changes: %d requests, %d bytes", appTime.Seconds(), rcloneTime.Seconds(), len(idle), l.bodyBytes.Load())
	if idle.countPrefix("PROPFIND ") != 1 || l.bodyBytes.Load() >= 100_000 {
		t.Errorf("a run without changes: %q", idle)
	}
	if got := c.hashRemoteTree(2, "app"); len(got) != 5000+220 || got["app/2019/10/IMG_4999.jpg"] != seededHash(4999, 50_000) {
		t.Errorf("%d files and folders at another house", len(got))
	}
}
