//go:build e2e

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/gifts"
	"redhen/appliance/feature/losthouse"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/cmd/redhen/boxproc"
	"redhen/provision/testtier/testkit"
)

const (
	password     = "three brown hens in a row"
	waitTimeout  = 3 * time.Minute
	pollInterval = 200 * time.Millisecond
)

// testCircle is a circle with one box per house. Box i is named "box<i>", is at "House <i>" and is
// owned by "keeper<i>". Each box can be started with a different redhen binary.
type testCircle struct {
	t     *testing.T
	dir   string
	boxes []*boxproc.Box // includes boxes that are not members
}

func keeperLogin(i int) string { return fmt.Sprint("keeper", i) }

// createCircle creates a circle with the given number of houses, all of which run program.
func createCircle(t *testing.T, program string, houses int) *testCircle {
	t.Helper()
	c := &testCircle{t: t, dir: t.TempDir()}
	t.Cleanup(c.stopAndCheckLogs)
	for range houses {
		c.startNewBox(program)
	}
	c.joinAllBoxes()
	return c
}

// joinAllBoxes creates the circle at box 0, and has the other boxes join it.
func (c *testCircle) joinAllBoxes() {
	t, houses := c.t, len(c.boxes)
	t.Helper()
	must(t, boxapi.CreateCircle.Run(t.Context(), c.boxes[0].Client, boxapi.CreateCircleRequest{CircleName: "Hens", HouseName: "House 0", BoxName: "box0", KeeperCredentials: boxapi.KeeperCredentials{Login: keeperLogin(0), Password: password}}))
	for i := 1; i < houses; i++ {
		must(t, c.joinBox(i, c.createInvite(0).Text))
	}
	if houses > 1 {
		c.waitUntilSafe(houses)
	}
}

// stopAndCheckLogs stops all boxes and checks that none of them logged an error or a panic.
func (c *testCircle) stopAndCheckLogs() {
	boxproc.StopAll(c.boxes...)
	for _, b := range c.boxes {
		output, err := os.ReadFile(b.LogFile)
		must(c.t, err)
		for line := range strings.Lines(string(output)) {
			if strings.Contains(line, "panic:") || strings.Contains(line, "level=ERROR") {
				c.t.Errorf("%s: %s", b.LogFile, line)
			}
		}
		if c.t.Failed() {
			c.t.Logf("%s:\n%s", b.LogFile, boxproc.LogTail(b.LogFile, 25))
		}
	}
}

// startNewBox starts a box that is not in any circle, and returns its index.
func (c *testCircle) startNewBox(program string) int {
	c.t.Helper()
	b, err := boxproc.StartOnFreePorts(c.t.Context(), program, c.dir, fmt.Sprint("box", len(c.boxes)))
	must(c.t, err)
	c.boxes = append(c.boxes, b)
	return len(c.boxes) - 1
}

func (c *testCircle) createInvite(at int) boxapi.Ticket {
	c.t.Helper()
	ticket, err := boxapi.InviteBox.Call(c.t.Context(), c.boxes[at].Client, boxapi.InviteBoxRequest{AutoApprove: true})
	must(c.t, err)
	return ticket
}

func (c *testCircle) joinBox(i int, ticket string) error {
	ctx, cancel := context.WithTimeout(c.t.Context(), waitTimeout)
	defer cancel()
	who := boxapi.KeeperCredentials{Login: keeperLogin(i), Password: password}
	return boxapi.JoinCircle.Run(ctx, c.boxes[i].Client, boxapi.JoinRequest{TicketText: ticket, HouseName: fmt.Sprint("House ", i), BoxName: fmt.Sprint("box", i), KeeperCredentials: who}, func(boxapi.JoinProgress) {})
}

// startGiftBox has box 0 prepare the SD card settings for a gift box, which joins the circle by
// itself. It starts a new box with those settings and returns its index.
func (c *testCircle) startGiftBox(program string, flags ...string) int {
	c.t.Helper()
	i, bootDir := c.startNewBox(program), c.t.TempDir()
	g, err := gifts.CreateGift.Call(c.t.Context(), c.boxes[0].Client, gifts.GiftRequest{HouseName: fmt.Sprint("House ", i), BoxName: fmt.Sprint("box", i), RecipientLogin: keeperLogin(i), AutoApprove: true})
	must(c.t, err)
	must(c.t, os.WriteFile(bootDir+"/redhen.toml", []byte(g.SettingsTOML), 0o600))
	c.restartBox(i, program, append(flags, "--boot", bootDir)...)
	return i
}

// restartBox restarts box i with the given program and flags.
func (c *testCircle) restartBox(i int, program string, flags ...string) {
	c.t.Helper()
	c.boxes[i].Stop()
	cfg := c.boxes[i].Config
	cfg.BinaryPath, cfg.ExtraFlags = program, flags
	b, err := boxproc.Start(c.t.Context(), cfg)
	must(c.t, err)
	c.boxes[i] = b
}

