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

// unsetClockArgs are QEMU's arguments for a PC whose clock stands before every release, as that of a
// Raspberry Pi does: the box goes on from the time of its release, in 2001.
var unsetClockArgs = []string{"-rtc", "base=1999-12-31T23:00:00"}

// hostCircleUser is a house of two that run on this computer.
type hostCircleUser struct {
	*testUser
	p2pAddr string // where its box is for other boxes
}

// startHostCircle begins a circle of two houses on this computer, by the program of the image.
func startHostCircle(t *testing.T) hostCircleUser {
	t.Helper()
	dir := t.TempDir()
	demo := exec.Command(filepath.Join(rootTreePath(t, layout.AMD64), "user/redhen"), "demo", "--boxes", "2", "--dir", dir)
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
	lines, output := bufio.NewScanner(out), ""
	for lines.Scan() && lines.Text() != "Ctrl-C ends all." {
		output += lines.Text() + "\n"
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
		t.Fatalf("no circle of two: %v\n%s", err, output)
	}
	httpAddr, err := netip.ParseAddrPort(plan.HTTP[0])
	if err != nil {
		t.Fatal(err)
	}
	anna := newUser(t, &Machine{httpPort: int(httpAddr.Port())}, "anna", "robin likes eggs")
	return hostCircleUser{anna.logIn(), net.JoinHostPort("127.0.0.1", fmt.Sprint(plan.P2P[0]))}
}

// createGift makes a gift on the page. It returns the file for its card, and the code on the paper.
func (p *testUser) createGift(house, to string) (settings []byte, code string) {
	p.t.Helper()
	page := p.submitForm("/invite/gift", url.Values{"invitee": {to}, "house": {house}, "waived": {"yes"}})
	at := regexp.MustCompile(`/invite/gift/[^/"]+/`).FindString(page)
	if at == "" {
		p.t.Fatalf("no gift is made: %.2000s", visibleText(page))
	}
	return []byte(p.openPage(at + "redhen.toml")), parseGiftCode(p.openPage(at + "card"))
}

// parseGiftCode is the code on the paper of a gift.
func parseGiftCode(paper string) string {
	return regexp.MustCompile(`\b[A-Z0-9]{4}-[A-Z0-9]{4}\b`).FindString(visibleText(paper))
}

// writeGiftSettings puts the settings of a gift onto a card with the image. From the machine the giver's
// box is in reach by one more way than the settings name.
func writeGiftSettings(t *testing.T, disk string, settings []byte) {
	t.Helper()
	s, problems := seed.ParseRedhenTOML(settings)
	invite, err := ticket.Parse(string(s.Ticket))
	if err != nil || len(problems) > 0 {
		t.Fatalf("settings of the gift: %v, %v", problems, err)
	}
	s.Routes = append(s.Routes, seed.Route{Box: invite.Inviter, Addr: peerGuestAddr})
	editBootPartition(t, disk, func(f *card.FATPartition) error { return f.WriteFile(layout.SettingsFile, seed.EncodeTOML(s)) })
}

// claimGift makes a person the keeper of a gift at this house.
func (p *testUser) claimGift(house, code string) {
	p.t.Helper()
	waitForPage(p.t, p.machine, "/receive", house)
	form := url.Values{"code": {code}, "person": {p.login}, "login": {p.login}, "password": {p.password}}
	for deadline := time.Now().Add(stepTimeout); ; time.Sleep(2 * time.Second) {
		page, err := p.fetchPage(http.MethodPost, "/receive", strings.NewReader(form.Encode()))
		if err == nil {
			return
		}
		// On a slow machine the link to the friends may fall while it learns all that they have.
		if time.Now().After(deadline) || !strings.Contains(page, "Try again when another house is back") {
			p.t.Fatalf("%s takes the gift: %v\n%.2000s", p.login, err, visibleText(page))
		}
	}
}

// davRequest sends a request about one of the person's files.
func (p *testUser) davRequest(method, name string, body []byte) []byte {
	p.t.Helper()
	req, err := http.NewRequestWithContext(p.t.Context(), method, p.machine.URL()+"/dav/"+p.login+"/"+name, bytes.NewReader(body))
	if err != nil {
		p.t.Fatal(err)
	}
	req.SetBasicAuth(p.login, p.password)
	resp, err := (&http.Client{Timeout: defaultTimeout}).Do(req)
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

// reportedTime is what the box says that the time is.
func (m *Machine) reportedTime(t *testing.T) time.Time {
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

// waitForClockSync waits until the friends have set the clock of a box.
func waitForClockSync(t *testing.T, m *Machine) {
	t.Helper()
	if !strings.Contains(m.ConsoleOutput(), "it shows the last known time, 2001-09-09") {
		t.Error("the clock did not begin at the time of the release")
	}
	waitUntil(t, m, "its friends set its clock", func() bool { return time.Since(m.reportedTime(t)) < time.Hour })
}
