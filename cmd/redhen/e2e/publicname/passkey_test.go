//go:build night

package publicname

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/webauthn"
	"github.com/chromedp/chromedp"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/cmd/redhen/e2e/chromium"
	"redhen/cmd/redhen/e2e/webdriver"
)

// passkeyBrowser is a Chromium instance that has a virtual WebAuthn authenticator and trusts the
// test certificate authority.
type passkeyBrowser struct {
	t   testing.TB
	ctx context.Context
}

func (te *testEnv) newPasskeyBrowser() *passkeyBrowser {
	te.t.Helper()
	ctx := chromium.Start(te.t, chromedp.Flag("ignore-certificate-errors-spki-list", webdriver.Config{TrustedCAs: te.pebble.Chain}.TrustedSPKIHashes()))
	b := &passkeyBrowser{te.t, ctx}
	setupCtx, cancel := context.WithTimeout(ctx, defaultTimeout)
	defer cancel()
	if _, err := chromedp.Call(setupCtx, webauthn.Enable, webauthn.EnableParams{}); err != nil {
		te.t.Fatal(err)
	}
	_, err := chromedp.Call(setupCtx, webauthn.AddVirtualAuthenticator, webauthn.AddVirtualAuthenticatorParams{Options: &webauthn.VirtualAuthenticatorOptions{
		Protocol: webauthn.AuthenticatorProtocolCtap2, Transport: webauthn.AuthenticatorTransportInternal,
		HasResidentKey: true, HasUserVerification: true, IsUserVerified: true, AutomaticPresenceSimulation: true,
	}})
	if err != nil {
		te.t.Fatal(err)
	}
	return b
}

func (b *passkeyBrowser) runSteps(what string, steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, defaultTimeout)
	defer cancel()
	if err := chromium.Do(ctx, steps...); err != nil {
		b.t.Fatalf("%s: %v\nthe page says:\n%s", what, err, b.pageText())
	}
}

// pageText returns the URL and the visible text of the current page.
func (b *passkeyBrowser) pageText() string {
	ctx, cancel := context.WithTimeout(b.ctx, defaultTimeout)
	defer cancel()
	text, err := chromedp.Run(ctx, chromedp.Evaluate[string]("location.href+'\\n'+document.body.innerText"))
	if err != nil {
		return err.Error()
	}
	return text
}

// checkPasskeyLoginFailover has a user outside all houses open the circle's domain, register a
// passkey, and log in with it through a box that only forwards traffic. It then kills the box that
// served the user and checks that the next click still works. It returns the house of the killed
// box.
func (te *testEnv) checkPasskeyLoginFailover() (served houseConfig) {
	te.t.Helper()
	if err := boxapi.SetServeVisitors.Run(te.t.Context(), te.boxes["gate"].Client, api.ToggleRequest{On: false}); err != nil {
		te.t.Fatal(err)
	}
	b := te.newPasskeyBrowser()
	site := "https://" + CircleDomain
	b.runSteps("open", chromedp.Navigate(site+"/login"), chromedp.WaitVisible("#f-login"))
	for _, h := range testHouses[1:] {
		if strings.Contains(b.pageText(), strings.ToUpper(h.name[:1])+h.name[1:]) {
			served = h
		}
	}
	if served.name == "" {
		te.t.Fatalf("nobody behind the gate served: %s", b.pageText())
	}
	b.runSteps("log in by password", chromedp.SendKeys("#f-login", "mia"), chromedp.SendKeys("#f-password", password),
		chromedp.Click("main .act button"), chromedp.WaitVisible(`a[href="/more"]`))
	b.runSteps("make a passkey", chromedp.Navigate(site+"/passkey"), chromedp.SendKeys("#name", "Mia's phone"), chromedp.SendKeys("#password", password),
		chromedp.Click("#register button"), chromedp.WaitVisible("li form"))
	if !strings.Contains(b.pageText(), "Mia's phone") {
		te.t.Fatalf("no passkey: %s", b.pageText())
	}
	b.runSteps("log out", chromedp.Navigate(site+"/me"), chromedp.Click(`form[action="/logout"] button`), chromedp.WaitVisible("#f-login"))
	b.runSteps("log in by passkey", chromedp.Navigate(site+"/passkey?to=/me"), chromedp.Click("#login button"), chromedp.WaitVisible(`form[action="/me/password"]`))

	te.boxes[served.name].Kill()
	started := time.Now()
	b.runSteps("the next click", chromedp.Navigate(site+"/files"), chromedp.WaitVisible(`a[href="/more"]`))
	if text := b.pageText(); strings.Contains(text, "/login") {
		te.t.Errorf("logged out by the fire: %s", text)
	}
	te.t.Logf("%s burnt; the next click worked after %.1f s", served.name, time.Since(started).Seconds())
	return served
}
