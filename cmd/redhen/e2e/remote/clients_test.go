//go:build night

package remote

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/cmd/redhen/boxproc"
	"redhen/cmd/redhen/e2e/webdriver"
)

// browser is a person's web browser.
type browser struct {
	*webdriver.Browser
	n *internet
}

func (h *host) startBrowser(kind webdriver.BrowserKind) *browser {
	return &browser{kind.Start(h.n, webdriver.Config{NewCommand: h.Command, Dial: h.Dial, TrustedCAs: h.n.ca.Chain}), h.n}
}

// text returns the address and the visible text of the page.
func (b *browser) text() string {
	text, err := webdriver.RunScript[string](b.Browser, `return location.href + "\n" + document.body.innerText`)
	if err != nil {
		return err.Error()
	}
	return text
}

func (b *browser) open(url string) {
	b.n.Helper()
	b.n.must(b.Navigate(url))
}

func (b *browser) waitForText(wanted ...string) {
	b.n.Helper()
	b.n.waitFor("a page", func() error { return containsAll(b.text(), wanted...) })
}

// find waits for the element that an XPath expression selects.
func (b *browser) find(xpath string) (element webdriver.Element) {
	b.n.Helper()
	b.n.waitFor(xpath, func() (err error) {
		if element, err = b.FindElement(xpath); err != nil {
			err = fmt.Errorf("%w\n%s", err, b.text())
		}
		return err
	})
	return element
}

// evaluate returns the value of a JavaScript expression as text.
func (b *browser) evaluate(expression string) string {
	b.n.Helper()
	value, err := webdriver.RunScript[string](b.Browser, "return String("+expression+")")
	b.n.must(err)
	return value
}

func fieldPath(name string) string { return fmt.Sprintf("//main//*[@name=%q]", name) }

// tap clicks the first visible link, button or label that contains text.
func (b *browser) tap(text string) error {
	_, err := webdriver.RunScript[any](b.Browser, `
		const target = [...document.querySelectorAll("a, button, summary, label")].find(e => e.innerText.includes(arguments[0]));
		if (!target) throw new Error("nothing on the page is labelled " + arguments[0]);
		target.click()`, text)
	return err
}

// submit fills in a form and presses Enter. The arguments are pairs of a field name and a value.
func (b *browser) submit(pairs ...string) {
	b.n.Helper()
	const enterKey = "\ue007"
	pairs[len(pairs)-1] += enterKey
	for pair := range slices.Chunk(pairs, 2) {
		b.n.must(b.find(fieldPath(pair[0])).ReplaceText(pair[1]))
	}
}

func (b *browser) logIn(baseURL, login string) {
	b.n.Helper()
	b.open(baseURL + "/login")
	b.submit("login", login, "password", password)
	b.find(`//a[@href="/more"]`)
}

// syncClient is a folder that nextcloudcmd keeps in sync with an account's files.
type syncClient struct {
	*host
	url, login, appPassword string
	dir, homeDir            string
}

func (h *host) newSyncClient(at *box, url, login string) *syncClient {
	h.n.Helper()
	app, err := boxapi.AddAppPassword.Call(h.n.Context(), at.Client, boxapi.AddAppPasswordRequest{Login: login, Label: "laptop of " + h.Namespace})
	h.n.must(err)
	return &syncClient{host: h, url: url, login: login, appPassword: app.Password, dir: h.n.TempDir(), homeDir: h.n.TempDir()}
}

// sync runs nextcloudcmd once.
func (c *syncClient) sync(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	cmd := c.Command(ctx, "nextcloudcmd", "--non-interactive", "-u", c.login, "-p", c.appPassword, c.dir, c.url)
	cmd.Env = append(os.Environ(), "HOME="+c.homeDir, "XDG_RUNTIME_DIR="+c.homeDir)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("nextcloudcmd at %s: %w\n%s", c.Namespace, err, boxproc.LastLines(string(out), 8))
	}
	return errors.Join(err, os.WriteFile(c.n.logPath(c.Namespace+"-nextcloudcmd"), out, 0o644))
}

func (c *syncClient) mustSync() {
	c.n.Helper()
	c.n.must(c.sync(c.n.Context()))
}

// syncUntilSuccess repeats failed runs, as the desktop app does.
func (c *syncClient) syncUntilSuccess() {
	c.n.Helper()
	c.n.waitFor("a successful sync", func() error { return c.sync(c.n.Context()) })
}

// addFile writes a file with random content. It is dated back, because nextcloudcmd skips files that
// may still be changing.
func (c *syncClient) addFile(name string, size int) {
	content := make([]byte, size)
	rand.Read(content)
	modified := time.Now().Add(-time.Hour)
	c.n.must(os.Chtimes(c.n.writeFile(filepath.Join(c.dir, name), string(content)), modified, modified))
}

// files lists the path and hash of each file, without the client's hidden database.
func (c *syncClient) files() string {
	return c.shell(`cd %q; find . -type f ! -name '.*' -exec sha256sum {} + | sort`, c.dir)
}

func (c *syncClient) wantFiles(want string) {
	c.n.Helper()
	if got := c.files(); got != want {
		c.n.Fatalf("the folder at %s contains:\n%swant:\n%s", c.Namespace, got, want)
	}
}

// checkServerCopy checks that a sync into an empty folder downloads the same files.
func (c *syncClient) checkServerCopy() {
	c.n.Helper()
	fresh := *c
	fresh.dir = c.n.TempDir()
	fresh.mustSync()
	fresh.wantFiles(c.files())
}
