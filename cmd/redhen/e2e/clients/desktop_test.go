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

// screen is one with the Nextcloud app on it.
type screen struct {
	t    testing.TB
	c    *circle
	home string
	env  []string
}

func (c *circle) screen(t testing.TB) *screen {
	d := &screen{t: t, c: c, home: t.TempDir()}
	for name, text := range map[string]string{
		"bin/xdg-open":                    "#!/bin/sh\necho \"$1\" >\"$HOME/opened\"\n",
		".config/Nextcloud/nextcloud.cfg": "[Nextcloud]\nremotePollInterval=5000\n", // else half a minute
	} {
		file := filepath.Join(d.home, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o755)); err != nil {
			t.Fatal(err)
		}
	}
	d.env = []string{"HOME=" + d.home, "XDG_RUNTIME_DIR=" + d.home, "TMPDIR=" + d.home, "LC_ALL=C.UTF-8", "PATH=" + d.home + "/bin:" + os.Getenv("PATH")}
	d.start("screen", testtier.Tool(t, "Xvfb"), "-displayfd", "1", "-screen", "0", "1024x768x24", "-nolisten", "tcp")
	d.env = append(d.env, "DISPLAY=:"+d.line("screen"))
	d.start("log", testtier.Tool(t, "nextcloud"), "--logfile", "-", "--logflush")
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(boxproc.LastWords(filepath.Join(d.home, "log"), 12))
		}
	})
	return d
}

// start runs a program until the test ends; what it prints goes to a file.
func (d *screen) start(file, program string, args ...string) {
	out, err := os.Create(filepath.Join(d.home, file))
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
	d.t.Cleanup(func() { _ = cmd.Wait() }) // it was ended
}

// line waits for a file to have a line.
func (d *screen) line(file string) (text string) {
	d.c.wait("a line is in "+file, func(context.Context) error {
		b, err := os.ReadFile(filepath.Join(d.home, file))
		if text = strings.TrimSpace(string(b)); err == nil && !strings.HasSuffix(string(b), "\n") {
			err = errors.New("none yet")
		}
		return err
	})
	return text
}

// press does something in the app's first window, then gives it a second.
func (d *screen) press(ctx context.Context, what ...string) error {
	cmd := exec.CommandContext(ctx, testtier.Tool(d.t, "xdotool"), "search", "--sync", "--onlyvisible", "--name", "Add Nextcloud account", "windowfocus", "--sync")
	cmd.Env = d.env
	if err := cmd.Run(); err != nil {
		return err
	}
	cmd = exec.CommandContext(ctx, cmd.Path, append([]string{"sleep", "1"}, what...)...)
	cmd.Env = d.env
	return cmd.Run()
}

// TestTheDesktopApp: an address is typed, the person says yes in the browser, and the folder is at all houses.
// Then its house is alone, and it goes on; then that house burns, and it sends again what only that had.
func TestTheDesktopApp(t *testing.T) {
	c := newCircle(t, 3)
	c.putSafe(2, "from another house.txt", 1, 1000)
	d, at := c.screen(t), newAddress(t, c.boxes[0])
	l := &laptop{t: t, dir: filepath.Join(d.home, "Nextcloud")}
	byName := strings.Replace(at.URL, "127.0.0.1", "localhost", 1)
	l.must(errors.Join(d.press(c.ctx, "key", "Return"), d.press(c.ctx, "type", byName), d.press(c.ctx, "key", "Return")))

	browser := chromium.Start(t)
	l.must(chromedp.Do(browser, chromedp.Navigate(d.line("opened")),
		chromedp.SendKeys(`//input[@name="login"]`, person), chromedp.SendKeys(`//input[@name="password"]`, password+"\n")))
	c.wait("the person has said yes", func(context.Context) error { // the page may be the old one for a moment
		ctx, end := context.WithTimeout(browser, 5*time.Second)
		defer end()
		return chromedp.Do(ctx, chromedp.Click(`//form[not(@action)]//button`, chromedp.NodeVisible))
	})
	c.wait("the first sync is done", func(ctx context.Context) error {
		if _, err := os.Stat(l.dir); err != nil && at.take().count("PROPFIND ") > 0 {
			return errors.Join(err, d.press(ctx, "key", "Return")) // "Connect"
		}
		_, err := os.Stat(l.path("from another house.txt"))
		return err
	})

	arrives := func(i int, name string, seed uint64) {
		t.Helper()
		c.wait(name+" is at "+houseNames()[i], func(ctx context.Context) error {
			if got, err := c.get(ctx, i, name); err != nil || got != drawnSum(seed, 300_000) {
				return fmt.Errorf("other bytes, or %w", err)
			}
			return nil
		})
	}
	l.write("Photos/together.jpg", 2, 300_000)
	arrives(1, "Photos/together.jpg", 2)

	c.awaitSafe(0)
	c.boxes[1].Stop()
	c.boxes[2].Stop()
	l.write("Photos/alone.jpg", 3, 300_000)
	arrives(0, "Photos/alone.jpg", 3)
	c.put(0, "from a phone.jpg", 4, 300_000)
	c.wait("the app fetches from a house that is alone", func(context.Context) error {
		_, err := os.Stat(l.path("from a phone.jpg"))
		return err
	})

	own := l.files()
	c.boxes[0].Kill()
	c.start(1)
	c.start(2)
	at.leadTo(c.boxes[1])
	arrives(2, "Photos/alone.jpg", 3)
	arrives(2, "from a phone.jpg", 4)
	l.want("after the fire", own)
}

// TestFiveThousandPhotos times their first upload beside rclone's to /dav/, and counts what a run without changes costs.
func TestFiveThousandPhotos(t *testing.T) {
	c := newCircle(t, 3)
	c.make(t, "app")
	l, other := c.laptop(t, "nextcloudcmd", 0, "app"), c.laptop(t, "nextcloudcmd", 0, "")
	for i := range uint64(5000) {
		name := fmt.Sprintf("%d/%02d/IMG_%04d.jpg", 2000+i%200/10, i%10+1, i)
		l.write(name, i, 50_000)
		other.write(name, 5000+i, 50_000) // equal bytes would be stored once
	}
	timed := func(fn func()) time.Duration {
		began := time.Now()
		fn()
		defer c.awaitSafe(0)
		return time.Since(began)
	}
	byRclone := timed(func() {
		if out, err := c.rcloneAt(t, 0)("copy", other.dir, "box:rclone"); err != nil {
			t.Fatal(err, out)
		}
	})
	proxy := l.command[len(l.command)-1]
	l.command[len(l.command)-1] = c.boxes[0].URL() // as rclone has it
	byApp := timed(func() { l.sync() })
	l.command[len(l.command)-1] = proxy
	for range 2 { // the journal belongs to the address
		l.sync()
	}
	l.bytes.Store(0)
	idle := l.sync()
	t.Logf("first upload %.1f s, rclone to /dav/ %.1f s; a run without changes: %d requests, %d bytes", byApp.Seconds(), byRclone.Seconds(), len(idle), l.bytes.Load())
	if idle.count("PROPFIND ") != 1 || l.bytes.Load() >= 100_000 {
		t.Errorf("a run without changes: %q", idle)
	}
	if got := c.tree(2, "app"); len(got) != 5000+220 || got["app/2019/10/IMG_4999.jpg"] != drawnSum(4999, 50_000) {
		t.Errorf("%d files and folders at another house", len(got))
	}
}
