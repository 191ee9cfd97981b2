//go:build e2e

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/frontend/api"
	"redhen/cmd/redhen/boxproc"
)

const (
	password  = "three brown hens in a row"
	patience  = 3 * time.Minute
	lookEvery = 200 * time.Millisecond
)

// circle is boxes in a house each: "box0" at "House 0" is kept by "keeper0", and so on. Each can
// be started with another program.
type circle struct {
	t     *testing.T
	dir   string
	boxes []*boxproc.Box // also those that are outside
}

func keeper(i int) string { return fmt.Sprint("keeper", i) }

// found begins a circle of houses that all have one program.
func found(t *testing.T, program string, houses int) *circle {
	t.Helper()
	c := &circle{t: t, dir: t.TempDir()}
	t.Cleanup(c.end)
	c.fresh(program)
	must(t, c.boxes[0].Found(t.Context(), api.Found{Circle: "Hens", House: "House 0", Box: "box0", Keeper: api.Keeper{Login: keeper(0), Password: password}}))
	for range houses - 1 {
		must(t, c.join(c.fresh(program), c.invite(0).Text))
	}
	if houses > 1 {
		c.safe(houses)
	}
	return c
}

// end stops all boxes, and sees that none had anything grave to say.
func (c *circle) end() {
	boxproc.StopAll(c.boxes...)
	for _, b := range c.boxes {
		said, err := os.ReadFile(b.Log)
		must(c.t, err)
		for line := range strings.Lines(string(said)) {
			if strings.Contains(line, "panic:") || strings.Contains(line, "level=ERROR") {
				c.t.Errorf("%s: %s", b.Log, line)
			}
		}
		if c.t.Failed() {
			c.t.Logf("%s:\n%s", b.Log, boxproc.LastWords(b.Log, 25))
		}
	}
}

// fresh starts a box that is in no circle, and returns its number.
func (c *circle) fresh(program string) int {
	c.t.Helper()
	b, err := boxproc.New(c.t.Context(), program, c.dir, fmt.Sprint("box", len(c.boxes)))
	must(c.t, err)
	c.boxes = append(c.boxes, b)
	return len(c.boxes) - 1
}

func (c *circle) invite(at int) api.Ticket {
	c.t.Helper()
	ticket, err := c.boxes[at].InviteBox(c.t.Context(), api.BoxInvite{Waived: true})
	must(c.t, err)
	return ticket
}

func (c *circle) join(i int, ticket string) error {
	ctx, end := context.WithTimeout(c.t.Context(), patience)
	defer end()
	who := api.Keeper{Login: keeper(i), Password: password}
	return c.boxes[i].Join(ctx, api.Join{Ticket: ticket, House: fmt.Sprint("House ", i), Box: fmt.Sprint("box", i), Keeper: who}, func(api.Step) {})
}

// gift starts a box with the settings of a gift from the first one, and returns its number.
func (c *circle) gift(program string, flags ...string) int {
	c.t.Helper()
	i, card := c.fresh(program), c.t.TempDir()
	g, err := c.boxes[0].Gift(c.t.Context(), api.GiftOrder{House: fmt.Sprint("House ", i), Box: fmt.Sprint("box", i), Keeper: keeper(i), Waived: true})
	must(c.t, err)
	must(c.t, os.WriteFile(card+"/redhen.toml", []byte(g.Seed), 0o600))
	c.runs(i, program, append(flags, "--boot", card)...)
	return i
}

// runs restarts a box with another program.
func (c *circle) runs(i int, program string, flags ...string) {
	c.t.Helper()
	c.boxes[i].Stop()
	cfg := c.boxes[i].Config
	cfg.Program, cfg.Flags = program, flags
	b, err := boxproc.Start(c.t.Context(), cfg)
	must(c.t, err)
	c.boxes[i] = b
}