// waitUntilSafe waits until box 0 reports that all data is safe and that the circle has the given
// number of houses.
func (c *testCircle) waitUntilSafe(houses int) {
	c.t.Helper()
	c.retryUntilOK(func() error {
		r, err := boxapi.GetStatus.Get(c.t.Context(), c.boxes[0].Client)
		if err == nil && (!r.IsFullyReplicated() || len(r.Houses) != houses) {
			err = fmt.Errorf("not safe in %d houses: %+v", houses, r.Spaces)
		}
		return err
	})
}

// waitForLevel waits until the boxes know that the circle has the given format level (data format
// version). The level never decreases, so a higher one fails the test.
func (c *testCircle) waitForLevel(level uint64, boxes ...*boxproc.Box) {
	c.t.Helper()
	for _, b := range boxes {
		c.waitUntil(fmt.Sprint(b.StateDir, " knows of level ", level), func() bool {
			about, err := boxapi.GetBox.Get(c.t.Context(), b.Client)
			if about.CircleFormatLevel > level {
				c.t.Fatalf("%s: level %d, want %d", b.StateDir, about.CircleFormatLevel, level)
			}
			return err == nil && about.CircleFormatLevel == level
		})
	}
}

// waitForRejoinRequest waits until box i, which was removed from the circle, asks to rejoin. The
// parameter tooOld says whether the request must be marked as coming from a release that is too
// old. It returns the box that received the request.
func (c *testCircle) waitForRejoinRequest(i int, tooOld bool) (at *boxproc.Box) {
	c.t.Helper()
	c.waitUntil(fmt.Sprint("box ", i, " asks to come home; too old: ", tooOld), func() bool {
		return slices.ContainsFunc(c.boxes, func(b *boxproc.Box) bool {
			at = b
			list, _ := boxapi.ListInvites.Get(c.t.Context(), b.Client) // empty if the box is not running
			return slices.ContainsFunc(list.PendingBoxes, func(w boxapi.PendingBox) bool { return w.IsRejoining && w.NeedsUpdate == tooOld })
		})
	})
	return at
}

// takeOver stops the second of two boxes, and has the first declare it lost and continue the circle
// alone.
func (c *testCircle) takeOver() {
	c.t.Helper()
	c.boxes[1].Stop()
	c.retryUntilOK(func() error {
		return losthouse.TakeOver.Run(c.t.Context(), c.boxes[0].Client, losthouse.TakeoverRequest{LostHouses: []string{"House 1"}, KeeperLogin: keeperLogin(0), Password: password})
	})
}

// retryUntilOK calls try until it returns nil, and fails the test after waitTimeout.
func (c *testCircle) retryUntilOK(try func() error) {
	c.t.Helper()
	testkit.Eventually(c.t, waitTimeout, pollInterval, try)
}

func (c *testCircle) waitUntil(what string, cond func() bool) {
	c.t.Helper()
	c.retryUntilOK(func() error {
		if !cond() {
			return errors.New(what)
		}
		return nil
	})
}

// mustBrowse has the keeper of box i open a page at that box, or submit a form to it if form is not
// nil. It returns the resulting page.
func (c *testCircle) mustBrowse(i int, path string, form url.Values) string {
	c.t.Helper()
	output, err := c.logInAndBrowse(i, path, form)
	must(c.t, err)
	return output
}

// tryBrowse is like mustBrowse, for a form that may be rejected.
func (c *testCircle) tryBrowse(i int, path string, form url.Values) string {
	c.t.Helper()
	output, _ := c.logInAndBrowse(i, path, form) // the caller checks the page text
	return output
}

func (c *testCircle) logInAndBrowse(i int, path string, form url.Values) (string, error) {
	c.t.Helper()
	jar, err := cookiejar.New(nil)
	must(c.t, err)
	browser, at := &http.Client{Jar: jar, Timeout: waitTimeout}, c.boxes[i].URL()
	_, err = postForm(browser, at, "/login", url.Values{"login": {keeperLogin(i)}, "password": {password}})
	must(c.t, err)
	var output string
	if form == nil {
		output, err = readBody(browser.Get(at + path))
	} else {
		output, err = postForm(browser, at, path, form)
	}
	return html.UnescapeString(output), err
}

func (c *testCircle) checkContains(output string, texts ...string) {
	c.t.Helper()
	for _, text := range texts {
		if !strings.Contains(output, text) {
			c.t.Errorf("no %q in:\n%s", text, output)
		}
	}
}

func postForm(browser *http.Client, baseURL, path string, form url.Values) (string, error) {
	req, err := http.NewRequest(http.MethodPost, baseURL+path, strings.NewReader(form.Encode()))
	if err != nil {
		return "", err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("Origin", baseURL) // as a browser does
	return readBody(browser.Do(req))
}

// readBody returns the body of a response. It also returns an error if the status is not 200.
func readBody(resp *http.Response, err error) (string, error) {
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = errors.New(resp.Status)
	}
	return string(b), err
}
