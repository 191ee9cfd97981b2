//go:build night

package publicname

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"redhen/appliance/media/phototest"
	"redhen/cmd/redhen/e2e/sandboxprobe"
	"redhen/cmd/redhen/e2e/webdriver"
	"redhen/provision/testtier/testkit"
)

const (
	webUIOrigin      = "https://" + CircleDomain
	privateImagePath = "/get/mia/hen.jpg"
)

// Gina's site has a subdomain of the circle's domain, where it can load all of its own files. The
// site cannot read Mia's pages or a neighbouring site, change who is logged in, or request a
// passkey.
func TestSite_IsConfinedToItsSubdomain(t *testing.T) {
	v := newTestEnv(t, time.Hour)
	v.setPublicName()
	v.publishSite("nosy", "gina", "circle", sandboxprobe.Files())
	v.publishSite("choir", "gina", "circle", sandboxprobe.Files())
	for _, name := range []string{"nosy", "choir"} {
		v.waitFor(name+" asks for a login", func() (bool, any) {
			page, err := readBody(v.newHTTPClient().Get("http://" + name + "." + CircleDomain + "/"))
			return strings.Contains(page, "Log in"), fmt.Sprint(page, err)
		})
	}
	v.waitFor("Mia has a picture", func() (bool, any) {
		err := sendRequest(t.Context(), v.newHTTPClient(), "PUT", webUIOrigin+"/dav/mia/hen.jpg", phototest.Photo{Width: 16, Height: 12}.JPEG())
		return err == nil, err
	})
	v.runIPCommands("link add none type veth peer name nowhere\naddr add 198.18.0.1/24 dev none\nlink set none up\nlink set nowhere up") // without this interface WebKit does not resolve names
	t.Cleanup(func() { v.runIPCommands("link del none") })
	for _, k := range []webdriver.BrowserKind{webdriver.Chromium, webdriver.WebKit} {
		t.Run(k.Name, func(t *testing.T) {
			subEnv := *v
			subEnv.t, subEnv.waitTimeout = t, 40*time.Second
			mia := &browserUser{&subEnv, k.Start(t, webdriver.Config{TrustedCAs: v.pebble.Chain})}
			mia.checkSiteSandbox(subEnv.sessionToken("gina"))
		})
	}
}

// sessionToken logs a user in and returns the value of the session cookie.
func (te *testEnv) sessionToken(login string) string {
	te.t.Helper()
	c := te.newHTTPClient()
	te.postForm(c, webUIOrigin+"/login", url.Values{"login": {login}, "password": {password}})
	for _, cookie := range c.Jar.Cookies(&url.URL{Scheme: "https", Host: CircleDomain}) {
		if cookie.Name == "__Host-redhen" {
			return cookie.Value
		}
	}
	te.t.Fatal("no session")
	return ""
}

// browserUser is a user who operates a WebDriver browser of any kind.
type browserUser struct {
	*testEnv
	*webdriver.Browser
}

func (u *browserUser) must(err error) { u.t.Helper(); testkit.Must(u.t, err) }

// waitForText waits until the page contains want, and returns the page's URL and full text.
func (u *browserUser) waitForText(want string) (text string) {
	u.t.Helper()
	u.waitFor("the page says “"+want+"”", func() (bool, any) {
		text = u.pageText()
		return strings.Contains(text, want), text
	})
	return text
}

// pageText returns the page's URL and text, or the error that a navigation in progress causes.
func (u *browserUser) pageText() string {
	text, err := webdriver.RunScript[string](u.Browser, `return location.href + "\n" + document.body.innerText`)
	if err != nil {
		return err.Error()
	}
	return text
}

func (u *browserUser) findElement(xpath string) webdriver.Element {
	u.t.Helper()
	e, err := u.FindElement(xpath)
	u.must(err)
	return e
}

// clickText clicks a link or button as soon as the browser accepts the click. WebKit shows the text
// of a page before its elements can be clicked.
func (u *browserUser) clickText(label string) {
	u.t.Helper()
	u.waitFor("a click on “"+label+"”", func() (bool, any) {
		e, err := u.FindElement(`//main//*[self::a or self::button][normalize-space()="` + label + `"]`)
		if err == nil {
			err = e.Click()
		}
		if err != nil {
			return false, fmt.Sprint(err, "\n", u.pageText())
		}
		return true, nil
	})
}

// checkProbePassed waits until the probe page has finished, and checks that all of its checks
// passed.
func (u *browserUser) checkProbePassed() {
	u.t.Helper()
	if text := u.waitForText(sandboxprobe.FinishedText); !strings.Contains(text, sandboxprobe.PassedText) {
		u.t.Error(text)
	}
}

// checkSiteSandbox logs Mia in, has her open the probe site, and checks that the site cannot escape
// its sandbox. otherSession is another user's session token, which the site tries to plant.
func (u *browserUser) checkSiteSandbox(otherSession string) {
	const site, neighbour = "https://nosy." + CircleDomain + "/", "https://choir." + CircleDomain + "/"
	u.must(u.Navigate("http://nosy." + CircleDomain))
	u.clickText("Log in")
	u.waitForText("Password")
	u.findElement(`//button[@aria-label="Show: Password"]`)
	u.must(u.findElement(`//input[@name="login"]`).ReplaceText("mia"))
	u.must(u.findElement(`//input[@name="password"]`).ReplaceText(password))
	u.clickText("Log in")
	u.clickText("Continue")
	u.waitForText(site + "\nA nosy site")
	u.clickText("What works")
	u.checkProbePassed()
	u.must(u.Navigate(neighbour))
	u.clickText("Continue")
	u.waitForText(neighbour + "\nA nosy site")

	u.must(u.Navigate(site + sandboxprobe.EscapeAttempt{CircleOrigin: webUIOrigin, PrivateImagePath: privateImagePath, NeighbourSiteURL: neighbour, OtherUserLogin: "gina", OtherUserPassword: password, OtherUserSessionToken: otherSession}.RelativeURL()))
	u.checkProbePassed()
	u.must(u.Navigate(webUIOrigin + "/me"))
	if text := u.waitForText("Hens"); !strings.Contains(text, "Your username is") {
		u.t.Log("this browser takes “__Host-” cookies from sub-names: one page was nobody's, and has removed them")
		u.must(u.Navigate(webUIOrigin + "/me"))
	}
	if text := u.waitForText("Mia"); !strings.Contains(text, "Your username is “mia”") || !strings.Contains(text, "Log out") {
		u.t.Errorf("after the site: %s", text)
	}
	width, err := webdriver.RunScript[int](u.Browser, `const i = new Image(); i.src = arguments[0]; return i.decode().then(() => i.naturalWidth)`, privateImagePath)
	if err != nil || width == 0 {
		u.t.Errorf("Mia does not get her own picture: %v", err)
	}
	has, err := webdriver.RunScript[bool](u.Browser, `return "PublicKeyCredential" in window`)
	u.must(err)
	u.t.Logf("this browser knows passkeys: %v", has)

	u.must(u.Navigate("https://mill." + CircleDomain + "/login")) // the house's and the site's host names share a certificate, so the browser may reuse the site's connection
	u.waitForText("Mill")
}
