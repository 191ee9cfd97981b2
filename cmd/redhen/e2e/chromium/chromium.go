// Package chromium starts real Chromium browsers for tests. It also works on machines that are
// slow, run as root, or have little shared memory.
package chromium

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"redhen/cmd/redhen/boxproc"
)

// Limits for starting a browser.
const (
	startTimeout     = 2 * time.Minute // for one attempt
	maxStartAttempts = 3               // a crash or hang at startup says nothing about the page under test
)

// Start starts a browser with its own profile and returns the browser's context, which lives until
// the test ends. All processes and files of the browser are removed at that point.
func Start(t testing.TB, options ...chromedp.ExecAllocatorOption) context.Context {
	t.Helper()
	dir, err := os.MkdirTemp("", "redhen-browser-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := boxproc.RemoveAllWithRetry(dir); err != nil {
			t.Error(err)
		}
	})
	ctx, stop, err := startWithRetries(filepath.Join(dir, "profile"), maxStartAttempts, options...)
	if err != nil {
		t.Fatal("start chromium:", err)
	}
	t.Cleanup(stop)
	return ctx
}

// startWithRetries makes up to the given number of attempts to start a browser. Each attempt uses a
// fresh profile directory, named dir plus a numeric suffix.
func startWithRetries(dir string, attempts int, options ...chromedp.ExecAllocatorOption) (ctx context.Context, stop func(), err error) {
	var failures []error
	for n := range attempts {
		ctx, stop, err := startOnce(fmt.Sprint(dir, "-", n), options...)
		if err == nil {
			return ctx, stop, nil
		}
		failures = append(failures, err)
	}
	return nil, nil, errors.Join(failures...)
}

// startOnce makes one attempt to start a browser with its profile in dir. It returns the browser's
// context and a function that stops the browser.
func startOnce(dir string, options ...chromedp.ExecAllocatorOption) (context.Context, func(), error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, nil, err
	}
	var output tailBuffer
	defaults := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.NoSandbox, chromedp.DisableGPU, chromedp.UserDataDir(dir), chromedp.Env("TMPDIR="+dir), chromedp.CombinedOutput(&output),
		chromedp.Flag("disable-component-update", true), chromedp.Flag("lang", "en-GB"),
	)
	allocCtx, cancelAlloc := chromedp.NewExecAllocator(context.Background(), append(defaults, options...)...)
	ctx, cancelBrowser := chromedp.NewContext(allocCtx)
	stop := func() {
		cancelBrowser()
		cancelAlloc()
	}
	timer := time.AfterFunc(startTimeout, stop)
	err := chromedp.Do(ctx) // the browser lives as long as this context
	if !timer.Stop() {
		err = errors.Join(fmt.Errorf("not within %v", startTimeout), err)
	}
	if err != nil {
		stop()
		return nil, nil, fmt.Errorf("%w: output: %s", err, strings.TrimSpace(output.String()))
	}
	return ctx, stop, nil
}
