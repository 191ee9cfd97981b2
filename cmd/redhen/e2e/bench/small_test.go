//go:build bench

package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
	"golang.org/x/sync/errgroup"

	"redhen/cmd/redhen/e2e/chromium"
	"redhen/provision/testtier/testkit"
)

const (
	smallFileCount = 2000
	smallFileSize  = 4 << 10
	davConnections = 128
	// pagePollInterval is longer than pollInterval, because each look at a page costs the browser
	// milliseconds of the processor time that it shares with the boxes.
	pagePollInterval = 150 * time.Millisecond
)

// maxFilesPerSecond returns how many files of the given size the uplink can carry per second if
// each file is sent to two houses.
func maxFilesPerSecond(size float64) float64 { return payloadBytesPerSecond / (2 * size) }

func filesPerSecond(files int, d time.Duration) float64 { return float64(files) / d.Seconds() }

// TestSmall_WebDAVUploadRate measures uploading many small files with a WebDAV client that uses 128
// connections.
func TestSmall_WebDAVUploadRate(t *testing.T) {
	requireTools(t)
	c := newThreeHouseCircle(t)
	d := c.addUserLedBy(t, c.boxes[0], "mia").clientFor(c.boxes[0])
	d.openConnections(t, davConnections)
	printMeasurement("small_by_program", filesPerSecond(smallFileCount, timeCall(func() { d.putMany(t, "notes", smallFileCount, smallFileSize, d.putDurable) })), "files/s", maxFilesPerSecond(smallFileSize))
	c.waitUntilReplicated(t)
	printMeasurement("small_20kB_by_program", filesPerSecond(600, timeCall(func() { d.putMany(t, "letters", 600, 20e3, d.putDurable) })), "files/s", maxFilesPerSecond(20e3))
}

// openConnections leaves the client with n idle connections. Opening them all during a measurement
// would delay the packets of the simulated network, which runs in the same process. The boxes take
// such a delay for a full line.
func (c userClient) openConnections(t *testing.T, n int) {
	var bodies []io.ReadCloser // a connection is busy until its response has been read
	for range n {
		resp, err := c.httpClient.Get(c.baseURL + "/login")
		must(t, err)
		bodies = append(bodies, resp.Body)
	}
	for _, body := range bodies {
		_, err := io.Copy(io.Discard, body)
		must(t, errors.Join(err, body.Close()))
	}
}

// putMany creates a folder and fills it with files over 128 connections.
func (c userClient) putMany(t *testing.T, folder string, files int, size int64, put func(string, *io.LimitedReader) error) {
	must(t, c.davRequestNoBody("MKCOL", folder, io.Discard))
	var group errgroup.Group
	group.SetLimit(davConnections)
	for i := range files {
		group.Go(func() error { return put(fmt.Sprintf("%s/note %d.dat", folder, i), randomData(size)) })
	}
	must(t, group.Wait())
}

// TestSmall_BundleUploadRate measures uploading many small files with bundle requests, which carry
// many files each and which the web UI's upload script sends. It uses no browser, because a browser
// would compete for the CPU.
func TestSmall_BundleUploadRate(t *testing.T) {
	requireTools(t)
	const filesPerBundle, concurrency = 100, 3 // the values that the page's script uses
	c := newThreeHouseCircle(t)
	d := c.addUserLedBy(t, c.boxes[0], "mia").clientFor(c.boxes[0])
	must(t, d.davRequestNoBody("MKCOL", "notes", io.Discard))
	session := d.newWebSession(t)
	var group errgroup.Group
	group.SetLimit(concurrency)
	elapsed := timeCall(func() {
		for from := 0; from < smallFileCount; from += filesPerBundle {
			group.Go(func() error { return d.postBundle(session, "notes", from, filesPerBundle) })
		}
		must(t, group.Wait())
	})
	must(t, d.checkFileCount("notes", smallFileCount))
	printMeasurement("small_in_bundles", filesPerSecond(smallFileCount, elapsed), "files/s", maxFilesPerSecond(smallFileSize))
}

