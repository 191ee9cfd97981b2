//go:build e2e

package homenet

import (
	"bytes"
	"net/http"
	"strings"
	"testing"

	"redhen/appliance/feature/websites/siteapi"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/media/phototest"
	"redhen/cmd/redhen/e2e/sandboxprobe"
	"redhen/cmd/redhen/e2e/webdriver"
)

// TestSite_CannotEscapeSandbox checks that a hosted site can load all of its own files and can
// access nothing else. It opens the site at the box's host name, at its IP address, and at
// localhost, where browsers behave as they do over HTTPS.
func TestSite_CannotEscapeSandbox(t *testing.T) {
	for _, k := range []webdriver.BrowserKind{webdriver.Chromium, webdriver.WebKit} {
		t.Run(k.Name, func(t *testing.T) { runSandboxScenario(t, k) })
	}
}

func runSandboxScenario(t *testing.T, k webdriver.BrowserKind) {
	mill := New(t).AddHome()
	b := mill.startBox("mill")
	b.Host.StartMDNSResolver(t)
	anna := mill.addUserOnHost(b.Host, k, webdriver.Config{})
	b.publishProbeSites()

	anna.navigate("http://redhen.local/~nosy/#eggs")
	anna.waitForHost("mill-lane.local")
	anna.fillFields("login", "anna", "password", annaPassword)
	anna.tap("Log in")
	anna.waitForText("A nosy site")
	anna.runSandboxProbes("http://mill-lane.local")
	for _, origin := range []string{"http://" + b.Address.String(), "http://localhost"} {
		anna.navigate(origin + "/~nosy/")
		anna.waitForText("This website is private to a circle")
		anna.capturePage("site-not-for-you")
		anna.tap("Log in")
		anna.waitForText("Your login works at every house")
		anna.fillFields("login", "anna", "password", annaPassword)
		anna.tap("Log in")
		anna.waitForText("A nosy site")
		anna.runSandboxProbes(origin)
	}

	// Anna's URL for a non-public site must not give access to a browser in which nobody is logged
	// in. The test imitates such a browser by opening the URL under another host name, for which
	// Anna has no cookie.
	anna.navigate("http://localhost/~nosy/")
	anna.waitForText("A nosy site")
	annaURL, err := anna.URL()
	anna.mustSucceed("copy the address", err)
	anna.navigate(strings.Replace(annaURL, "localhost", "127.0.0.1", 1))
	anna.waitForText("This website is private to a circle")
}

// publishProbeSites creates a circle in which Anna has a private picture and Eve has two sites that
// probe the sandbox.
func (b *testBox) publishProbeSites() {
	t := b.home.network.t
	t.Helper()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(nil, boxapi.CreateCircle.Run(t.Context(), b.Client, boxapi.CreateCircleRequest{CircleName: "Riverside", HouseName: "Mill Lane", BoxName: "Mill Lane", KeeperCredentials: boxapi.KeeperCredentials{Login: "anna", FullName: "Anna Brown", Password: annaPassword}}))
	must(boxapi.AddAccount.Call(t.Context(), b.Client, boxapi.AddAccountRequest{Login: "eve", FullName: "Eve Fox", Password: benPassword}))
	for _, name := range []string{"nosy", "choir"} {
		must(siteapi.PublishFolder(t.Context(), b.Client, name, "eve", "", sandboxprobe.Files()))
	}
	put, err := http.NewRequestWithContext(t.Context(), "PUT", "http://127.0.0.1/dav/anna/hen.jpg", bytes.NewReader(phototest.Photo{Width: 16, Height: 12}.JPEG()))
	must(nil, err)
	put.SetBasicAuth("anna", annaPassword)
	res, err := (&http.Transport{DialContext: b.Dial, DisableKeepAlives: true}).RoundTrip(put)
	must(nil, err)
	if res.Body.Close(); res.StatusCode != http.StatusCreated {
		t.Fatalf("put a picture: %s", res.Status)
	}
}

// runSandboxProbes opens the probe site while logged in as Anna. It checks that the site works,
// that its attempts to escape fail, and that Anna's session is unaffected.
func (b *browserUser) runSandboxProbes(origin string) {
	b.t.Helper()
	const picture = "/get/anna/hen.jpg"
	b.tap("What works")
	b.checkProbesPassed()
	b.tap("To the top")
	b.waitForText("A nosy site")
	b.navigate(origin + "/~nosy/" + sandboxprobe.EscapeAttempt{CircleOrigin: origin, PrivateImagePath: picture, NeighbourSiteURL: origin + "/~choir/", OtherUserLogin: "eve", OtherUserPassword: benPassword}.RelativeURL())
	b.checkProbesPassed()
	b.navigate(origin + "/me")
	b.waitForText("Anna Brown")
	width, err := webdriver.RunScript[int](b.Browser, `const i = new Image(); i.src = arguments[0]; return i.decode().then(() => i.naturalWidth)`, picture)
	if err != nil || width == 0 {
		b.failWithPage("does not get her own picture")
	}
}

// checkProbesPassed waits until the probe page has finished, and fails the test unless all of its
// checks passed.
func (b *browserUser) checkProbesPassed() {
	b.t.Helper()
	if b.waitForText(sandboxprobe.FinishedText); !strings.Contains(b.pageText(), sandboxprobe.PassedText) {
		b.failWithPage("reads that something went wrong")
	}
}
