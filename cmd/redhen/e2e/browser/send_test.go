//go:build e2e

package browser

import (
	"strings"
	"testing"

	"github.com/chromedp/cdproto/page"
)

// fakeShareScript replaces navigator.share, which browsers offer only over HTTPS, with a function
// that records its arguments. As the Web Share API specifies, it rejects a call while an earlier one
// is pending.
const fakeShareScript = `window.shareCalls = [];
navigator.share = data => shareCalls.push(data) > 1 ? Promise.reject(new DOMException("", "InvalidStateError")) : new Promise(() => {});`

// shareData is the argument of navigator.share.
type shareData struct {
	Title string `json:"title"`
	Text  string `json:"text"`
	URL   string `json:"url"`
}

// TestSendButton_SharesLinkOnce checks that the Send buttons of a share link and of an invitation
// each open the device's share sheet once, with the link that the QR code shows.
func TestSendButton_SharesLinkOnce(t *testing.T) {
	mill := newTestBox(t, t.TempDir(), "mill")
	anna := newPhoneBrowser(t, "Anna", mill.HTTPAddr)
	for _, name := range strings.Fields("hello claim home-alone invite-person invitation") { // other scenarios check these pages
		anna.checkedPages[name] = true
	}
	anna.createCircle(mill)
	callCDP(anna, "replace navigator.share", page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: fakeShareScript})

	anna.pollPageForText(mill.URL()+"/links/ask", "Create")
	anna.fillFields("title", "Garden party")
	anna.tap("Create")
	anna.waitForText("Link created.", "Copy link")
	anna.waitForJSValue(`document.querySelector("[data-send-url]").innerText`, "Send") // a script replaces the offer of email
	want := shareData{Title: "Garden party", URL: anna.scanQRCode()}
	if got := anna.tapAndRecordShare("Send"); got != want {
		t.Errorf("the link page shares %+v, want %+v", got, want)
	}

	invitation := anna.inviteUser("Clara")
	if got := anna.tapAndRecordShare("Send invitation"); !strings.HasPrefix(got.Text, "Hi Clara!") || !strings.Contains(got.Text, invitation) {
		t.Errorf("the invitation page shares %+v, want a greeting and %s", got, invitation)
	}
}

// tapAndRecordShare taps a button, which must call navigator.share exactly once, and returns the
// argument of that call.
func (p *phoneBrowser) tapAndRecordShare(label string) shareData {
	p.t.Helper()
	p.tap(label)
	p.waitForJSCondition("the share sheet opens", "shareCalls.length")
	calls := evalJS[[]shareData](p, "shareCalls")
	if len(calls) != 1 {
		p.t.Fatalf("“%s” called navigator.share %d times: %+v", label, len(calls), calls)
	}
	return calls[0]
}
