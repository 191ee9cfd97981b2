//go:build bench

package bench

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"golang.org/x/sync/errgroup"

	"redhen/cmd/redhen/e2e/chromium"
)

const (
	smallFiles = 2000
	small      = 4 << 10
)

// toTwoHouses is how many files of a size the uplink carries a second, when each goes to two houses.
func toTwoHouses(size float64) float64 { return payload / (2 * size) }

func perSecond(files int, d time.Duration) float64 { return float64(files) / d.Seconds() }

// TestSmall: many small files, by a program with 128 connections.
func TestSmall(t *testing.T) {
	needs(t)
	c := threeHouses(t)
	d := c.writer(t, c.boxes[0], "mia").at(c.boxes[0])
	figure("small_by_program", perSecond(smallFiles, took(func() { d.putMany(t, "notes", smallFiles, small, d.putKept) })), "files/s", toTwoHouses(small))
	c.settle(t)
	figure("small_20kB_by_program", perSecond(600, took(func() { d.putMany(t, "letters", 600, 20e3, d.putKept) })), "files/s", toTwoHouses(20e3))
}

// putMany fills a new folder through 128 connections.
func (d door) putMany(t *testing.T, folder string, files int, size int64, put func(string, *io.LimitedReader) error) {
	must(t, d.ask("MKCOL", folder, io.Discard))
	var all errgroup.Group
	all.SetLimit(128)
	for i := range files {
		all.Go(func() error { return put(fmt.Sprintf("%s/note %d.dat", folder, i), noise(size)) })
	}
	must(t, all.Wait())
}

// TestSmallInBundles: the same files in the page's requests, without a browser that needs the same processor.
func TestSmallInBundles(t *testing.T) {
	needs(t)
	const bundle, atOnce = 100, 3 // as the page's script has it
	c := threeHouses(t)
	d := c.writer(t, c.boxes[0], "mia").at(c.boxes[0])
	must(t, d.ask("MKCOL", "notes", io.Discard))
	session := d.loggedIn(t)
	var all errgroup.Group
	all.SetLimit(atOnce)
	spent := took(func() {
		for from := 0; from < smallFiles; from += bundle {
			all.Go(func() error { return d.postBundle(session, "notes", from, bundle) })
		}
		must(t, all.Wait())
	})
	must(t, d.lists("notes", smallFiles))
	figure("small_in_bundles", perSecond(smallFiles, spent), "files/s", toTwoHouses(small))
}

// postBundle sends so many small files in one request; each must be answered as kept in two houses.
func (d door) postBundle(session *http.Client, folder string, from, files int) error {
	var members []string
	for n := range files {
		members = append(members, fmt.Sprintf(`{"n":%d,"path":"note %d.dat","size":%d}`, n, from+n, small))
	}
	body := io.MultiReader(strings.NewReader("["+strings.Join(members, ",")+"]\n"), noise(int64(files)*small))
	req, err := http.NewRequest(http.MethodPost, fmt.Sprintf("%s/upload/%s/%s/?bundle=bundle%010d", d.base, d.login, folder, from), body)
	if err != nil {
		return err
	}
	req.Header.Set("Origin", d.base)
	req.Header.Set("Content-Type", "application/octet-stream")
	var answer strings.Builder
	if _, err = fetch(session, req, &answer); err == nil && strings.Count(answer.String(), `"kept":2`) != files {
		err = fmt.Errorf("not all of a bundle is kept: %.300s", answer.String())
	}
	return err
}

// TestSmallByPage: the same files, chosen on the page in Chromium, until it says that they are kept.
func TestSmallByPage(t *testing.T) {
	needs(t, "chromium")
	c := threeHouses(t)
	d := c.writer(t, c.boxes[0], "mia").at(c.boxes[0])
	must(t, d.ask("MKCOL", "notes", io.Discard))
	paths := writeFiles(t, t.TempDir(), smallFiles, small)
	browser, end := context.WithTimeout(chromium.Start(t), patience)
	defer end()
	const field = "form.upload.simple input[type=file]"
	must(t, chromedp.Do(browser, chromedp.Navigate(d.base+"/login"),
		chromedp.SendKeys("[name=login]", d.login), chromedp.SendKeys("[name=password]", password+"\r"),
		chromedp.WaitReady(`a[href^="/files"]`), chromedp.Navigate(d.page("notes")), chromedp.WaitReady(field)))
	time.Sleep(2 * time.Second) // a browser has much to do at its start
	spent := took(func() {
		must(t, chromedp.Do(browser, chromedp.SetUploadFiles(field, paths, chromedp.NodeReady)))
		soon(t, func() error { return says(browser, "Kept in") })
	})
	must(t, d.lists("notes", smallFiles))
	figure("small_by_page", perSecond(smallFiles, spent), "files/s", toTwoHouses(small))
}

// says returns nil when a note on the page has these words.
func says(browser context.Context, words string) error {
	note, err := chromedp.Run(browser, chromedp.Evaluate[string](`Array.from(document.querySelectorAll(".note"), n => n.textContent).join()`))
	if err == nil && !strings.Contains(note, words) {
		err = fmt.Errorf("the page says %q", note)
	}
	return err
}

// lists returns nil when a folder has so many files.
func (d door) lists(folder string, files int) error {
	var list strings.Builder
	err := d.ask("PROPFIND", folder, &list)
	if n := strings.Count(list.String(), "href>")/2 - 1; err == nil && n != files {
		err = fmt.Errorf("%s has %d files, want %d", folder, n, files)
	}
	return err
}

// TestSmallBySyncthing is the same for the peer, until a second house has all.
func TestSmallBySyncthing(t *testing.T) {
	needs(t, "syncthing")
	s := newSyncthing(t)
	writeFiles(t, s.folders[0], smallFiles, small)
	spent := took(func() {
		s.scan(t)
		s.await(t, 2, smallFiles)
	})
	figure("small_by_syncthing", perSecond(smallFiles, spent), "files/s", toTwoHouses(small))
}
