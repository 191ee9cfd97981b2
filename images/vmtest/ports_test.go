//go:build night

package vmtest

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"redhen/images/layout"
)

// TestAnyPortCounts starts a PC with two ports that was shut down years ago. Its cable comes late,
// into the second port, and moves to the first; then both have one, and one goes.
func TestAnyPortCounts(t *testing.T) {
	need(t, layout.AMD64)
	t.Parallel()
	disk := fresh(t)
	shutDownAt(t, disk, "2020-02-02T12:00:00Z")
	netdev, pages := otherNetwork(t)
	first := start(t, Config{Board: layout.AMD64, Disk: disk, Dir: t.TempDir(), Direct: true,
		Extra: []string{"-netdev", netdev, "-device", "e1000,netdev=other,romfile="}})
	second := pages(first)
	orderAll(t, first, "set_link net off", "set_link other off")
	until(t, first, "the system is up", func() bool { return starts(first, layout.A) == 1 })

	orderAll(t, first, "set_link other on")
	answers(t, second, "/", "Hello")
	clockIsRight(t, second)

	orderAll(t, first, "set_link other off", "set_link net on")
	answers(t, first, "/", "Hello")
	until(t, first, "the second port is given up", func() bool { return strings.Contains(first.Console(), "cable out port=eth1") })

	orderAll(t, first, "set_link other on")
	answers(t, second, "/", "Hello")
	answers(t, first, "/", "Hello")

	orderAll(t, first, "set_link net off")
	until(t, first, "the first port is given up", func() bool { return strings.Contains(first.Console(), "cable out port=eth0") })
	answers(t, second, "/", "Hello")
}

// otherNetwork is a second network in QEMU's words, named other; pages returns a machine as it is reached there.
func otherNetwork(t *testing.T) (netdev string, pages func(*Machine) *Machine) {
	t.Helper()
	port, err := freePort()
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("user,id=other,net=10.0.3.0/24,restrict=on,hostfwd=tcp:127.0.0.1:%d-:80", port),
		func(m *Machine) *Machine { return &Machine{Config: m.Config, port: port, ended: m.ended} }
}

// orderAll gives commands to a machine's monitor.
func orderAll(t *testing.T, m *Machine, commands ...string) {
	t.Helper()
	for _, c := range commands {
		if said, err := m.Order(c); err != nil || strings.Contains(said, "Error") {
			t.Fatalf("%s: %v: %s", c, err, said)
		}
	}
}

// shutDownAt gives a fresh card a data partition with the note that gokrazy's ntp leaves when it is ended.
func shutDownAt(t *testing.T, disk, when string) {
	t.Helper()
	data, x := t.TempDir(), layout.Part(layout.DataPart)
	home := filepath.Join(data, "home/ntp")
	if err := errors.Join(os.MkdirAll(home, 0o700), os.WriteFile(filepath.Join(home, "ntp-time-at-last-shutdown"), []byte(when), 0o600)); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("mkfs.ext4", "-qF", "-d", data, "-E", fmt.Sprint("nodiscard,offset=", x.Start), disk, fmt.Sprint(x.Size>>10, "k")).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// clockIsRight checks that a machine goes by its clock chip, which shows the time of this computer.
func clockIsRight(t *testing.T, m *Machine) {
	t.Helper()
	resp, err := (&http.Client{Timeout: patience}).Get(m.URL() + "/healthz")
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if shown, err := http.ParseTime(resp.Header.Get("Date")); err != nil || time.Since(shown).Abs() > time.Hour {
		t.Errorf("its clock shows %v, %v", shown, err)
	}
}
