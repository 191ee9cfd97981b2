//go:build e2e

package homenet

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"redhen/cmd/redhen/boxproc"
	"redhen/cmd/redhen/e2e/webdriver"
	"redhen/provision/testtier"
)

// patience is how long a page may take to show what is waited for: machines that run all
// tests at once are slow.
const patience = time.Minute

// box is a box at home, which answers for its names there.
type box struct {
	*boxproc.Box
	Place
	home *Home
}

// box starts a box at this home. Nothing is hurried for it: its first minutes are those that people get.
func (h *Home) box(name string, flags ...string) *box {
	t := h.street.t
	t.Helper()
	dir, at := t.TempDir(), h.Place(name)
	b, err := boxproc.Start(t.Context(), boxproc.Config{
		Program: os.Getenv(boxproc.ProgramVariable), Dir: filepath.Join(dir, "state"), Log: filepath.Join(dir, "log"),
		HTTP: "127.0.0.1:80", LAN: true, P2P: 4717, Namespace: at.Namespace, Flags: append([]string{"--no-lan=false", "--promote-after=0"}, flags...),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		b.Stop()
		if t.Failed() {
			t.Logf("%s ends:\n%s", name, boxproc.LastWords(b.Log, 12))
		}
	})
	return &box{b, at, h}
}

// person is somebody with a phone, at home.
type person struct {
	*webdriver.Browser
	t     testing.TB
	kind  webdriver.Kind
	plain bool
}

// person gives somebody a phone at this home.
func (h *Home) person(k webdriver.Kind, name string, cfg webdriver.Config) *person {
	h.street.t.Helper()
	at := h.Place(name)
	at.AsksForNames(h.street.t)
	return h.at(at, k, cfg)
}

// at gives somebody a phone that is there already.
func (h *Home) at(at Place, k webdriver.Kind, cfg webdriver.Config) *person {
	t := h.street.t
	t.Helper()
	cfg.Command, cfg.Dial = at.Command, at.Dial
	return &person{Browser: k.Start(t, cfg), t: t, kind: k, plain: cfg.Plain}
}

// try does something, and ends the test with what the page shows when it cannot be done.
func (p *person) try(what string, err error) {
	p.t.Helper()
	if err != nil {
		p.fail(fmt.Sprintf("%s: %v", what, err))
	}
}

func (p *person) fail(what string) {
	p.t.Helper()
	at, _ := p.URL()
	p.picture("failed-"+strings.ReplaceAll(p.t.Name(), "/", "-"), p.Picture)
	p.t.Fatalf("%s: %s\n%s says:\n%s", p.kind.Name, what, at, boxproc.LastLines(p.text(), 25))
}

// looks keeps pictures of a page in out/screens, in the night tier. Chromium's show all of it,
// in light and dark colours.
func (p *person) looks(page string) {
	if !testtier.Night {
		return
	}
	name := "in-" + page + "-" + strings.ToLower(p.kind.Name)
	if p.plain {
		name += "-plain"
	}
	if p.kind.Name != webdriver.Chromium.Name {
		p.picture(name, p.Picture)
		return
	}
	p.picture(name+"-dark", func() ([]byte, error) { return p.Whole(true) })
	p.picture(name+"-light", func() ([]byte, error) { return p.Whole(false) })
}

func (p *person) picture(name string, take func() ([]byte, error)) {
	png, err := take()
	if err == nil {
		err = os.MkdirAll(screens, 0o755)
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(screens, name+".png"), png, 0o644)
	}
	if err != nil {
		p.t.Errorf("picture of %s: %v", name, err)
	}
}

// opens types an address.
func (p *person) opens(url string) {
	p.t.Helper()
	p.try("open "+url, p.Open(url))
}

// text is what the page says now, nothing between two pages.
func (p *person) text() string {
	body, err := p.Find("//body")
	if err != nil {
		return ""
	}
	text, _ := body.Text()
	return text
}

// sees waits until the page says all of these. Without scripts, people look again.
func (p *person) sees(wants ...string) {
	p.t.Helper()
	looked := time.Now()
	p.until("see “"+strings.Join(wants, "”, “")+"”", func() bool {
		text := p.text()
		for _, want := range wants {
			if strings.Contains(text, want) {
				continue
			}
			if p.plain && time.Since(looked) > 2*time.Second && strings.Contains(text, "Look again") {
				p.taps("Look again")
				looked = time.Now()
			}
			return false
		}
		return true
	})
}

// isAt waits until the browser shows a page of this host.
func (p *person) isAt(host string) {
	p.t.Helper()
	p.until("be at "+host, func() bool {
		at, err := p.URL()
		u, parsed := url.Parse(at)
		return err == nil && parsed == nil && u.Host == host
	})
}

func (p *person) until(what string, done func() bool) {
	p.t.Helper()
	for end := time.Now().Add(patience); !done(); time.Sleep(50 * time.Millisecond) { // a real browser
		if time.Now().After(end) {
			p.fail("waits to " + what)
		}
	}
}

// fills types into the fields of these names, given as pairs of name and text.
func (p *person) fills(pairs ...string) {
	p.t.Helper()
	for i := 0; i+1 < len(pairs); i += 2 {
		field, err := p.Find("//main//*[@name=" + strconv.Quote(pairs[i]) + "]")
		p.try("find "+pairs[i], err)
		p.try("fill in "+pairs[i], field.Type(pairs[i+1]))
	}
}

// taps touches the link or button with this text, as soon as it is there.
func (p *person) taps(text string) {
	p.t.Helper()
	path := "//main//*[self::a or self::button or self::summary or self::label][contains(normalize-space(.), " + strconv.Quote(text) + ")]"
	p.until("tap “"+text+"”", func() bool {
		e, err := p.Find(path)
		if err == nil {
			err = e.Click()
		}
		return err == nil
	})
}
