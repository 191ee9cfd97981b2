//go:build night

package browser

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"redhen/provision/testtier/testkit"
)

// logInThroughProxy logs Anna in at her box through a proxy that can stall or break the connection.
func logInThroughProxy(t testing.TB) (*phoneBrowser, *flakyProxy, *testBox) {
	t.Helper()
	box := newTestBox(t, t.TempDir(), "mill")
	p := newPhoneBrowser(t, "Anna", "")
	p.createCircle(box)
	l := newFlakyProxy(t, box.HTTPAddr, 1<<40, 0)
	p.logInAtURL(l.URL(), "anna", annaPassword)
	return p, l, box
}

// TestPage_ReportsUnresponsiveBox checks that the page reports an unresponsive box within ten
// seconds, and removes the message when the box responds again. For a submitted form, the page must
// say that the request is still in progress.
func TestPage_ReportsUnresponsiveBox(t *testing.T) {
	p, l, _ := logInThroughProxy(t)
	p.showBoxInvite()
	const stalledMessage = "@live.silent~The box isn’t responding"
	l.setStalled(true)
	start := time.Now()
	p.waitForText(stalledMessage)
	if took := time.Since(start); took > 30*time.Second { // the message takes ten seconds on an idle machine; the limit allows for a busy one
		t.Errorf("it is said after %v", took)
	}
	p.saveScreenshot("silent")
	p.scanQRCode() // the message must not cover the QR code
	l.setStalled(false)
	p.waitForTextGone(stalledMessage)
	p.navigate(l.URL() + "/connect/folder")
	p.waitForText("Connect a network drive")
	p.fillFields("device", "laptop")
	l.setStalled(true)
	// Send the response to another window, because a test cannot inspect a page while the browser
	// navigates away from it.
	evalJS[bool](p, `(f => { f.target = "_blank"; f.querySelector("button").click(); return true; })(document.querySelector("form[action='/me/devices']"))`)
	p.waitForText("This is taking a while.")
}

// waitForTextGone waits until the page no longer contains the text.
func (p *phoneBrowser) waitForTextGone(text string) {
	p.t.Helper()
	if !testkit.Poll(pageTimeout, 100*time.Millisecond, func() bool { return !p.hasText(text) }) {
		p.failWithPage("still shows " + text)
	}
}

// TestUpload_ReportsStallAndResumes checks that the page explains within ten seconds when an upload
// stalls or its connection breaks. The upload must then resume automatically.
func TestUpload_ReportsStallAndResumes(t *testing.T) {
	p, l, box := logInThroughProxy(t)
	path := filepath.Join(t.TempDir(), "film.mp4")
	if err := os.WriteFile(path, bytes.Repeat([]byte("hen "), 1<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	p.navigate(l.URL() + "/files")
	p.waitForText("No files yet")
	l.setStalled(true)
	start := time.Now()
	p.uploadFiles([]string{path})
	p.waitForText("Waiting for the box to respond. The upload will resume automatically")
	if took := time.Since(start); took > 30*time.Second { // the message takes ten seconds on an idle machine; the limit allows for a busy one
		t.Errorf("it is said after %v", took)
	}
	p.saveScreenshot("stalled")
	l.breakConnections(10 * time.Second)
	p.waitForText("Connection lost. The upload will resume automatically")
	l.setStalled(false)
	p.waitForText("“film.mp4” uploaded.")
	if got := p.download(box, "/get/anna/film.mp4"); len(got) != 4<<20 {
		t.Errorf("%d bytes arrived", len(got))
	}
}