// safe waits until the first box says that all is safe, in so many houses.
func (c *circle) safe(houses int) {
	c.t.Helper()
	c.soon(func() error {
		r, err := c.boxes[0].Status(c.t.Context())
		if err == nil && (!r.Settled() || len(r.Houses) != houses) {
			err = fmt.Errorf("not safe in %d houses: %+v", houses, r.Spaces)
		}
		return err
	})
}

// agree waits until boxes know that the circle has a level. It never falls.
func (c *circle) agree(level uint64, boxes ...*boxproc.Box) {
	c.t.Helper()
	for _, b := range boxes {
		c.until(fmt.Sprint(b.Dir, " knows of level ", level), func() bool {
			about, err := b.Box(c.t.Context())
			if about.Agreed > level {
				c.t.Fatalf("%s: level %d, want %d", b.Dir, about.Agreed, level)
			}
			return err == nil && about.Agreed == level
		})
	}
}

// asksHome waits until a box that was given up asks to come home, and returns where.
func (c *circle) asksHome(i int, tooOld bool) (at *boxproc.Box) {
	c.t.Helper()
	c.until(fmt.Sprint("box ", i, " asks to come home; too old: ", tooOld), func() bool {
		return slices.ContainsFunc(c.boxes, func(b *boxproc.Box) bool {
			at = b
			list, _ := b.Invites(c.t.Context()) // empty where it is off
			return slices.ContainsFunc(list.Waiting, func(w api.Waiting) bool { return w.Back && w.TooOld == tooOld })
		})
	})
	return at
}

// takesOver has the first of two boxes go on without the second.
func (c *circle) takesOver() {
	c.t.Helper()
	c.boxes[1].Stop()
	c.soon(func() error {
		return c.boxes[0].TakeOver(c.t.Context(), api.Takeover{Houses: []string{"House 1"}, Keeper: keeper(0), Password: password})
	})
}

// soon waits until there is no error.
func (c *circle) soon(try func() error) {
	c.t.Helper()
	for end := time.Now().Add(patience); ; time.Sleep(lookEvery) { // real processes
		err := try()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			c.t.Fatalf("not within %v: %v", patience, err)
		}
	}
}

func (c *circle) until(what string, wanted func() bool) {
	c.t.Helper()
	c.soon(func() error {
		if !wanted() {
			return errors.New(what)
		}
		return nil
	})
}

// page has the keeper of a box open a page there, or send it a form.
func (c *circle) page(i int, path string, form url.Values) string {
	c.t.Helper()
	said, err := c.browse(i, path, form)
	must(c.t, err)
	return said
}

// tries is page for a form that may be refused.
func (c *circle) tries(i int, path string, form url.Values) string {
	c.t.Helper()
	said, _ := c.browse(i, path, form) // what it says is looked at
	return said
}

func (c *circle) browse(i int, path string, form url.Values) (string, error) {
	c.t.Helper()
	jar, err := cookiejar.New(nil)
	must(c.t, err)
	browser, at := &http.Client{Jar: jar, Timeout: patience}, c.boxes[i].URL()
	_, err = post(browser, at, "/login", url.Values{"login": {keeper(i)}, "password": {password}})
	must(c.t, err)
	var said string
	if form == nil {
		said, err = read(browser.Get(at + path))
	} else {
		said, err = post(browser, at, path, form)
	}
	return html.UnescapeString(said), err
}

func (c *circle) has(said string, texts ...string) {
	c.t.Helper()
	for _, text := range texts {
		if !strings.Contains(said, text) {
			c.t.Errorf("no %q in:\n%s", text, said)
		}
	}
}

func post(browser *http.Client, at, path string, form url.Values) (string, error) {
	send, err := http.NewRequest(http.MethodPost, at+path, strings.NewReader(form.Encode()))
	if err != nil {
		return "", err
	}
	send.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	send.Header.Set("Origin", at) // as a browser does
	return read(browser.Do(send))
}

// read returns a page; one that says no is an error, too.
func read(resp *http.Response, err error) (string, error) {
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = errors.New(resp.Status)
	}
	return string(b), err
}
