//go:build night

package vmtest

import (
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"redhen/images/layout"
)

// TestTheDataMovesToADisk plugs a USB disk into a box and has it move there. The power
// is cut while it moves, and it has all. Then the board dies. In another one, with a second card
// in a reader, the card says that the disk is missing, and is the box again when that comes. A
// fresh card goes on with the one of two old ones that is chosen; so does that of a Raspberry Pi
// with the disk of the PC.
func TestTheDataMovesToADisk(t *testing.T) {
	need(t, layout.AMD64)
	need(t, layout.ARM64)
	t.Parallel()
	ssd := filepath.Join(t.TempDir(), "ssd")
	if err := os.WriteFile(ssd, []byte(strings.Repeat("what an earlier owner left\n", 1<<16)), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(ssd, 3<<30); err != nil {
		t.Fatal(err)
	}
	c, m := claimed(t, Config{Extra: usb(ssd, "")})
	const files = 12
	for i := range files {
		write(t, m, noteName(i), largeText(i))
	}
	whole := copyOfCard(t, m)
	anna := at(t, m, "anna", password)
	var disks []struct{ Device, Name, Words string }
	anna.asks(http.MethodGet, "/v1/disks", nil, &disks)
	if len(disks) != 1 || !strings.Contains(disks[0].Words, "USB disk") {
		t.Fatalf("disks: %+v", disks)
	}
	anna.isRefused("/v1/disks", map[string]string{"device": disks[0].Device, "typed": "yes"}, "to have everything on it erased")
	anna.asks(http.MethodPost, "/v1/disks", map[string]string{"device": disks[0].Device, "typed": disks[0].Name}, &struct{}{})
	until(t, m, "it moves", func() bool {
		page, _ := m.Page(t.Context(), "/")
		return strings.Contains(page, "This box moves") || starts(m, layout.A) > 1
	})
	m.Cut()

	m = start(t, c)
	answers(t, m, "/healthz", "ok")
	if starts(m, layout.A) == 0 {
		t.Error("it did not start from slot a")
	}
	hasAll := func() {
		for i := range files {
			has(t, m, noteName(i), largeText(i))
		}
	}
	hasAll()
	write(t, m, "on the disk.txt", "kept on the disk")
	m.Cut()

	c.Other, c.Extra = true, append(usb("", whole), noClock...)
	c.Direct, c.Line = true, "rootdelay=5" // the reader is known by then
	m = start(t, c)
	until(t, m, "it says that the disk is not there", func() bool {
		page, runs := m.Page(t.Context(), "/login")
		if runs {
			t.Fatal("it runs with the data of the card in the reader")
		}
		return strings.Contains(page, "which is not plugged in. Nothing is lost")
	})
	order(t, m, "drive_add 0 "+drive("ssd", ssd), "device_add usb-storage,drive=ssd")
	answers(t, m, "/healthz", "ok")
	hasAll()
	has(t, m, "on the disk.txt", "kept on the disk")
	m.Cut()

	moved := c.Disk
	c.Direct, c.Dir, c.Disk, c.Extra = false, t.TempDir(), fresh(t), append(usb(ssd, whole), noClock...)
	m = start(t, c)
	answers(t, m, "/", "More than one disk")
	goOn(t, m, offered(t, m, 2, "2.1 GB"))
	answers(t, m, "/login", "Mill Lane")
	hasAll()
	if code, _ := dav(t, m, http.MethodGet, "on the disk.txt", ""); code != http.StatusNotFound {
		t.Errorf("the card was chosen, and a file of the disk answers %d", code)
	}
	if now := m.clock(t); time.Since(now) > 24*time.Hour {
		t.Errorf("its clock shows %v, long before what it keeps", now)
	}
	m.Cut()

	pi := Config{Board: layout.ARM64, Disk: blank(t), Dir: t.TempDir(), Extra: usb(ssd, moved)}
	if err := Card(image(t, pi.Board), pi.Disk, cardSize); err != nil {
		t.Fatal(err)
	}
	m = start(t, pi)
	answers(t, m, "/", "Or go on with what is on the disk")
	goOn(t, m, offered(t, m, 1, "3.2 GB"))
	answers(t, m, "/login", "Mill Lane")
	hasAll()
	has(t, m, "on the disk.txt", "kept on the disk")
}

// usb are QEMU's arguments for USB ports with a disk, and a card in a reader; empty: without.
func usb(ssd, card string) []string {
	args := []string{"-device", "qemu-xhci"}
	if ssd != "" {
		args = append(args, "-drive", drive("ssd", ssd), "-device", "usb-storage,drive=ssd")
	}
	if card != "" {
		args = append(args, "-drive", drive("stick", card), "-device", "usb-storage,id=reader,drive=stick,removable=on")
	}
	return args
}

func drive(id, file string) string {
	return "file=" + file + ",format=raw,if=none,cache=unsafe,id=" + id
}

func order(t *testing.T, m *Machine, commands ...string) {
	t.Helper()
	for _, c := range commands {
		if said, err := m.Order(c); err != nil || strings.Contains(said, "Error") {
			t.Fatalf("%s: %v %s", c, err, said)
		}
	}
}

// copyOfCard is the card of a machine as it would be if the board died now.
func copyOfCard(t *testing.T, m *Machine) string {
	t.Helper()
	order(t, m, "stop")
	defer order(t, m, "cont")
	to := blank(t)
	if err := Card(m.Disk, to, cardSize); err != nil {
		t.Fatal(err)
	}
	return to
}

// offered returns the disk of this size among the n that a fresh box offers to go on with.
func offered(t *testing.T, m *Machine, n int, size string) (device string) {
	t.Helper()
	page := at(t, m, "", "").opens("/found")
	button := regexp.MustCompile(`value="(/dev/\w+)">[^<]*` + size).FindStringSubmatch(page)
	if button == nil || strings.Count(page, `name="disk"`) != n || strings.Count(page, "was last used on") != n {
		t.Fatalf("want %d disks, one of %s: %s", n, size, words(page))
	}
	return button[1]
}

// goOn has a fresh box be the one whose data a disk has, as a person does in a browser.
func goOn(t *testing.T, m *Machine, device string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, m.URL()+"/found", strings.NewReader(url.Values{"disk": {device}}.Encode()))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("Origin", m.URL())
	resp, err := (&http.Client{Timeout: patience}).Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if page, err := io.ReadAll(resp.Body); err != nil || !strings.Contains(string(page), "The box restarts now") {
		t.Fatalf("%s, %v: %s", resp.Status, err, page)
	}
}

// isRefused sends a request of the keeper's door that is refused with these words.
func (p *person) isRefused(path string, in any, words string) {
	p.t.Helper()
	if text, code := p.request(http.MethodPost, path, in); code/100 != 4 || !strings.Contains(text, words) {
		p.t.Fatalf("%s: %d %s, want it refused with %q", path, code, text, words)
	}
}
