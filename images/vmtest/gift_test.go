//go:build e2e

package vmtest

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"redhen/images/disk/card"
	"redhen/images/layout"
	"redhen/provision/seed"
	"redhen/provision/ticket"
)

// noClock are QEMU's arguments for a PC whose clock stands before every release, as that of a
// Raspberry Pi does: the box goes on from the time of its release, in 2001.
var noClock = []string{"-rtc", "base=1999-12-31T23:00:00"}

// friend is a house of two that run on this computer.
type friend struct {
	*person
	links string // where its box is for other boxes
}

// friends begins a circle of two houses on this computer, by the program of the image.
func friends(t *testing.T) friend {
	t.Helper()
	dir := t.TempDir()
	demo := exec.Command(filepath.Join(tree(t, layout.AMD64), "user/redhen"), "demo", "--boxes", "2", "--dir", dir)
	out, err := demo.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := demo.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		demo.Process.Signal(os.Interrupt)
		demo.Wait() // however it ends
	})
	lines, told := bufio.NewScanner(out), ""
	for lines.Scan() && lines.Text() != "Ctrl-C ends all." {
		told += lines.Text() + "\n"
	}
	go io.Copy(io.Discard, out) // ends with the demo
	var plan struct {
		HTTP []string
		P2P  []int
	}
	b, err := os.ReadFile(filepath.Join(dir, "demo.json"))
	if err == nil {
		err = json.Unmarshal(b, &plan)
	}
	if err != nil || len(plan.HTTP) < 2 {
		t.Fatalf("no circle of two: %v\n%s", err, told)
	}
	pages, err := netip.ParseAddrPort(plan.HTTP[0])
	if err != nil {
		t.Fatal(err)
	}
	anna := at(t, &Machine{port: int(pages.Port())}, "anna", "robin likes eggs")
	return friend{anna.logsIn(), net.JoinHostPort("127.0.0.1", fmt.Sprint(plan.P2P[0]))}
}

// gives makes a gift on the page. It returns the file for its card, and the code on the paper.
func (p *person) gives(house, to string) (settings []byte, code string) {
	p.t.Helper()
	page := p.sends("/invite/gift", url.Values{"invitee": {to}, "house": {house}, "waived": {"yes"}})
	at := regexp.MustCompile(`/invite/gift/[^/"]+/`).FindString(page)
	if at == "" {
		p.t.Fatalf("no gift is made: %.2000s", words(page))
	}
	return []byte(p.opens(at + "redhen.toml")), paperCode(p.opens(at + "card"))
}

// paperCode is the code on the paper of a gift.
func paperCode(paper string) string {
	return regexp.MustCompile(`\b[A-Z0-9]{4}-[A-Z0-9]{4}\b`).FindString(words(paper))
}

// onCard puts the settings of a gift onto a card with the image. From the machine the giver's
// box is in reach by one more way than the settings name.
func onCard(t *testing.T, disk string, settings []byte) {
	t.Helper()
	s, problems := seed.ParseRedhen(settings)
	invite, err := ticket.Parse(string(s.Ticket))
	if err != nil || len(problems) > 0 {
		t.Fatalf("settings of the gift: %v, %v", problems, err)
	}
	s.Ways = append(s.Ways, seed.Way{Box: invite.Inviter, Addr: friendsPlace})
	onFAT(t, disk, func(f *card.FAT) error { return f.Put(layout.SettingsTxt, seed.Render(s)) })
}

// takesOver makes a person the keeper of a gift at this house.
func (p *person) takesOver(house, code string) {
	p.t.Helper()
	answers(p.t, p.m, "/receive", house)
	form := url.Values{"code": {code}, "person": {p.login}, "login": {p.login}, "password": {p.password}}
	for end := time.Now().Add(pace); ; time.Sleep(2 * time.Second) {
		page, err := p.ask(http.MethodPost, "/receive", strings.NewReader(form.Encode()))
		if err == nil {
			return
		}
		// On a slow machine the link to the friends may fall while it learns all that they have.
		if time.Now().After(end) || !strings.Contains(page, "Try again when another house is back") {
			p.t.Fatalf("%s takes the gift: %v\n%.2000s", p.login, err, words(page))
		}
	}
}

// file sends a request about one of the person's files.
func (p *person) file(method, name string, body []byte) []byte {
	p.t.Helper()
	req, err := http.NewRequestWithContext(p.t.Context(), method, p.m.URL()+"/dav/"+p.login+"/"+name, bytes.NewReader(body))
	if err != nil {
		p.t.Fatal(err)
	}
	req.SetBasicAuth(p.login, p.password)
	resp, err := (&http.Client{Timeout: patience}).Do(req)
	if err != nil {
		p.t.Fatal(err)
	}
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode/100 != 2 {
		p.t.Fatalf("%s %s: %s, %v\n%.500s", method, name, resp.Status, err, got)
	}
	return got
}

// clock is what the box says that the time is.
func (m *Machine) clock(t *testing.T) time.Time {
	t.Helper()
	resp, err := http.Get(m.URL() + "/healthz")
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	at, err := http.ParseTime(resp.Header.Get("Date"))
	if err != nil {
		t.Fatal(err)
	}
	return at
}

// toldTheTime waits until the friends have set the clock of a box.
func toldTheTime(t *testing.T, m *Machine) {
	t.Helper()
	if !strings.Contains(m.Console(), "it shows the last known time, 2001-09-09") {
		t.Error("the clock did not begin at the time of the release")
	}
	until(t, m, "its friends set its clock", func() bool { return time.Since(m.clock(t)) < time.Hour })
}
