//go:build night

package pihomes

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"redhen/cmd/redhen/e2e/webdriver"
)

// stepTimeout limits every wait. It is generous because the boxes are emulated.
const stepTimeout = 6 * time.Minute

// phone is a browser on a home network.
type phone struct {
	*webdriver.Browser
	t    *testing.T
	name string
}

// addPhone starts a browser without cookies or cached files in the home.
func (h *home) addPhone(name string) *phone {
	h.t.Helper()
	host := h.addHost()
	p := &phone{webdriver.Chromium.Start(h.t, webdriver.Config{NewCommand: host.Command, Dial: host.Dial}), h.t, name}
	h.t.Cleanup(func() {
		if h.t.Failed() {
			at, _ := p.URL()
			h.t.Logf("%s is at %s:\n%s", name, at, p.text())
			p.saveScreenshot("failed")
			p.saveBoxLog("failed")
		}
	})
	return p
}

func (p *phone) saveScreenshot(what string) {
	if png, err := p.Screenshot(); err == nil {
		saveLog(p.t, p.name+"-"+what+".png", png)
	}
}

// saveBoxLog saves the system log of the box whose page is open, if its keeper is logged in.
func (p *phone) saveBoxLog(what string) {
	log, err := p.download("/box/log.txt")
	if err != nil {
		log = []byte(err.Error())
	}
	saveLog(p.t, p.name+"-"+what+"-box.log", log)
}

// text returns the text of the page, or the empty string during a navigation.
func (p *phone) text() string {
	text, _ := webdriver.RunScript[string](p.Browser, "return document.body.innerText")
	return text
}

// waitUntil calls try until it succeeds. Once a minute it logs what the page says meanwhile.
func (p *phone) waitUntil(what string, interval time.Duration, try func() error) {
	p.t.Helper()
	lastLog := time.Now()
	for deadline := time.Now().Add(stepTimeout); ; time.Sleep(interval) {
		err := try()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			p.t.Fatalf("%s cannot %s within %v: %v", p.name, what, stepTimeout, err)
		}
		if time.Since(lastLog) > time.Minute {
			lastLog = time.Now()
			p.t.Logf("%s waits to %s: %.200v: %.500s", p.name, what, err, strings.Join(strings.Fields(p.text()), " "))
		}
	}
}

// checkText returns an error unless the page contains want.
func (p *phone) checkText(want string) error {
	if !strings.Contains(p.text(), want) {
		return fmt.Errorf("the page lacks %q", want)
	}
	return nil
}

// waitForText waits, without reloading, until the page contains want.
func (p *phone) waitForText(want string) {
	p.t.Helper()
	p.waitUntil("read the page", 500*time.Millisecond, func() error { return p.checkText(want) })
}

// reloadUntil opens url again and again until the page contains want.
func (p *phone) reloadUntil(url, want string) {
	p.t.Helper()
	p.waitUntil("open "+url, 3*time.Second, func() error {
		// Without the empty page, a URL with a fragment would not be loaded again.
		if err := errors.Join(p.Navigate("about:blank"), p.Navigate(url)); err != nil {
			return err
		}
		if at, _ := webdriver.RunScript[string](p.Browser, "return location.protocol"); at != "http:" {
			return errors.New("the browser shows an error page")
		}
		return p.checkText(want)
	})
}

func (p *phone) open(url string) {
	p.t.Helper()
	must(p.t, p.Navigate(url))
}

// field returns the form field with the given name.
func (p *phone) field(name string) webdriver.Element {
	p.t.Helper()
	e, err := p.FindElement("//main//*[@name=" + strconv.Quote(name) + "]")
	must(p.t, err)
	return e
}

// fill types into form fields. The arguments are pairs of a field name and a text.
func (p *phone) fill(pairs ...string) {
	p.t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		must(p.t, p.field(pairs[i]).ReplaceText(pairs[i+1]))
	}
}

// tap taps the link, button or label with the given text as soon as it appears.
func (p *phone) tap(text string) {
	p.t.Helper()
	xpath := "//main//*[self::a or self::button or self::label][contains(normalize-space(.), " + strconv.Quote(text) + ")]"
	p.waitUntil("tap "+strconv.Quote(text), 500*time.Millisecond, func() error {
		e, err := p.FindElement(xpath)
		if err != nil {
			return err
		}
		// At the bottom of the screen, the navigation bar would cover the element.
		const scroll = `document.evaluate(arguments[0], document).iterateNext().scrollIntoView({block: "center", behavior: "instant"})`
		if _, err := webdriver.RunScript[any](p.Browser, scroll, xpath); err != nil {
			return err
		}
		return e.Click()
	})
}

// linkTarget returns the URL of the link with the given text.
func (p *phone) linkTarget(text string) string {
	p.t.Helper()
	url, err := webdriver.RunScript[string](p.Browser, "return [...document.links].find(a => a.textContent.includes(arguments[0])).href", text)
	must(p.t, err)
	return url
}

// download fetches url with the cookies of the open page.
func (p *phone) download(url string) ([]byte, error) {
	encoded, err := webdriver.RunScript[string](p.Browser, `return fetch(arguments[0]).then(async response => {
		if (!response.ok) throw new Error(response.url + ": status " + response.status);
		const reader = new FileReader();
		reader.readAsDataURL(await response.blob());
		await new Promise(done => reader.onloadend = done);
		return reader.result.split("base64,")[1];
	})`, url)
	if err != nil {
		return nil, err
	}
	return base64.StdEncoding.DecodeString(encoded)
}
