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

// TestEthernet_AnyPortWorks boots a PC with two Ethernet ports that was last shut down years ago.
// The cable is plugged into the second port after boot and then moved to the first. Then both ports
// get a cable, and one cable is removed again.
func TestEthernet_AnyPortWorks(t *testing.T) {
	requireEmulator(t, layout.AMD64)
	t.Parallel()
	disk := newFlashedCard(t)
	writeShutdownTime(t, disk, "2020-02-02T12:00:00Z")
	netdev, viaNetwork := newSecondNetwork(t)
	first := startMachine(t, Config{Board: layout.AMD64, DiskImagePath: disk, Dir: t.TempDir(), DirectBoot: true,
		ExtraQEMUArgs: []string{"-netdev", netdev, "-device", "e1000,netdev=other,romfile="}})
	second := viaNetwork(first)
	mustRunMonitorCommands(t, first, "set_link net off", "set_link other off")
	waitUntil(t, first, "the system is up", func() bool { return bootCount(first, layout.SlotA) == 1 })

	mustRunMonitorCommands(t, first, "set_link other on")
	waitForPage(t, second, "/", "Hello")
	checkClock(t, second)
	firstName, secondName := "eth0", "eth1" // the names depend on the order in which the drivers load
	if strings.Contains(first.ConsoleOutput(), "e1000: eth0") {
		firstName, secondName = secondName, firstName
	}

	mustRunMonitorCommands(t, first, "set_link other off", "set_link net on")
	waitForPage(t, first, "/", "Hello")
	waitUntil(t, first, "the second port is given up", func() bool {
		return strings.Contains(first.ConsoleOutput(), "ethernet cable unplugged port="+secondName)
	})

	mustRunMonitorCommands(t, first, "set_link other on")
	waitForPage(t, second, "/", "Hello")
	waitForPage(t, first, "/", "Hello")

	mustRunMonitorCommands(t, first, "set_link net off")
	waitUntil(t, first, "the first port is given up", func() bool {
		return strings.Contains(first.ConsoleOutput(), "ethernet cable unplugged port="+firstName)
	})
	waitForPage(t, second, "/", "Hello")
}

// newSecondNetwork returns the QEMU -netdev value for a second network, named "other". The function
// viaNetwork returns a handle that reaches a machine through that network.
func newSecondNetwork(t *testing.T) (netdev string, viaNetwork func(*Machine) *Machine) {
	t.Helper()
	port, err := freePort()
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("user,id=other,net=10.0.3.0/24,restrict=on,hostfwd=tcp:127.0.0.1:%d-:80", port),
		func(m *Machine) *Machine { return &Machine{Config: m.Config, hostHTTPPort: port, exited: m.exited} }
}

// mustRunMonitorCommands sends commands to the machine's QEMU monitor and fails the test on an
// error.
func mustRunMonitorCommands(t *testing.T, m *Machine, commands ...string) {
	t.Helper()
	for _, c := range commands {
		if output, err := m.RunMonitorCommand(c); err != nil || strings.Contains(output, "Error") {
			t.Fatalf("%s: %v: %s", c, err, output)
		}
	}
}

// writeShutdownTime gives a fresh card a data partition with the file in which gokrazy's ntp saves
// the time when it is terminated.
func writeShutdownTime(t *testing.T, disk, when string) {
	t.Helper()
	data, x := t.TempDir(), layout.PartitionExtent(layout.DataPartitionNumber)
	home := filepath.Join(data, "home/ntp")
	if err := errors.Join(os.MkdirAll(home, 0o700), os.WriteFile(filepath.Join(home, "ntp-time-at-last-shutdown"), []byte(when), 0o600)); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("mkfs.ext4", "-qF", "-d", data, "-E", fmt.Sprint("nodiscard,offset=", x.Start), disk, fmt.Sprint(x.Size>>10, "k")).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// checkClock checks that a machine uses its real-time clock, which shows the host's time.
func checkClock(t *testing.T, m *Machine) {
	t.Helper()
	resp, err := (&http.Client{Timeout: defaultTimeout}).Get(m.URL() + "/healthz")
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if shown, err := http.ParseTime(resp.Header.Get("Date")); err != nil || time.Since(shown).Abs() > time.Hour {
		t.Errorf("its clock shows %v, %v", shown, err)
	}
}