// postBundle uploads the given number of small files in one request. The file names are numbered,
// starting at from. The box must report that two houses store each file.
func (c userClient) postBundle(session *http.Client, folder string, from, files int) error {
	var members []string
	for n := range files {
		members = append(members, fmt.Sprintf(`{"n":%d,"path":"note %d.dat","size":%d}`, n, from+n, smallFileSize))
	}
	body := io.MultiReader(strings.NewReader("["+strings.Join(members, ",")+"]\n"), randomData(int64(files)*smallFileSize))
	req, err := http.NewRequest(http.MethodPost, fmt.Sprintf("%s/upload/%s/%s/?bundle=bundle%010d", c.baseURL, c.login, folder, from), body)
	if err != nil {
		return err
	}
	req.Header.Set("Origin", c.baseURL)
	req.Header.Set("Content-Type", "application/octet-stream")
	var response strings.Builder
	if _, err = doRequest(session, req, &response); err == nil && strings.Count(response.String(), `"kept":2`) != files {
		err = fmt.Errorf("not all of a bundle is kept: %.300s", response.String())
	}
	return err
}

// TestSmall_BrowserUploadRate selects many small files for upload on the web page in Chromium, and
// measures the time until the page reports that they are stored.
func TestSmall_BrowserUploadRate(t *testing.T) {
	requireTools(t, "chromium")
	c := newThreeHouseCircle(t)
	d := c.addUserLedBy(t, c.boxes[0], "mia").clientFor(c.boxes[0])
	must(t, d.davRequestNoBody("MKCOL", "notes", io.Discard))
	paths := writeRandomFiles(t, t.TempDir(), smallFileCount, smallFileSize)
	browser, cancel := context.WithTimeout(chromium.Start(t), waitTimeout)
	defer cancel()
	const field = "form.upload.simple input[type=file]"
	must(t, chromedp.Do(browser, chromedp.Navigate(d.baseURL+"/login"),
		chromedp.SendKeys("[name=login]", d.login), chromedp.SendKeys("[name=password]", testPassword+"\r"),
		chromedp.WaitReady(`a[href^="/files"]`), chromedp.Navigate(d.folderPageURL("notes")), chromedp.WaitReady(field)))
	_, err := chromedp.Call(browser, network.Disable, cdp.Empty{}) // or else the browser sends the test a copy of each upload
	must(t, err)
	time.Sleep(2 * time.Second) // a browser is busy right after it starts
	elapsed := timeCall(func() {
		must(t, chromedp.Do(browser, chromedp.SetUploadFiles(field, paths, chromedp.NodeReady)))
		testkit.Eventually(t, waitTimeout, pagePollInterval, func() error { return checkPageNotice(browser, "Copied to another house.") })
	})
	must(t, d.checkFileCount("notes", smallFileCount))
	printMeasurement("small_by_page", filesPerSecond(smallFileCount, elapsed), "files/s", maxFilesPerSecond(smallFileSize))
}

// checkPageNotice returns nil if a notice on the page contains wantText.
func checkPageNotice(browser context.Context, wantText string) error {
	note, err := chromedp.Run(browser, chromedp.Evaluate[string](`Array.from(document.querySelectorAll(".toast"), n => n.textContent).join()`))
	if err == nil && !strings.Contains(note, wantText) {
		err = fmt.Errorf("the page says %q", note)
	}
	return err
}

// checkFileCount returns nil if the folder contains exactly the given number of files.
func (c userClient) checkFileCount(folder string, files int) error {
	var list strings.Builder
	err := c.davRequestNoBody("PROPFIND", folder, &list)
	if n := strings.Count(list.String(), "href>")/2 - 1; err == nil && n != files {
		err = fmt.Errorf("%s has %d files, want %d", folder, n, files)
	}
	return err
}

// TestSmall_SyncthingBaseline measures how long Syncthing takes to replicate many small files to a
// second house, as a baseline for redhen's upload rate.
func TestSmall_SyncthingBaseline(t *testing.T) {
	requireTools(t, "syncthing")
	s := newSyncthingCluster(t)
	writeRandomFiles(t, s.folders[0], smallFileCount, smallFileSize)
	elapsed := timeCall(func() {
		s.rescanFolder(t)
		s.waitForFiles(t, 2, smallFileCount)
	})
	printMeasurement("small_by_syncthing", filesPerSecond(smallFileCount, elapsed), "files/s", maxFilesPerSecond(smallFileSize))
}
